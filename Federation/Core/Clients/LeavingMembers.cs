using Kernel;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Core.Clients;

/// <summary>What a gateway does with the request of a member, instead of forwarding it. Names are the tenant's.</summary>
/// <param name="Answer">Null: the member has to wait for the end of the switch, and then find its coordinator again.</param>
/// <param name="Leave">The request that first removes it from its group; null if it stays, or is not in it.</param>
internal sealed record MemberStep(IWireMessage? Answer, IWireMessage? Leave = null);

/// <summary>
/// Makes the members on one connection commit and leave. Kafka has no request for that, but all clients commit when they give up their
/// partitions. The coordinator does not hear of this before they have, so it still accepts their commits. Pure; not thread-safe.
/// </summary>
internal sealed class LeavingMembers
{
    private const string Cooperative = "cooperative-sticky";
    private const string Consumer = "consumer";
    private const string OtherLeader = "federation-gateway";
    private const int LeavingEpoch = -1;
    private const int HeartbeatMs = 1000;

    /// <summary>Version 0 of the consumer protocol's assignment, without partitions and with empty user data.</summary>
    private static readonly byte[] EmptyAssignment = new byte[10];

    private readonly Dictionary<(string Group, string Member), int> _generations = [];

    // The members that have got an empty assignment from the gateway, or are about to.
    private readonly HashSet<(string Group, string Member)> _emptied = [];

    /// <summary>The group of a request that concerns its membership; otherwise null.</summary>
    public static string? GroupOf(IWireMessage? request) => request switch
    {
        HeartbeatRequest beat => beat.GroupId,
        JoinGroupRequest join => join.GroupId,
        SyncGroupRequest sync => sync.GroupId,
        ConsumerGroupHeartbeatRequest { MemberEpoch: >= 0 } beat => beat.GroupId,
        ShareGroupHeartbeatRequest { MemberEpoch: >= 0 } beat => beat.GroupId,
        _ => null,
    };

    /// <summary>Returns null if the coordinator gets the request.</summary>
    /// <param name="isLeaving">If not, the switch may have been given up. Members without their partitions then join again.</param>
    public MemberStep? Decide(IWireMessage request, bool isLeaving)
    {
        if (_generations.Count + _emptied.Count > Limits.MaxJoinedGroupsPerConnection)
        {
            _generations.Clear();
            _emptied.Clear();
        }

        switch (request)
        {
            case HeartbeatRequest beat when isLeaving:
                _generations[(beat.GroupId, beat.MemberId)] = beat.GenerationId;
                return null;
            case JoinGroupRequest join:
                var hasGeneration = _generations.Remove((join.GroupId, join.MemberId), out var generation);
                _emptied.Remove((join.GroupId, join.MemberId));
                return isLeaving ? Join(join, hasGeneration ? generation : null) : null;
            case SyncGroupRequest sync when _emptied.Remove((sync.GroupId, sync.MemberId)):
                return new(new SyncGroupResponse { ProtocolType = Consumer, ProtocolName = Cooperative, Assignment = EmptyAssignment });
            case ConsumerGroupHeartbeatRequest { MemberEpoch: 0 } or ShareGroupHeartbeatRequest { MemberEpoch: 0 }:
                return isLeaving ? new(Answer: null) : null;
            case ConsumerGroupHeartbeatRequest beat when isLeaving || _emptied.Contains((beat.GroupId, beat.MemberId)):
                return Beat(beat, isLeaving);
            case ShareGroupHeartbeatRequest beat when isLeaving || _emptied.Contains((beat.GroupId, beat.MemberId)):
                return Beat(beat);
            default:
                return null;
        }
    }

    private static bool HasPartitions(ReadOnlyMemory<byte> metadata)
    {
        try
        {
            var subscription = new ConsumerProtocolSubscription();
            var reader = new WireReader(metadata);
            var version = Math.Clamp(reader.ReadInt16(), (short)0, (short)1);
            subscription.Read(ref reader, version);
            return subscription.OwnedPartitions.Exists(static topic => topic.Partitions.Count > 0);
        }
        catch (WireFormatException)
        {
            return false;
        }
    }

    private MemberStep Join(JoinGroupRequest join, int? generation)
    {
        // A cooperative member joins with its partitions. Other assignors, such as that of Kafka Streams, need user data in assignments.
        if (generation is { } present && join.ProtocolType == Consumer
            && join.Protocols.Exists(static protocol => protocol.Name == Cooperative && HasPartitions(protocol.Metadata)))
        {
            _emptied.Add((join.GroupId, join.MemberId));
            return new(new JoinGroupResponse
            {
                GenerationId = present, ProtocolType = Consumer, ProtocolName = Cooperative, Leader = OtherLeader, MemberId = join.MemberId,
            });
        }

        var member = new LeaveGroupRequest.MemberIdentity { MemberId = join.MemberId, GroupInstanceId = join.GroupInstanceId };
        return new(Answer: null, join.MemberId.Length == 0 ? null : new LeaveGroupRequest { GroupId = join.GroupId, Members = [member] });
    }

    private MemberStep Beat(ConsumerGroupHeartbeatRequest beat, bool isLeaving)
    {
        if (isLeaving && beat.TopicPartitions?.TrueForAll(static topic => topic.Partitions.Count == 0) != true)
        {
            _emptied.Add((beat.GroupId, beat.MemberId));
            return new(new ConsumerGroupHeartbeatResponse
            {
                MemberId = beat.MemberId, MemberEpoch = beat.MemberEpoch, HeartbeatIntervalMs = HeartbeatMs, Assignment = new(),
            });
        }

        _emptied.Remove((beat.GroupId, beat.MemberId));
        return new(
            new ConsumerGroupHeartbeatResponse { ErrorCode = (short)ErrorCode.UnknownMemberId },
            new ConsumerGroupHeartbeatRequest
            {
                GroupId = beat.GroupId, MemberId = beat.MemberId, InstanceId = beat.InstanceId, MemberEpoch = LeavingEpoch,
            });
    }

    /// <summary>A share consumer does not confirm its assignment. It has until its next heartbeat to acknowledge records.</summary>
    private MemberStep Beat(ShareGroupHeartbeatRequest beat)
    {
        if (_emptied.Add((beat.GroupId, beat.MemberId)))
        {
            return new(new ShareGroupHeartbeatResponse
            {
                MemberId = beat.MemberId, MemberEpoch = beat.MemberEpoch, HeartbeatIntervalMs = HeartbeatMs, Assignment = new(),
            });
        }

        _emptied.Remove((beat.GroupId, beat.MemberId));
        return new(
            new ShareGroupHeartbeatResponse { ErrorCode = (short)ErrorCode.UnknownMemberId },
            new ShareGroupHeartbeatRequest { GroupId = beat.GroupId, MemberId = beat.MemberId, MemberEpoch = LeavingEpoch });
    }
}
