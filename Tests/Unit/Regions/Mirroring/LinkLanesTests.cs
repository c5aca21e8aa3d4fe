using System.Collections.Concurrent;
using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Mirror.Destination;
using Grpc.Core;
using Kernel.Ids;
using Protocol.Channels;
using Protocol.Contracts.Link;
using Protocol.Wire.Records;

namespace Tests.Unit.Mirroring;

/// <summary>Real brokers and a real link, whose connections go through a proxy.</summary>
public sealed class LinkLanesTests : IAsyncLifetime
{
    private const string Topic = "demo.history";

    private readonly TestView _view = new();
    private readonly ConcurrentDictionary<string, Uri> _links = new();
    private TestRegion _eu = null!;
    private TestRegion _us = null!;
    private ConnectionProxy _proxy = null!;
    private Guid _id;
    private int _batches;

    private LinkFigures Figures => _us.Mirror.RegionFigures().GetValueOrDefault(_eu.Id);

    private long Reconnects => _us.Mirror.Mirrored().GetValueOrDefault(_eu.Id).Reconnects;

    public async ValueTask InitializeAsync()
    {
        (_eu, _us) = (await TestRegion.StartAsync("eu", _view, _links), await TestRegion.StartAsync("us", _view, _links));
        _links["eu"] = (_proxy = new(_links["eu"].Port)).Address;
        await _eu.CreateTopicAsync(Topic, partitions: 1);
        _id = await _eu.TopicIdAsync(Topic);
        var topic =
            new FederatedTopic(new TenantId("demo"), "history", 1, _eu.Id, [_us.Id], 1, ImmutableSortedDictionary<string, string>.Empty);
        _view.Swap(image => image.WithTopic(topic));
        await Wait.UntilAsync(() => Figures.RoundTripMs is not null);
    }

    public async ValueTask DisposeAsync()
    {
        await _us.DisposeAsync();
        await _eu.DisposeAsync();
        _proxy.Dispose();
    }

    [Theory]
    [InlineData(100, CompressionType.None, true)]
    [InlineData(1, CompressionType.None, false)]
    [InlineData(100, CompressionType.Lz4, false)]
    public async Task Records_are_compressed_on_the_link_where_that_pays(int equalRecords, CompressionType codec, bool shrinks)
    {
        var (builder, value) = (new RecordBatchBuilder(codec), new byte[200_000 / equalRecords]);
        new Random(1).NextBytes(value);
        for (var i = 0; i < equalRecords; i++)
        {
            builder.Append(1_700_000_000_000, new NullableBytes(null), new NullableBytes(value));
        }

        var batch = builder.Build();
        await WriteAsync(batch);
        await AssertEqualAsync();
        Assert.Equal(batch.Length, Figures.RecordBytes);
        Assert.InRange(Figures.Saving!.Value, shrinks ? 0.9 : 0, shrinks ? 1 : 0);
        await Wait.UntilAsync(() => _eu.LinkBytes.GetValueOrDefault("demo") == Figures.WireBytes);
    }

    /// <summary>That is what the source gets when .NET repeats a call on a new connection.</summary>
    [Fact]
    public async Task The_source_ends_calls_whose_first_message_does_not_arrive()
    {
        using var channel = ServiceChannel.Open(_proxy.Address, secure: null);
        var link = new Link.LinkClient(channel);
        using var lane = link.Carry();
        using var main = link.Follow();
        foreach (var answers in new[] { lane.ResponseStream, main.ResponseStream })
        {
            var end = await Assert.ThrowsAsync<RpcException>(() => answers.MoveNext().WaitAsync(TimeSpan.FromMinutes(1)));
            Assert.Equal(StatusCode.Aborted, end.StatusCode);
        }
    }

    [Fact]
    public async Task The_mirror_stays_identical_while_each_connection_is_cut_under_load()
    {
        for (var round = 0; round <= LinkChannels.Lanes; round++)
        {
            // The oldest one is another each time.
            await BreakAsync(static connections => connections[0].Dispose());
        }

        await AssertEqualAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_mirror_stays_identical_when_a_connection_stalls_under_load(bool isMain)
    {
        await BreakAsync(connections => connections.First(one => one.IsMain == isMain).IsStalled = true);
        await AssertEqualAsync();
    }

    /// <summary>Writes until the stream has all its lanes, breaks one connection, and writes on until the link has noticed that.</summary>
    private async Task BreakAsync(Action<List<ConnectionProxy.Connection>> fault)
    {
        // Once this batch has arrived, the present stream has used its lanes.
        await WriteAsync(TestRegion.Batch(1, 900_000, ++_batches));
        var end = await _eu.OffsetAsync(Topic, 0, -1);
        await Wait.UntilAsync(() => _us.Mirror.Status() is [var status] && status.CopyLogEnd == end);
        await Wait.UntilAsync(() => _proxy.Open.Count(static connection => connection.IsLane) == LinkChannels.Lanes);
        var (before, used) = (Reconnects, _proxy.Open.FindAll(static connection => connection.IsLane || connection.IsMain));
        await WriteAsync(TestRegion.Batch(1, 900_000, ++_batches));
        fault(used);
        await WriteAsync(TestRegion.Batch(1, 900_000, ++_batches));
        await WriteAsync(TestRegion.Batch(3, 100, ++_batches));
        await Wait.UntilAsync(() => Reconnects > before);
    }

    private async Task WriteAsync(byte[] batch) => Assert.Equal(0, (await _eu.ProduceAsync(_id, 0, batch)).ErrorCode);

    private async Task AssertEqualAsync()
    {
        var home = await _eu.ReadAllAsync(_id, Topic, 0);
        await Wait.UntilAsync(() => _us.Mirror.Status() is [var status] && status.CopyLogEnd == home.End);
        var mirrored = await _us.ReadAllAsync(_id, Topic, 0);
        Assert.True(home.Bytes.AsSpan().SequenceEqual(mirrored.Bytes));
    }
}
