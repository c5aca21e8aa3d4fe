using Protocol.Wire.Messages;

namespace Tests.Simulation.Federated.Following;

/// <summary>A member with the consumer protocol. It keeps its id for its whole life.</summary>
internal sealed class ConsumerMember : Member
{
    private Guid _topicId;

    public ConsumerMember(Followers followers, string id)
        : base(followers) => Id = id;

    protected override async Task HeartbeatAsync()
    {
        var request = new ConsumerGroupHeartbeatRequest
        {
            GroupId = Group,
            MemberId = Id,
            MemberEpoch = Epoch,
            RebalanceTimeoutMs = RebalanceTimeoutMs,
            SubscribedTopicNames = [Plan.FollowedTopic],
            TopicPartitions = Owned.Count == 0 ? [] : [new() { TopicId = _topicId, Partitions = Partitions() }],
        };
        var answer = await Client.CallAsync(request, 1, static (ConsumerGroupHeartbeatResponse answer) => answer.ErrorCode);
        Epoch = answer.MemberEpoch;
        Confirm();
        if (answer.Assignment?.TopicPartitions is { } topics)
        {
            _topicId = topics.FirstOrDefault()?.TopicId ?? _topicId;
            await AssignAsync([.. topics.SelectMany(static topic => topic.Partitions)]);
        }
    }

    protected override void Lose(bool isUnknown)
    {
        base.Lose(isUnknown);
        Epoch = 0;
    }
}
