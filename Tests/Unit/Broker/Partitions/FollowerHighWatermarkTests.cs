using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Node.Partitions;
using Protocol.Transport;
using Protocol.Wire.Messages;
using Tests.Unit.Apis;

namespace Tests.Unit.Partitions;

/// <summary>
/// How a follower learns that its last record was committed, if no producer writes. The other follower confirms the record last. Consumers of the follower wait for it
/// (KIP-392, KIP-1166).
/// </summary>
public sealed class FollowerHighWatermarkTests : IAsyncDisposable
{
    private const int Leader = DataNode.NodeId;
    private const int Follower = 4;
    private const int Other = 5;

    private readonly DataNode _node = new();
    private readonly Topic _topic;
    private int _sessionId;
    private int _requests;

    public FollowerHighWatermarkTests()
    {
        var partition = new PartitionImage { Replicas = [Leader, Follower, Other], InSync = [Leader, Follower, Other], Leader = Leader };
        _topic = _node.Partitions.Put(
            new TopicImage(PartitionWorld.TopicId, "t", [partition], ImmutableSortedDictionary<string, string>.Empty),
            new LogSettings { RetentionAge = null },
            leaderEpoch: 0);
    }

    /// <summary>
    /// If its metadata changes, a follower sends new positions although the leader has not answered the last request. Then it ignores what the response to that
    /// request says about these partitions.
    /// </summary>
    [Fact]
    public async Task A_position_that_is_sent_again_gets_the_high_watermark_again()
    {
        await WriteAndReadAsync();
        await ConfirmByOtherAsync();
        Assert.Equal([1], Read(await Start(Position(1))));
        Assert.Equal([1], Read(await Start(Position(1))));
        Assert.Empty(Read(await Start(new())));
    }

    /// <summary>The later request may be about other partitions only.</summary>
    [Fact]
    public async Task A_later_request_still_waits_for_a_higher_high_watermark()
    {
        await WriteAndReadAsync();
        var held = Start(FetchApiTests.Waiting(Position(1), minBytes: 1));
        Assert.False(held.IsCompleted);
        var later = Start(FetchApiTests.Waiting(new(), minBytes: 1));
        Assert.Equal([0], Read(await held));
        Assert.False(later.IsCompleted);

        await ConfirmByOtherAsync();
        Assert.Equal([1], Read(await later));
    }

    public ValueTask DisposeAsync() => _node.DisposeAsync();

    /// <summary>Writes a record, which the follower reads in the first request of its fetch session.</summary>
    private async Task WriteAndReadAsync()
    {
        await _node.AskAsync(DataNode.Produce(_topic, 1, (0, DataNode.Batch())));
        Assert.Equal([0], Read(await Start(Position(0))));
    }

    private Task ConfirmByOtherAsync()
    {
        var request = Position(1);
        request.ReplicaState = new() { ReplicaId = Other, ReplicaEpoch = 1 };
        return _node.AskAsync(request);
    }

    /// <summary>A fetch by a follower that still has the high watermark 0, and whose consumers wait for a higher one.</summary>
    private FetchRequest Position(long offset)
    {
        var request = DataNode.Fetch(_topic, (0, offset));
        (request.Topics[0].Partitions[0].CurrentLeaderEpoch, request.Topics[0].Partitions[0].HighWatermark) = (0, 0);
        return request;
    }

    /// <summary>Starts the next request of the follower's fetch session.</summary>
    private ValueTask<Answer> Start(FetchRequest request)
    {
        request.ReplicaState = new() { ReplicaId = Follower, ReplicaEpoch = 1 };
        (request.SessionId, request.SessionEpoch) = (_sessionId, _requests++);
        return _node.Start(request, FetchRequest.Versions.Max);
    }

    /// <summary>The high watermarks in a response.</summary>
    private IEnumerable<long> Read(Answer answer)
    {
        var response = DataNode.Read<FetchResponse>(answer, FetchRequest.Versions.Max);
        _sessionId = response.SessionId;
        return response.Responses.SelectMany(static topic => topic.Partitions).Select(static partition => partition.HighWatermark);
    }
}
