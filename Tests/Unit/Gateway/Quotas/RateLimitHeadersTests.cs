using QuotaService.Core.Quotas;

namespace Tests.Unit.Quotas;

public class RateLimitHeadersTests
{
    [Theory]
    [InlineData(QuotaDimension.Requests, "\"requests\";q=10;w=1")]
    [InlineData(QuotaDimension.Produce, "\"produce\";q=10;qu=\"content-bytes\";w=1")]
    public void A_limit_of_bytes_has_its_unit(QuotaDimension dimension, string policy) =>
        Assert.Contains(("RateLimit-Policy", policy), RateLimitHeaders.Of(new QuotaKey(new QuotaEntity("acme"), dimension), 10, TimeSpan.FromSeconds(1)));
}
