using Federation.Mirror.Groups;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Mirroring;

public class OffsetsLogTests
{
    /// <summary>Apache Kafka answers OFFSET_OUT_OF_RANGE without the log start offset.</summary>
    [Fact]
    public async Task A_log_of_offsets_that_does_not_begin_at_0_is_read_from_its_start()
    {
        await using var dead = new FakeBroker();
        await dead.DieAsync();
        await using var broker = new FakeBroker();
        broker.Answer = received => new(received.Message switch
        {
            MetadataRequest => Described(broker, 1),
            FetchRequest fetch => Fetched(fetch.Topics[0].Partitions[0].FetchOffset),
            ListOffsetsRequest => new ListOffsetsResponse { Topics = [new() { Partitions = [new() { Offset = 40 }] }] },
            _ => null,
        });
        await using var log = new OffsetsLog(new([new("127.0.0.1", dead.EndPoint.Port), new("127.0.0.1", broker.EndPoint.Port)]), "test");
        Assert.True(await log.FindAsync());
        Assert.True((await log.ReadAsync()).IsCurrent);
        Assert.Equal(40, log.Positions[0].Offset);
        Assert.True((await log.ReadAsync()).IsCurrent);
        Assert.Single(broker.RequestsOf(ApiKey.ListOffsets));
    }

    [Theory]
    [InlineData(ErrorCode.None, false, false)]
    [InlineData(ErrorCode.LeaderNotAvailable, true, false)]
    [InlineData(ErrorCode.UnknownTopicOrPartition, true, true)]
    [InlineData(ErrorCode.None, true, true)]
    public async Task A_log_is_lost_if_it_disappears_or_gets_another_id(ErrorCode described, bool hasOtherId, bool isLost)
    {
        await using var broker = new FakeBroker();
        var metadata = Described(broker, 1);
        broker.Answer = received => new(received.Message is MetadataRequest ? metadata : new ListGroupsResponse());
        await using var log = new OffsetsLog(new([new("127.0.0.1", broker.EndPoint.Port)]), "test");
        Assert.True(await log.FindAsync());
        Assert.False(log.IsLost);

        metadata.Topics[0].ErrorCode = (short)described;
        metadata.Topics[0].TopicId = hasOtherId ? new("00000000-0000-0000-0000-000000000007") : Guid.AllBitsSet;
        await log.FindAsync();
        Assert.Equal(isLost, log.IsLost);
    }

    [Theory]
    [InlineData(ErrorCode.TopicAuthorizationFailed, false, true)]
    [InlineData(ErrorCode.UnknownTopicOrPartition, true, true)]
    [InlineData(ErrorCode.UnknownTopicOrPartition, false, false)]
    [InlineData(ErrorCode.None, false, true)]
    public async Task A_log_is_hidden_if_it_is_denied_or_missing_although_groups_exist(ErrorCode described, bool hasGroups, bool isHidden)
    {
        await using var broker = new FakeBroker();
        var (metadata, denied) = (Described(broker, 1), Fetched(40));
        (metadata.Topics[0].ErrorCode, denied.Responses[0].Partitions[0].ErrorCode) =
            ((short)described, (short)ErrorCode.TopicAuthorizationFailed);
        broker.Answer = received => new(received.Message switch
        {
            MetadataRequest => metadata,
            ListGroupsRequest => new ListGroupsResponse { Groups = hasGroups ? [new() { GroupId = "billing" }] : [] },
            _ => denied,
        });
        await using var log = new OffsetsLog(new([new("127.0.0.1", broker.EndPoint.Port)]), "test");
        Assert.False(await log.FindAsync() && (await log.ReadAsync()).IsCurrent);
        Assert.Equal(isHidden, log.IsHidden);
    }

    [Fact]
    public async Task A_partition_without_a_leader_is_looked_for_again_while_the_others_are_read()
    {
        await using var broker = new FakeBroker(port: Ports.Free());
        var leader = -1;
        broker.Answer = received => new(received.Message switch
        {
            MetadataRequest => Described(broker, 1, leader),
            FetchRequest => Fetched(40),
            _ => null,
        });
        await using var log = new OffsetsLog(new([new("127.0.0.1", broker.EndPoint.Port)]), "test");
        Assert.True(await log.FindAsync());
        Assert.False((await log.ReadAsync()).IsCurrent);
        leader = 1;
        Assert.True(await log.FindAsync());
        Assert.True((await log.ReadAsync()).IsCurrent);
        Assert.Equal([1, 2], broker.RequestsOf(ApiKey.Fetch).Select(r => ((FetchRequest)r.Message).Topics[0].Partitions.Count));
    }

