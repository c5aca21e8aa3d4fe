using Federation.Core.Clients;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Tests.Unit.Switches;

public sealed class LeavingMembersTests
{
    // Version 1 of a subscription without topics and user data, which owns partition 0 of the topic t.
    private static readonly byte[] Owning = [0, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0, 1, (byte)'t', 0, 0, 0, 1, 0, 0, 0, 0];

    private readonly LeavingMembers _members = new();

    [Fact]
    public void A_cooperative_member_gives_up_its_partitions_in_its_generation_and_then_leaves()
    {
        Assert.Equal(7, Assert.IsType<JoinGroupResponse>(Rejoin(Owning).Answer).GenerationId);
        Assert.IsType<SyncGroupResponse>(_members.Decide(new SyncGroupRequest { MemberId = "m" }, isLeaving: true)!.Answer);
        Assert.IsType<LeaveGroupRequest>(Rejoin(new byte[10]).Leave);
    }

    [Fact]
    public void Any_bytes_as_a_subscription_get_an_answer_or_end_the_membership()
    {
        var random = new Random(59);
        for (var i = 0; i < 500; i++)
        {
            var bytes = Owning[..random.Next(1, Owning.Length + 1)];
            bytes[random.Next(bytes.Length)] = (byte)random.Next(256);
            Assert.True(Rejoin(bytes) is { Answer: JoinGroupResponse, Leave: null } or { Answer: null, Leave: LeaveGroupRequest });
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_member_with_an_empty_assignment_joins_again_also_if_the_switch_is_given_up(bool isLeaving)
    {
        var beat = new ConsumerGroupHeartbeatRequest { MemberId = "m", MemberEpoch = 3, TopicPartitions = null };
        var first = _members.Decide(beat, isLeaving: true)!;
        Assert.Empty(Assert.IsType<ConsumerGroupHeartbeatResponse>(first.Answer).Assignment!.TopicPartitions);
        Assert.Null(first.Leave);

        beat.TopicPartitions = [];
        var second = _members.Decide(beat, isLeaving)!;
        Assert.Equal((short)ErrorCode.UnknownMemberId, Assert.IsType<ConsumerGroupHeartbeatResponse>(second.Answer).ErrorCode);
        Assert.Equal(-1, Assert.IsType<ConsumerGroupHeartbeatRequest>(second.Leave).MemberEpoch);
        Assert.Null(_members.Decide(beat, isLeaving: false));
    }

    private MemberStep Rejoin(byte[] subscription)
    {
        Assert.Null(_members.Decide(new HeartbeatRequest { MemberId = "m", GenerationId = 7 }, isLeaving: true));
        var join = new JoinGroupRequest { MemberId = "m", ProtocolType = "consumer" };
        join.Protocols.Add(new() { Name = "cooperative-sticky", Metadata = subscription });
        return _members.Decide(join, isLeaving: true)!;
    }
}
