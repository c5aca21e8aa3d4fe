using System.Collections.Immutable;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;

namespace Tests.Unit.TenantMoves;

public sealed class TenantTransactionsTests
{
    [Theory]
    [InlineData("demo.app-job", "us", true)]
    [InlineData("demo.app-job", "eu", false)]
    [InlineData("demo.job", "eu", true)]
    public void A_move_waits_for_a_prepared_commit_unless_its_bundle_has_left(string id, string region, bool isAwaited)
    {
        var (bundle, empty) = (new FederatedBundle(new("demo"), "app", "app-", []), FederationImage.Empty);
        var settings = ImmutableSortedDictionary<string, string>.Empty;
        var log = new FederatedTopic(bundle.Tenant, bundle.LogName, 1, new("us"), [new("eu")], 2, settings);
        var image = empty with { Bundles = empty.Bundles.Add("demo", [bundle]), Topics = empty.Topics.Add(log.ClusterName, log) };

        Assert.Equal(isAwaited, TenantTransactions.IsAwaited(new(id, "PrepareCommit", 1, 0, 60_000, 0), image, new(region)));
    }
}