    [Fact]
    public async Task Old_commits_that_a_broker_appends_again_are_left_out()
    {
        const long readMs = 1_700_000_000_000;
        const long hourMs = 3_600_000;
        await using var broker = new FakeBroker(port: Ports.Free());
        var records = OffsetsBatch.Of(readMs + hourMs, OffsetsBatch.Commit("old", "t", readMs - hourMs), OffsetsBatch.Commit("new", "t", readMs + 1));
        broker.Answer = received => new(received.Message switch
        {
            MetadataRequest => Described(broker, 1),
            FetchRequest => new FetchResponse { Responses = [new() { TopicId = Guid.AllBitsSet, Partitions = [new() { HighWatermark = 2, Records = records }] }] },
            _ => null,
        });
        await using var log = new OffsetsLog(new([new("127.0.0.1", broker.EndPoint.Port)]), "test");
        log.Seek(0, new(0, readMs));
        Assert.True(await log.FindAsync());
        Assert.Equal("new", Assert.Single((await log.ReadAsync()).Commits).Group);

        // A mirror that reads the log for the first time needs both commits.
        log.Seek(0, default);
        Assert.Equal(2, (await log.ReadAsync()).Commits.Count);
    }

    /// <summary>The log has grown again beyond the reader's position, so only the leader epoch shows that it was truncated.</summary>
    [Fact]
    public async Task A_log_that_was_truncated_is_read_again_from_its_start()
    {
        await using var broker = new FakeBroker(port: Ports.Free());
        var records = OffsetsBatch.Of(9, OffsetsBatch.Commit("a", "t", 9), OffsetsBatch.Commit("b", "t", 9));
        broker.Answer = received => new(received.Message switch
        {
            MetadataRequest => Described(broker, 1),
            FetchRequest fetch => new FetchResponse
            {
                Responses =
                [
                    new()
                    {
                        TopicId = Guid.AllBitsSet,
                        Partitions = fetch.Topics[0].Partitions[0].LastFetchedEpoch == 3
                            ? [new() { HighWatermark = 2, DivergingEpoch = new() { Epoch = 3, EndOffset = 0 } }]
                            : [new() { HighWatermark = 2, Records = records }],
                    },
                ],
            },
            ListOffsetsRequest => new ListOffsetsResponse { Topics = [new() { Partitions = [new() { Offset = 0 }] }] },
            _ => null,
        });
        await using var log = new OffsetsLog(new([new("127.0.0.1", broker.EndPoint.Port)]), "test");
        log.Seek(0, new(1, 0) { LastEpoch = 3 });
        Assert.True(await log.FindAsync());
        Assert.Empty((await log.ReadAsync()).Commits);
        Assert.Equal(["a", "b"], (await log.ReadAsync()).Commits.Select(commit => commit.Group));
        Assert.Equal(OffsetsBatch.LeaderEpoch, log.Positions[0].LastEpoch);
    }

    /// <summary>Metadata of __consumer_offsets with one partition for each leader.</summary>
    internal static MetadataResponse Described(FakeBroker broker, params int[] leaders)
    {
        var answer = broker.DefaultMetadata();
        answer.Topics =
        [
            new()
            {
                Name = "__consumer_offsets",
                TopicId = Guid.AllBitsSet,
                Partitions = [.. leaders.Select((leader, i) => new MetadataResponse.MetadataResponseTopic.MetadataResponsePartition { PartitionIndex = i, LeaderId = leader })],
            },
        ];
        return answer;
    }

    private static FetchResponse Fetched(long offset) => new()
    {
        Responses = [new() { TopicId = Guid.AllBitsSet, Partitions = [new() { ErrorCode = offset < 40 ? (short)ErrorCode.OffsetOutOfRange : (short)0, HighWatermark = 40 }] }],
    };
}
