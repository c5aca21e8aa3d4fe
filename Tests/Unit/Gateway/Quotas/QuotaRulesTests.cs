using System.Collections.Immutable;
using Federation.Cli;
using Federation.Core.Homes;
using Federation.Core.Quotas;
using Kernel.Machines;
using Protocol.Contracts.Control;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Quotas;

public sealed class QuotaRulesTests
{
    [Fact]
    public void Federated_topics_stay_within_the_quota_of_partitions()
    {
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.SetQuotas("demo", "", "", [new("partitions", 5)]));
        ledger.Do(Create("orders", 3));
        var refused = Preview(Create("refunds", 3));
        const string Why = "Tenant demo has 3 partition(s) and its quota is 5: it cannot have 3 more. An operator can change the quota with `fed quota set demo partitions=…`.";
        Assert.Equal((FederationError.Invalid, Why), (refused.Error, refused.Message));
        Assert.Equal(FederationError.None, Preview(Create("refunds", 2)).Error);
        Assert.Equal(FederationError.None, Preview(new FederationCommand.AddPartitions("demo", "orders", 5)).Error);
        Assert.Equal(FederationError.Invalid, Preview(new FederationCommand.AddPartitions("demo", "orders", 6)).Error);

        FederationCommand Create(string name, int partitions) => new FederationCommand.CreateTopic("demo", name, partitions, "eu", ["us"], new Dictionary<string, string>());
        FederationReply Preview(FederationCommand command) => FederationLedger.Preview(ledger.Image, command, new Now(new Instant(0), 0));
    }

    [Fact]
    public void Federated_topics_stay_within_their_quota()
    {
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.SetQuotas("demo", "", "", [new("topics", 1)]));
        var create = new FederationCommand.CreateTopic("demo", "orders", 3, "eu", ["us"], new Dictionary<string, string>());
        ledger.Do(create);
        var refused = FederationLedger.Preview(ledger.Image, create with { Name = "refunds" }, new Now(new Instant(0), 0));
        Assert.StartsWith("Tenant demo has 1 topic(s) and its quota is 1: it cannot have 1 more.", refused.Message, StringComparison.Ordinal);
        Assert.Equal(FederationError.None, FederationLedger.Preview(ledger.Image, new FederationCommand.AddPartitions("demo", "orders", 5), new Now(new Instant(0), 0)).Error);
    }

    [Theory]
    [InlineData("storage", "1GB", null, null, false)]
    [InlineData("Storage", "1GB", "billing", null, true)]
    [InlineData("storage", "none", "billing", null, false)]
    [InlineData("partitions", "5", null, null, false)]
    [InlineData("partitions", "5", "billing", null, true)]
    [InlineData("connections", "5", "billing", null, false)]
    [InlineData("connections", "5", "billing", "worker", true)]
    [InlineData("new-connections", "5/s", "billing", "worker", true)]
    public void Limits_without_effect_are_named(string name, string limit, string? application, string? client, bool isNamed) =>
        Assert.Equal(isNamed, QuotaCommands.WithoutEffect(new Dictionary<string, string> { [name] = limit }, application, client).Count == 1);

    [Theory]
    [InlineData("acme", "produce", "all regions together")]
    [InlineData("acme", "storage", "each region")]
    [InlineData("acme", "connections", "all regions together")]
    [InlineData("acme", "new-connections", "each gateway")]
    [InlineData("", "produce", "each region")]
    public void A_limit_is_shown_with_where_it_applies(string tenant, string dimension, string scope) =>
        Assert.Equal(scope, QuotaCommands.ScopeOf(new() { Tenant = tenant, Dimension = dimension, Limit = "1", Rate = 1 }));

    [Theory]
    [InlineData("produce", 10, 5, "clients pause, 5 ms")]
    [InlineData("produce", 10, 0, "within the limit")]
    [InlineData("storage", 9, 0, "within the limit")]
    [InlineData("storage", 10, 0, "writes are refused")]
    [InlineData("partitions", 10, 0, "new partitions are refused")]
    [InlineData("topics", 10, 0, "new topics are refused")]
    [InlineData("connections", 10, 0, "new connections are closed")]
    [InlineData("new-connections", 10, 0, "new connections are closed")]
    public void It_is_shown_what_a_limit_does_to_clients_now(string dimension, long used, long waitMs, string says)
    {
        var quota = new QuotaResource { Tenant = "acme", Dimension = dimension, Limit = "10", Rate = 10 };
        Assert.StartsWith(says, QuotaCommands.Now(new() { Quota = quota, Region = "eu", Used = used, ThrottledMs = 0, WaitMs = waitMs }), StringComparison.Ordinal);
    }

    [Fact]
    public void The_use_of_a_limit_for_all_regions_together_is_added_up()
    {
        QuotaUsageResource In(string region, string dimension, long used) => new()
        {
            Quota = new() { Tenant = "acme", Dimension = dimension, Limit = "10", Rate = 10 }, Region = region, Used = used, ThrottledMs = 1, WaitMs = used,
        };
        var shown = QuotaCommands.WithTotals([In("eu", "storage", 1), In("eu", "produce", 4), In("us", "storage", 2), In("us", "produce", 6), In("eu", "fetch", 3)]);
        Assert.Equal(
            [("fetch", "eu", 3, 1, 3), ("produce", "eu", 4, 1, 4), ("produce", "us", 6, 1, 6), ("produce", "total", 10, 2, 6), ("storage", "eu", 1, 1, 1), ("storage", "us", 2, 1, 2)],
            shown.Select(static u => (u.Quota.Dimension, u.Region, (int)u.Used, (int)u.ThrottledMs, (int)u.WaitMs)));
    }

    [Fact]
    public void The_capacity_of_regions_is_for_all_tenants_together()
    {
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.SetQuotas("", "", "", [new("produce", 5)]));
        Assert.Equal(5, Assert.Single(ledger.Image.Quotas).Value.Rate);
        var refused = FederationLedger.Preview(ledger.Image, new FederationCommand.SetQuotas("", "billing", "", [new("produce", 5)]), new Now(new Instant(0), 0));
        Assert.Equal(FederationError.Invalid, refused.Error);
    }

    [Fact]
    public void At_the_maximum_limits_can_be_changed_removed_and_replaced_but_not_added()
    {
        var full = FederationImage.Empty with
        {
            Quotas = Enumerable.Range(0, 100_000).Select(i => new FederatedQuota("acme", "", $"client-{i}", "produce", 1, 0))
                .ToImmutableSortedDictionary(quota => quota.Key, quota => quota, StringComparer.Ordinal),
        };
        Assert.Equal(FederationError.None, Set(("produce", 2)));
        Assert.Equal(FederationError.None, Set(("produce", null)));
        Assert.Equal(FederationError.None, Set(("fetch", 1), ("produce", null)));
        Assert.Equal(FederationError.Invalid, Set(("produce", 2), ("fetch", 1)));

        FederationError Set(params (string Dimension, long? Rate)[] changes) =>
            FederationLedger.Preview(full, new FederationCommand.SetQuotas("acme", "", "client-7", [.. changes.Select(change => new FederationCommand.QuotaChange(change.Dimension, change.Rate))]), new Now(new Instant(0), 0)).Error;
    }
}
