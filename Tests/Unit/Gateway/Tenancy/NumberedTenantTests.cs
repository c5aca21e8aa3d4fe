using Kernel.Ids;

namespace Tests.Unit.Tenancy;

public sealed class NumberedTenantTests
{
    [Theory]
    [InlineData("acme", "acme@1")]
    [InlineData("acme@12", "acme@12")]
    [InlineData("acme@", null)]
    [InlineData("acme@0", null)]
    [InlineData("acme@+2", null)]
    [InlineData("acme@ 2", null)]
    [InlineData("acme@2@2", null)]
    [InlineData("acme@99999999999", null)]
    [InlineData("@2", null)]
    public void A_name_may_have_a_positive_number(string text, string? parsed) =>
        Assert.Equal(parsed, NumberedTenant.Parse(text)?.ToString());

    [Fact]
    public void Any_text_is_refused_or_has_a_legal_name()
    {
        var random = new Random(89);
        for (var i = 0; i < 10_000; i++)
        {
            if (NumberedTenant.Parse(new(random.GetItems<char>("aaZ@@019-. \0٣", random.Next(8)))) is { } tenant)
            {
                Assert.True(TenantId.IsLegal(tenant.Name) && tenant.Number > 0);
                Assert.Equal(tenant, NumberedTenant.Parse(tenant.ToString()));
            }
        }
    }
}
