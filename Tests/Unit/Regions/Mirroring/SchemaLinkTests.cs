using System.Collections.Concurrent;
using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;

namespace Tests.Unit.Mirroring;

/// <summary>Real brokers and links. The schemas' home is ap, which us cannot reach, and the records' home is eu.</summary>
public sealed class SchemaLinkTests : IAsyncLifetime
{
    private const string Log = "demo._schemas";
    private const string Orders = "demo.orders";

    private readonly TestView _view = new();
    private readonly ConcurrentDictionary<string, Uri> _links = new();
    private readonly ConcurrentDictionary<string, Uri> _linksOfUs = new();
    private readonly CancellationTokenSource _limit = new(TimeSpan.FromSeconds(60));
    private TestRegion _ap = null!;
    private TestRegion _eu = null!;
    private TestRegion _us = null!;

    public async ValueTask InitializeAsync()
    {
        _ap = await TestRegion.StartAsync("ap", _view, _links);
        _eu = await TestRegion.StartAsync("eu", _view, _links);
        _us = await TestRegion.StartAsync("us", _view, _linksOfUs);
        _linksOfUs["eu"] = _links["eu"];
    }

    public async ValueTask DisposeAsync()
    {
        await _us.DisposeAsync();
        await _eu.DisposeAsync();
        await _ap.DisposeAsync();
        _limit.Dispose();
    }

    [Theory]
    [InlineData("arrive")]
    [InlineData("fail over")]
    [InlineData("are deleted")]
    public async Task A_record_is_not_mirrored_until_its_schemas(string release)
    {
        await WriteAsync(_ap, Log);
        await _eu.StatusAsync(static all => all.Any(static one => one is { Topic: Log, Region: "eu", CopyLogEnd: 1 }), _limit.Token);
        await WriteAsync(_eu, Orders);
        var held = await InUsAsync(Orders, static one => one.CopyLogEnd > 0 || one.Error?.Contains(Log, StringComparison.Ordinal) == true);
        Assert.Equal(0, await _us.OffsetAsync(Orders, 0, -1));
        Assert.Equal(
            "its records wait for the schemas in demo._schemas: us has them below offset 0, and needs those below 1 from ap", held.Error);

        await WriteAsync(_eu, "other.orders");
        await InUsAsync("other.orders", static orders => orders.CopyLogEnd == 1);

        if (release == "arrive")
        {
            _linksOfUs["ap"] = _links["ap"];
        }
        else
        {
            _view.Swap(image => release == "are deleted" ? image.WithoutTopic(Log) : image.WithTopic(FailedOver(image.Topics[Log])));
        }

        await InUsAsync(Orders, static orders => orders is { CopyLogEnd: 1, Error: null });
    }

    private FederatedTopic FailedOver(FederatedTopic log) => log with
    {
        Home = _us.Id, Mirrors = [_ap.Id, _eu.Id], FencingEpoch = 2, LastFailover = 2, Cuts = [new(_ap.Id, 2, [0]), new(_eu.Id, 2, [0])],
    };

    /// <summary>Creates a topic with one record, and mirrors it to eu and us.</summary>
    private async Task WriteAsync(TestRegion home, string name)
    {
        await home.CreateTopicAsync(name, partitions: 1);
        Assert.Equal(0, (await home.ProduceAsync(await home.TopicIdAsync(name), 0, TestRegion.Batch(1, 100, seed: 1))).ErrorCode);
        var (tenant, topic) = QualifiedName.Parse(name);
        ImmutableArray<RegionId> mirrors = home == _eu ? [_us.Id] : [_eu.Id, _us.Id];
        var configs = ImmutableSortedDictionary<string, string>.Empty;
        _view.Swap(image => image.WithTopic(new(new(tenant), topic, 1, home.Id, mirrors, 1, configs)));
    }

    private async Task<PartitionMirrorStatus> InUsAsync(string topic, Func<PartitionMirrorStatus, bool> isReached) =>
        (await _us.StatusAsync(all => all.Any(one => one.Topic == topic && isReached(one)), _limit.Token))
            .Single(one => one.Topic == topic);
}
