using Broker.Core.Metadata;
using Broker.Node;
using Broker.Node.Partitions;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Partitions;

namespace Tests.Unit.Apis;

/// <summary>A mirror with an old disk has the offsets 0 to 2, of leader epoch 4. Its consumers have read more.</summary>
public sealed class ExpectedOffsetsTests : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("expected-").FullName;
    private readonly StoppedTime _time = new();
    private readonly DataNode _node;
    private readonly Topic _topic;
    private long _expected = long.MaxValue;

    public ExpectedOffsetsTests()
    {
        _node = new(partitions: new(new(_folder, FlushMode.Os, new Clock(_time), NullLogger.Instance) { NodeId = DataNode.NodeId, ExpectedEnd = (_, _) => _expected }));
        _topic = _node.Topic("m", mirror: new MirrorOrigin("eu", 1));
        Append(from: 0, records: 3, epoch: 4);
    }

    [Theory]
    [InlineData(long.MaxValue, 8, ErrorCode.None)]
    [InlineData(8, 8, ErrorCode.None)]
    [InlineData(8, 9, ErrorCode.OffsetOutOfRange)]
    [InlineData(-1, 4, ErrorCode.OffsetOutOfRange)]
    [InlineData(long.MaxValue, -5, ErrorCode.OffsetOutOfRange)]
    public async Task Only_an_offset_that_the_topic_lacks_is_out_of_range(long expected, long offset, ErrorCode error)
    {
        _expected = expected;
        var answer = Single(await _node.AskAsync(DataNode.Fetch(_topic, (0, offset))));
        Assert.Equal((error, 0), ((ErrorCode)answer.ErrorCode, answer.Records.LengthBytes));
    }

    [Fact]
    public async Task A_fetch_beyond_the_end_waits_for_its_record_while_others_read()
    {
        var request = DataNode.Fetch(_topic, (0, 8));
        request.MaxWaitMs = 600_000;
        var waiting = _node.AskAsync(request);
        Assert.Equal([0L], BaseOffsets(await _node.AskAsync(DataNode.Fetch(_topic, (0, 0)))));
        Append(from: 3, records: 5, epoch: 4);
        Append(from: 8, records: 1, epoch: 4);
        Assert.Equal([8L], BaseOffsets(await waiting));
    }

    [Fact]
    public async Task A_fetch_session_learns_that_its_offset_is_invalid()
    {
        var request = DataNode.Fetch(_topic, (0, 9));
        request.SessionEpoch = 0;
        var session = (await _node.AskAsync(request)).SessionId;
        _expected = 8;
        var answer = Single(await _node.AskAsync(new FetchRequest { SessionId = session, SessionEpoch = 1, MinBytes = 1, MaxBytes = 1_000 }));
        Assert.Equal(ErrorCode.OffsetOutOfRange, (ErrorCode)answer.ErrorCode);
    }

    [Fact]
    public async Task The_end_of_the_last_epoch_is_withheld_for_some_seconds_and_that_of_a_later_one_until_its_records_arrive()
    {
        Assert.Equal((ErrorCode.OffsetNotAvailable, -1L), await EndOfAsync(4));
        _time.Seconds += 10;
        Assert.Equal((ErrorCode.None, 3L), await EndOfAsync(4));
        Assert.Equal((ErrorCode.OffsetNotAvailable, -1L), await EndOfAsync(6));
        Append(from: 3, records: 5, epoch: 6);
        Assert.Equal((ErrorCode.None, 8L), await EndOfAsync(6));
    }

    [Fact]
    public async Task The_end_of_an_epoch_is_told_at_once_if_it_is_certain()
    {
        Append(from: 3, records: 2, epoch: 6);
        Assert.Equal((ErrorCode.None, 3L), await EndOfAsync(4));
        _expected = 5;
        Assert.Equal((ErrorCode.None, 5L), await EndOfAsync(6));
    }

    [Fact]
    public async Task A_gateway_that_answers_from_its_ledger_waits_only_while_that_is_older_than_the_cluster()
    {
        _node.Topic("moved", mirror: new MirrorOrigin("eu", 3));
        async Task<ErrorCode> AskAsync(long fencingEpoch) => (await EndOfAsync(HomeEpochs.LabelOf(fencingEpoch, slot: 0), "moved")).Error;
        Assert.Equal(
            [ErrorCode.OffsetNotAvailable, ErrorCode.None, ErrorCode.None], [await AskAsync(2), await AskAsync(3), await AskAsync(4)]);
    }

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    private static FetchResponse.FetchableTopicResponse.PartitionData Single(FetchResponse response) => Assert.Single(Assert.Single(response.Responses).Partitions);

    private static List<long> BaseOffsets(FetchResponse response) => PartitionWorld.BaseOffsets(Single(response).Records.Memory.ToArray());

    private void Append(long from, int records, int epoch) =>
        Assert.Equal(ErrorCode.None, _topic.Find(0)!.AppendMirrored(PartitionWorld.Batch(records: records, baseOffset: from, leaderEpoch: epoch), 1, 0).Error);

    private async Task<(ErrorCode Error, long End)> EndOfAsync(int epoch, string topic = "m")
    {
        var request = new OffsetForLeaderEpochRequest { Topics = [new() { Topic = topic }] };
        request.Topics[0].Partitions.Add(new() { CurrentLeaderEpoch = -1, LeaderEpoch = epoch });
        var answer = (await _node.AskAsync<OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse>(request)).Topics[0].Partitions[0];
        return ((ErrorCode)answer.ErrorCode, answer.EndOffset);
    }

    /// <summary>Unlike <see cref="ManualTime"/>, its monotonic time does not pass by itself.</summary>
    private sealed class StoppedTime : TimeProvider
    {
        public long Seconds { get; set; }

        public override long GetTimestamp() => Seconds * TimestampFrequency;
    }
}
