using Broker.Node;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using Tests.Unit.Transport;

namespace Tests.Unit.Cluster;

/// <summary>A broker that starts before the other controllers.</summary>
public sealed class WaitingBrokerTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task It_names_the_missing_controllers_and_waits_until_it_is_stopped(bool isNew)
    {
        await using var cluster = new BrokerCluster(3);
        if (!isNew)
        {
            await cluster.StartAsync(1, 2, 3);
            await Wait.UntilAsync(() => cluster.Nodes[1].Cluster!.Host!.Status.Voters.Count == 3, "a controller does not vote");
            await cluster.StopAsync(1);
            await cluster.StopAsync(2);
            await cluster.StopAsync(3);
        }

        var (time, log) = (new FakeTimeProvider(DateTimeOffset.UtcNow), new LogLines());
        var until = time.GetUtcNow().AddHours(1);
        using var stop = new CancellationTokenSource();
        var starting = BrokerNode.StartAsync(cluster.OptionsOf(1, log) with { Clock = new Clock(time) }, stop.Token);
        await Wait.UntilAsync(
            () =>
            {
                time.Advance(TimeSpan.FromMinutes(5));
                var missing = $"Missing: {cluster.Controllers[1]}, {cluster.Controllers[2]}.";
                return starting.IsCompleted || (time.GetUtcNow() > until && log.Lines.Any(line => line.Contains(missing, StringComparison.Ordinal)));
            },
            "the broker does not say for which controllers it waits");

        Assert.False(starting.IsCompleted, $"{starting.Exception}");
        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => starting);
    }

    [Fact]
    public async Task It_ends_after_a_limit_that_the_operator_has_set()
    {
        await using var cluster = new BrokerCluster(3);
        var options = cluster.OptionsOf(1) with { Properties = new Dictionary<string, string> { ["initial.broker.registration.timeout.ms"] = "1" } };
        Assert.StartsWith("No quorum", (await Assert.ThrowsAsync<BrokerStartException>(() => BrokerCluster.StartNodeAsync(options))).Message, StringComparison.Ordinal);
    }

    /// <summary>The new brokers start first, and are a majority of the controllers.</summary>
    [Fact]
    public async Task New_brokers_wait_for_the_single_one_and_need_not_know_its_cluster_id()
    {
        await using var cluster = new BrokerCluster(3);
        var alone = await BrokerCluster.StartNodeAsync(cluster.OptionsOf(1) with { Controllers = [], ClusterId = "earlier" });
        await alone.StopAsync();
        var refused = await Assert.ThrowsAsync<BrokerStartException>(() => BrokerCluster.StartNodeAsync(cluster.OptionsOf(1)));
        Assert.Contains("belongs to cluster earlier", refused.Message, StringComparison.Ordinal);

        var log = new LogLines();
        async Task StartAsync(int id)
        {
            var node = await BrokerCluster.StartNodeAsync(cluster.OptionsOf(id, log) with { KeepsEarlierClusterId = true });
            lock (cluster.Nodes)
            {
                cluster.Nodes[id] = node;
            }
        }

        var others = Task.WhenAll(StartAsync(2), StartAsync(3));
        await Wait.UntilAsync(() => log.Lines.Any(line => line.Contains($"Missing: {cluster.Controllers[0]}.", StringComparison.Ordinal)), "no broker waits for broker 1");
        Assert.False(others.IsCompleted);
        await Task.WhenAll(StartAsync(1), others);

        // It starts again with its new metadata.
        await Wait.UntilAsync(() => cluster.Nodes[2].Cluster!.Host!.Status.Voters.Count == 3, "a controller does not vote");
        await cluster.StopAsync(1);
        await StartAsync(1);
        Assert.All(cluster.Nodes.Values, static node => Assert.Equal("earlier", node.ClusterId));
    }
}
