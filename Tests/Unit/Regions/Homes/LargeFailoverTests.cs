using Broker.Core.Metadata;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Core.Homes;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Tests.Unit.Cluster;
using static Tests.Unit.Homes.OrdersLedger;

namespace Tests.Unit.Homes;

/// <summary>Three real brokers in us have the mirrors of many topics, and eu is lost.</summary>
public sealed class LargeFailoverTests(ITestOutputHelper output) : IAsyncLifetime
{
    private readonly BrokerCluster _cluster = new(3, replicas: 3);

    public async ValueTask InitializeAsync() => await _cluster.StartAsync(1, 2, 3);

    public ValueTask DisposeAsync() => _cluster.DisposeAsync();

    [Theory]
    [InlineData(150)]
    [InlineData(1_000, Explicit = true)]
    public async Task A_failover_of_many_topics_opens_no_more_connections_than_one_of_ten(int topics)
    {
        var forTen = await FailOverAsync("few", 10);
        Assert.InRange(await FailOverAsync("many", topics), _cluster.Nodes.Count, forTen);
    }

    [Fact]
    public async Task A_refused_change_does_not_affect_the_others_of_its_command()
    {
        var (first, second) = (await OpenMirrorAsync("first"), await OpenMirrorAsync("second"));
        var reply = (ClusterReply.HomesAltered)await _cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.AlterHomes(
            [new(first, null, 3, []), new(Guid.NewGuid(), null, 2, []), new(first, "eu", 2, []), new(second, "ap", 2, [])]));
        Assert.Equal(
            [ErrorCode.None, ErrorCode.UnknownTopicId, ErrorCode.InvalidRequest, ErrorCode.None],
            reply.Results.Select(static result => result.Error));
        await Wait.UntilAsync(() => _cluster.Nodes[1].Metadata.Image.Find(second)!.Mirror?.Region == "ap");
        Assert.Null(_cluster.Nodes[1].Metadata.Image.Find(first)!.Mirror);
    }

    /// <summary>Returns how many connections control has opened.</summary>
    private async Task<int> FailOverAsync(string prefix, int count)
    {
        var folder = Directory.CreateDirectory(Path.Combine(_cluster.FolderOf(0), prefix));
        using var ledger = ControlStore.Open(folder.FullName, Clock.System);
        await ledger.ExecuteAsync(new FederationCommand.JoinRegion(Eu));
        await ledger.ExecuteAsync(new FederationCommand.JoinRegion(Us));
        var names = Enumerable.Range(0, count).Select(i => $"{prefix}-{i}").ToList();
        await Parallel.ForEachAsync(names, new ParallelOptions { MaxDegreeOfParallelism = 10 }, async (name, cancel) =>
        {
            var create = new FederationCommand.CreateTopic("demo", name, 1, "eu", ["us"], new Dictionary<string, string>());
            await ledger.ExecuteAsync(create, cancel);
            await ledger.ExecuteAsync(new FederationCommand.NoteHome("demo", name, await OpenMirrorAsync(name)), cancel);
        });

        var address = new ClusterAddress([new("127.0.0.1", _cluster.Controllers[0].Port)]);
        var began = Clock.System.Monotonic;
        await using (new HomeReconciler(Us, ledger, new KafkaHomeCluster(address, Clock.System), Clock.System, NullLogger.Instance))
        {
            await Task.WhenAll(names.Select(name =>
                ledger.ExecuteAsync(new FederationCommand.FailOverTopic("demo", name, "eu", "us", new([], SilentMs: 70))).AsTask()));
            await Wait.UntilAsync(() => ledger.Image.Topics.Values.All(static topic => topic.Home == Us && topic.Move is null));
        }

        output.WriteLine($"{count} topics: {(Clock.System.Monotonic - began).TotalSeconds:0.0} s, {address.Idle.Opened} connections");
        Assert.All(names, name => Assert.All(_cluster.Nodes.Values, node => Assert.Null(node.Metadata.Image.Find($"demo.{name}")!.Mirror)));
        return address.Idle.Opened;
    }

    private async Task<Guid> OpenMirrorAsync(string name)
    {
        var id = Guid.NewGuid();
        await _cluster.Nodes[1].Metadata.ExecuteAsync(new ClusterCommand.OpenMirror(id, $"demo.{name}", 1, "eu", 1, []));
        await Wait.UntilAsync(() => _cluster.Nodes.Values.Any(node => node.Partitions.Find(id, 0) is { IsLeader: true }));
        return id;
    }
}
