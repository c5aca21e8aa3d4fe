using System.Net.Http.Json;
using Federation.Control.Groups;
using Federation.Core.Clusters;
using Protocol.Contracts.Control;
using Protocol.Transport.Clusters;

namespace Tests.Unit.SeveralClusters;

/// <summary>Gateways refuse the members of a share group whose id has the prefix of a bundle.</summary>
public sealed class BundleShareGroupsTests(RunningClusters regions) : IClassFixture<RunningClusters>
{
    [Fact]
    public async Task A_new_bundle_warns_of_the_share_groups_that_it_locks_out()
    {
        await regions.NewTenantAsync("acme", "eu,us");
        await regions.OutputAsync("topic create jobs --tenant acme --home eu --partitions 1");
        var broker = BootstrapAddress.Parse(regions.Broker("eu"))!;
        await using var client = new ClusterClient(new ClusterAddress([broker]), "tests");
        foreach (var (group, isShare) in new[] { ("app-workers", true), ("app-readers", false), ("workers", true) })
        {
            var calls = new GroupCoordinatorCalls(client, broker, $"acme.{group}");
            await Wait.UntilAsync(async () =>
                await calls.SetOffsetsAsync(isShare, [new(new("acme.jobs", 0), 0)], CancellationToken.None) == default);
        }

        var wish = new BundleWish { Name = "app", Prefix = "app-", Home = "eu", Mirrors = ["us"] };
        using var answer = await regions.Http.PostAsJsonAsync($"{regions.Url}/v1/bundles?tenant=acme", wish, BundleJson.Default.BundleWish);

        var bundle = await answer.EnsureSuccessStatusCode().Content.ReadFromJsonAsync(BundleJson.Default.BundleResource);
        Assert.Contains("share groups with the bundle's prefix: app-workers. ", bundle!.Warning, StringComparison.Ordinal);
    }
}
