using Federation.Control.Clusters;
using Federation.Control.Groups;
using Federation.Control.Moves;
using Federation.Control.Verification;
using Federation.Core.Verification;
using Hosting;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using SchemaRegistry.Service.Log;
using Tests.Unit.Gateway;

namespace Tests.Unit.Copies;

/// <summary>Our own readers at a broker that has one record, and answers without it until a download has arrived.</summary>
public sealed class RemoteReaderTests : IAsyncDisposable
{
    private readonly FakeBroker _broker = new() { Topics = [new() { Name = "demo.t", Partitions = [new() { LeaderId = 1 }] }] };
    private readonly ClusterClient _calls;
    private int _emptyAnswers = 1;
    private long _localStart = 1;

    public RemoteReaderTests()
    {
        _calls = new(new([new("127.0.0.1", _broker.EndPoint.Port)]), "test");
        _broker.Answer = received => new(Answer(received.Message));
    }

    [Fact]
    public async Task Forks_and_bundles_do_not_take_the_download_for_the_end_of_the_log() =>
        Assert.NotEmpty((await new KafkaHomeCluster(_calls.Cluster, Clock.System).ReadAsync("demo.t", 0, 0, 1000, default)).Records);

    [Fact]
    public async Task A_digest_does_not_take_the_download_for_a_gap()
    {
        await using var digester = new LogDigester(new([_calls.Current]), Clock.System);
        var request = new DigestRequest("demo.t", 0, 0, 1, 1000);
        var first = await digester.ReadAsync(request, default);
        Assert.Equal((await digester.ReadAsync(request, default)).Hash, first.Hash);
    }

    [Fact]
    public async Task Dead_letters_and_the_lag_get_the_record() => Assert.Single((await ReadPageAsync(limit: null)).Records);

    [Fact]
    public async Task A_download_that_does_not_arrive_is_a_failure()
    {
        _emptyAnswers = int.MaxValue;
        var failure = await Assert.ThrowsAsync<IOException>(() => ReadPageAsync(TimeSpan.FromMilliseconds(400)));
        Assert.Contains("only in tiered storage", failure.Message, StringComparison.Ordinal);
        Assert.InRange(_broker.RequestsOf(ApiKey.Fetch).Count(), 1, 3);
    }

    [Fact]
    public async Task A_gap_in_the_local_log_is_not_waited_for()
    {
        (_emptyAnswers, _localStart) = (int.MaxValue, 0);
        Assert.Empty((await ReadPageAsync(limit: null)).Records);
        Assert.Single(_broker.RequestsOf(ApiKey.Fetch));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(0, 1)]
    public async Task The_schema_registry_skips_a_gap_but_not_a_download(long localStart, long next)
    {
        _localStart = localStart;
        await using var log = new KafkaSchemaLog(new() { Bootstrap = [$"127.0.0.1:{_broker.EndPoint.Port}"], Topic = "demo.t", TimeoutMs = 60_000 });
        await log.OpenAsync(default);
        Assert.Equal(next, (await log.ReadAsync(0, default)).Next);
    }

    public async ValueTask DisposeAsync()
    {
        await _calls.DisposeAsync();
        await _broker.DisposeAsync();
    }

    private async Task<RecordPage> ReadPageAsync(TimeSpan? limit) =>
        await (await ClusterLogs.OpenAsync(_calls, ["demo.t"], default)).ReadAsync(new(new("demo.t", 0), 0, 1, MaxRecords: 1), 1000, default, limit);

    private IWireMessage Answer(IWireMessage request)
    {
        var batch = new RecordBatchBuilder();
        batch.Append(1, NullableBytes.Null, new byte[] { 1 });
        return request switch
        {
            ListOffsetsRequest { Topics: [{ Partitions: [var asked] }] } => new ListOffsetsResponse
            {
                Topics = [new() { Name = "demo.t", Partitions = [new() { Offset = asked.Timestamp switch { -4 => _localStart, -2 => 0, _ => 1 } }] }],
            },
            FetchRequest => new FetchResponse
            {
                Responses = [new() { Topic = "demo.t", Partitions = [new() { HighWatermark = 1, LastStableOffset = 1, Records = _emptyAnswers-- > 0 ? WireRecords.Empty : new(batch.Build()) }] }],
            },
            _ => _broker.DefaultMetadata(),
        };
    }
}
