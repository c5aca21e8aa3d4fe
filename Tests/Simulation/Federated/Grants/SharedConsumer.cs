using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Clients;

namespace Tests.Simulation.Federated.Grants;

/// <summary>
/// Reads the first partition of a shared topic in its home. Each step is a new member that continues at the group's offset, so an offset
/// that is too high skips records. Its group has the same name as the owner's.
/// </summary>
internal sealed class SharedConsumer(World world, TopicPlan topic) : Application(world)
{
    public TopicPlan Topic => topic;

    /// <summary>The ids of the records that it has got, in any region, once for each delivery.</summary>
    public List<int> Delivered { get; } = [];

    public long LastCommit { get; private set; }

    protected override string Subject => topic.Name;

    protected override string ChooseRegion(string? present) => World.HomeOf(topic);

    protected override async Task StepAsync(KafkaClient client)
    {
        var leaderEpoch = await client.LeaderEpochAsync(topic.Name, partition: 0);
        var join = new ConsumerGroupHeartbeatRequest
        {
            GroupId = GroupMember.Group, MemberId = topic.Name, RebalanceTimeoutMs = 10_000,
            SubscribedTopicNames = [topic.Name], TopicPartitions = [],
        };
        var commit = new OffsetCommitRequest { GroupId = join.GroupId, MemberId = join.MemberId, Topics = [new() { Name = topic.Name }] };
        commit.GenerationIdOrMemberEpoch = (await HeartbeatAsync(client, join)).MemberEpoch;

        // As the Java client does, it checks that the last record of the group is still there.
        var (offset, epoch) = await client.CommittedAsync(GroupMember.Group, topic.Name, partition: 0);
        if (epoch >= 0 && await client.EndOfEpochAsync(topic.Name, partition: 0, epoch, leaderEpoch) is var end && end.Offset < offset)
        {
            (offset, epoch) = end;
        }

        var fetched = await ReadAsync(client, Math.Max(0, offset), leaderEpoch);
        Delivered.AddRange(fetched.Records.Select(static record => record.Id));
        Story.Detail($"the reader's group in {client.Region} has read {topic} from {offset} (epoch {epoch}) to {fetched.Next}");
        commit.Topics[0].Partitions.Add(new() { CommittedOffset = fetched.Next, CommittedLeaderEpoch = fetched.Epoch ?? epoch });
        await client.CallAsync(commit, 9, static (OffsetCommitResponse answer) => answer.Topics[0].Partitions[0].ErrorCode);
        LastCommit = fetched.Next;
        await HeartbeatAsync(client, new() { GroupId = join.GroupId, MemberId = join.MemberId, MemberEpoch = -1 });
    }

    protected override void Restart()
    {
    }

    private static Task<ConsumerGroupHeartbeatResponse> HeartbeatAsync(KafkaClient client, ConsumerGroupHeartbeatRequest request) =>
        client.CallAsync(request, 1, static (ConsumerGroupHeartbeatResponse answer) => answer.ErrorCode);

    private async Task<Fetched> ReadAsync(KafkaClient client, long offset, int leaderEpoch)
    {
        try
        {
            return await client.FetchAsync(topic.Name, partition: 0, offset, isCommitted: true, leaderEpoch);
        }
        catch (RequestFailedException e) when (e.Error == ErrorCode.OffsetOutOfRange)
        {
            // Most applications would continue at the end.
            Rules.Require("S1", !World.IsCalm, $"without a fault, the offset {offset} of {topic} is out of range in {client.Region}");
            return new([], await client.OffsetOfAsync(topic.Name, partition: 0, Reads.Earliest), Epoch: -1, HighWatermark: -1);
        }
    }
}
