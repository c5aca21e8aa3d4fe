using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Net;
using Federation.Control.Moves;
using Federation.Core.ClusterCalls;
using Federation.Core.LogCopies;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Mirror;
using Hosting;
using Kernel.Ids;

namespace Tests.Unit.Mirroring;

/// <summary>The new home us reads the replica in eu, which has a real broker and a real link.</summary>
public sealed class LinkReadsTests : IAsyncLifetime
{
    private const string Topic = "demo.history";
    private const int Batches = 12;
    private const int RecordsPerBatch = 900;

    private readonly TestView _view = new();
    private readonly ConcurrentDictionary<string, Uri> _links = new();
    private TestRegion _eu = null!;
    private ConnectionProxy _proxy = null!;
    private LinkReads _reads = null!;
    private byte[] _log = [];

    public async ValueTask InitializeAsync()
    {
        _eu = await TestRegion.StartAsync("eu", _view, _links);
        _links["eu"] = (_proxy = new(_links["eu"].Port)).Address;
        await _eu.CreateTopicAsync(Topic, partitions: 1);
        var id = await _eu.TopicIdAsync(Topic);
        for (var i = 0; i < Batches; i++)
        {
            Assert.Equal(0, (await _eu.ProduceAsync(id, 0, TestRegion.Batch(RecordsPerBatch, 1000, i))).ErrorCode);
        }

        _log = (await _eu.ReadAllAsync(id, Topic, 0)).Bytes;
        SetHome("us");
        var options = new MirrorOptions
        {
            Region = new("us"),
            LinkBind = new(IPAddress.Loopback, 0),
            LinkOf = region => _links.GetValueOrDefault(region.Name),
            View = _view,
            Settings = new() { WindowBytes = 2_000_000 },
        };
        _reads = new(options, "us");
    }

    public async ValueTask DisposeAsync()
    {
        _reads.Dispose();
        await _eu.DisposeAsync();
        _proxy.Dispose();
    }

    [Fact]
    public async Task A_range_that_is_larger_than_the_credits_comes_over_the_link_and_counts_for_its_tenant()
    {
        Assert.Equal(0, await CountSingleReadsAsync());
        Assert.Equal(0, await CountSingleReadsAsync());
        Assert.True(_eu.LinkBytes["demo"] > 0);
        Assert.DoesNotContain(_eu.Mirror.Status(), static status => status.Region == "us");
    }

    [Fact]
    public async Task A_range_is_whole_although_the_link_is_cut_after_each_read() =>
        Assert.InRange(await CountSingleReadsAsync(() => _proxy.Open.ForEach(static connection => connection.Dispose())), 1, Batches);

    [Fact]
    public async Task A_region_without_a_link_is_read_all_the_same()
    {
        _links.Clear();
        Assert.Equal(3, await CountSingleReadsAsync());
    }

    [Fact]
    public async Task The_link_serves_no_topic_that_the_reading_region_does_not_have()
    {
        SetHome("ap");
        Assert.Null(await _reads.ReadAsync(new(new(_eu.Id, Topic, 0, 0, 10), 0), TestContext.Current.CancellationToken));
    }

    private void SetHome(string home) => _view.Swap(image => image.WithTopic(
        new FederatedTopic(new TenantId("demo"), "history", 1, new(home), [_eu.Id], 2, ImmutableSortedDictionary<string, string>.Empty)));

    /// <summary>Reads the whole log, and checks its bytes.</summary>
    private async Task<int> CountSingleReadsAsync(Action? afterRead = null)
    {
        using var copied = new MemoryStream();
        var (cluster, singleReads) = (new KafkaHomeCluster([_eu.Address], Clock.System) { Link = _reads.ReadAsync }, 0);
        await cluster.RunAsync<object>((machine, _) => ReaderIn(machine).Run(Take), TestContext.Current.CancellationToken);
        Assert.True(_log.AsSpan().SequenceEqual(copied.ToArray()));
        return singleReads;

        LogReader ReaderIn(RegionMachine machine) => new(new(_eu.Id, Topic, 0, 0, Batches * RecordsPerBatch), (offset, result) =>
        {
            singleReads++;
            return new TopicLogs(machine, Topic).Read(0, offset, result);
        })
        { IsRemote = true };

        IEnumerable<RegionCall> Take(ReadOnlyMemory<byte> batches)
        {
            copied.Write(batches.Span);
            afterRead?.Invoke();
            return [];
        }
    }
}
