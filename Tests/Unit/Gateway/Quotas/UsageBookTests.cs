using Hosting;
using Microsoft.Extensions.Time.Testing;
using Protocol.Contracts.Quotas;
using QuotaService.Core.Quotas;
using QuotaService.Service;

namespace Tests.Unit.Quotas;

public class UsageBookTests
{
    [Fact]
    public void A_bucket_that_no_gateway_reports_any_more_is_forgotten()
    {
        var time = new FakeTimeProvider();
        var usage = new UsageBook(new Clock(time));
        var limits = new QuotaTable(1, [new QuotaRule(Bucket(QuotaEntity.Each), 1000)]);
        usage.Note("gateway/0", Bucket("gone"), new BucketAsk { ThrottledMs = 1 });
        time.Advance(TimeSpan.FromMinutes(1));
        usage.Note("gateway/0", Bucket("active"), new BucketAsk { ThrottledMs = 1 });
        Assert.Equal(["active"], usage.Of("acme", limits).Select(bucket => bucket.Entity.Client));
    }

    [Fact]
    public void A_limit_that_applies_to_each_gateway_shows_the_one_that_uses_most()
    {
        var (connections, requests) = (new QuotaKey(new QuotaEntity("acme"), QuotaDimension.NewConnections), new QuotaKey(new QuotaEntity("acme"), QuotaDimension.Requests));
        var usage = new UsageBook(new Clock(new FakeTimeProvider()), () => [(connections, 3), (connections, 4)]);
        usage.Note("gateway/0", requests, new BucketAsk { Used = 3 });
        usage.Note("gateway/1", requests, new BucketAsk { Used = 4 });
        var limits = new QuotaTable(1, [new QuotaRule(connections, 10), new QuotaRule(requests, 10)]);
        Assert.Equal([(Dimension.Requests, 7.0), (Dimension.NewConnections, 4.0)], usage.Of("acme", limits).Select(bucket => (bucket.Dimension, bucket.Used)));
    }

    private static QuotaKey Bucket(string client) => new(new QuotaEntity("acme", "", client), QuotaDimension.Produce);
}
