using Federation.Gateway.Connections;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Apis;

/// <summary>
/// Keeps new members out of a group while `fed group park` changes its offset: a coordinator accepts that only from a group without members. The members get
/// NOT_COORDINATOR, after which every client tries again without telling its application.
/// </summary>
internal static class HeldGroups
{
    /// <summary>Whether a request, which has the tenant's names, would add a member to a group that is held.</summary>
    public static bool Refuses(GatewayRequest r, IWireMessage request)
    {
        // A classic member that has its id already may finish joining. Otherwise the coordinator would wait for it until its session ends.
        var group = request switch
        {
            JoinGroupRequest { MemberId: "" } join => join.GroupId,
            ConsumerGroupHeartbeatRequest { MemberEpoch: 0 } join => join.GroupId,
            _ => null,
        };
        return group is not null && r.Account?.Groups.GetValueOrDefault(group)?.HeldUntilMs > r.Connection.Clock.WallMs;
    }
}
