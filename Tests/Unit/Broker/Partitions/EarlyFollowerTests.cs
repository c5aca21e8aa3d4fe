using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Node.Partitions;
using Protocol.Wire;
using Tests.Unit.Apis;

namespace Tests.Unit.Partitions;

/// <summary>
/// Followers that read a change of the metadata before their leader does. The leader ignores the position in such a fetch, so it must return an error: only then does
/// the follower send the same position again.
/// </summary>
public class EarlyFollowerTests
{
    private const int Leader = DataNode.NodeId;
    private const int Follower = 4;
    private const int Added = 5;

    private static readonly Guid TopicId = Guid.NewGuid();
    private static readonly PartitionImage Led = new() { Replicas = [Leader, Follower], InSync = [Leader, Follower], Leader = Leader };

    /// <summary>Without the position, the new leader would return no records to consumers until a producer writes to the partition.</summary>
    [Fact]
    public async Task A_leader_that_learns_of_its_election_during_a_fetch_gets_the_position_again()
    {
        await using var node = new DataNode();
        var topic = Put(node, Led);
        var partition = topic.Find(0)!;
        Assert.Equal(ErrorCode.None, partition.Append(DataNode.Batch(), 13).Error);
        Put(node, Led with { Leader = Follower, LeaderChanges = 1, PartitionEpoch = 1 });

        // The fetch commits this record after it has looked at the first partition.
        var election = new Call(() => Put(node, Led with { LeaderChanges = 2, PartitionEpoch = 2 }));
        Assert.Equal(ErrorCode.None, topic.Find(1)!.Append(DataNode.Batch(), 13, election).Error);
        Assert.Equal([ErrorCode.UnknownLeaderEpoch, ErrorCode.None], await FetchAsync(node, topic, Follower, (1, 2), (1, 0)));
        Assert.Equal((true, false), (partition.IsLeader, partition.IsCaughtUp));

        Assert.Equal([ErrorCode.None, ErrorCode.None], await FetchAsync(node, topic, Follower, (1, 2), (1, 0)));
        Assert.True(partition.IsCaughtUp);
    }

    /// <summary>Without the position, the reassignment of an empty partition would not end until a producer writes to the partition.</summary>
    [Fact]
    public async Task A_leader_that_does_not_know_a_new_replica_yet_gets_the_position_again()
    {
        await using var node = new DataNode();
        var topic = Put(node, Led);
        Assert.Equal([ErrorCode.UnknownLeaderEpoch], await FetchAsync(node, topic, Added, (0, 0)));
        Put(node, Led with { Replicas = [Leader, Follower, Added], Adding = [Added], PartitionEpoch = 1 });
        Assert.Equal([ErrorCode.None], await FetchAsync(node, topic, Added, (0, 0)));
    }

    /// <summary>Applies the metadata of the first partition. This broker always leads the second one.</summary>
    private static Topic Put(DataNode node, PartitionImage first) => node.Partitions.Put(
        new TopicImage(TopicId, "t", [first, Led], ImmutableSortedDictionary<string, string>.Empty), new LogSettings { RetentionAge = null }, leaderEpoch: 0);

    private static async Task<List<ErrorCode>> FetchAsync(DataNode node, Topic topic, int follower, params (long Offset, int LeaderEpoch)[] positions)
    {
        var request = DataNode.Fetch(topic, [.. positions.Select(static (position, index) => (index, position.Offset))]);
        request.ReplicaState = new() { ReplicaId = follower, ReplicaEpoch = 1 };
        for (var i = 0; i < positions.Length; i++)
        {
            request.Topics[0].Partitions[i].CurrentLeaderEpoch = positions[i].LeaderEpoch;
        }

        return (await node.AskAsync(request)).Responses[0].Partitions.ConvertAll(static answer => (ErrorCode)answer.ErrorCode);
    }

    private sealed class Call(Action onCommitted) : ICommitWaiter
    {
        public void OnCommitted(int tag, ErrorCode error) => onCommitted();
    }
}
