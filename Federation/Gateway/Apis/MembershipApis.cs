using Federation.Gateway.Connections;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Apis;

/// <summary>JoinGroup: the topics inside a consumer's subscription are mapped too, because the coordinator reads them.</summary>
internal sealed class JoinGroupApi : CoordinatorApi<JoinGroupRequest, JoinGroupResponse>
{
    protected override string CoordinatorKey(JoinGroupRequest request) => request.GroupId;

    protected override short ErrorOf(JoinGroupResponse response) => response.ErrorCode;

    protected override string ProtocolType(GatewayRequest r, JoinGroupRequest request)
    {
        r.Connection.Groups.Joined(request.GroupId, request.ProtocolType);
        return request.ProtocolType;
    }

    protected override JoinGroupResponse Refused(GatewayRequest r, JoinGroupRequest request, ErrorCode error) =>
        new() { ErrorCode = (short)error, MemberId = request.MemberId, ProtocolName = r.Version >= 7 ? null : "" };
}

/// <summary>SyncGroup: the topics inside a consumer's assignment are mapped too.</summary>
internal sealed class SyncGroupApi : CoordinatorApi<SyncGroupRequest, SyncGroupResponse>
{
    protected override string CoordinatorKey(SyncGroupRequest request) => request.GroupId;

    protected override short ErrorOf(SyncGroupResponse response) => response.ErrorCode;

    protected override string? ProtocolType(GatewayRequest r, SyncGroupRequest request)
    {
        const short firstWithType = 5;
        var type = request.ProtocolType ?? r.Connection.Groups.ProtocolType(request.GroupId);

        // Older versions do not send the field, but the translation for an imported cluster reads it.
        request.ProtocolType = r.Version < firstWithType ? type : request.ProtocolType;
        return type;
    }

    protected override SyncGroupResponse Refused(GatewayRequest r, SyncGroupRequest request, ErrorCode error) => new() { ErrorCode = (short)error };
}

/// <summary>Heartbeat.</summary>
internal sealed class HeartbeatApi : CoordinatorApi<HeartbeatRequest, HeartbeatResponse>
{
    protected override string CoordinatorKey(HeartbeatRequest request) => request.GroupId;

    protected override short ErrorOf(HeartbeatResponse response) => response.ErrorCode;

    /// <summary>A member that has to leave its region commits before it joins again.</summary>
    protected override void Change(GatewayRequest r, HeartbeatRequest request, HeartbeatResponse response)
    {
        if (response.ErrorCode == 0 && Steering.LeaveStep.Leaves(r, r.Tenant.Names.ToTenant(request.GroupId)))
        {
            response.ErrorCode = (short)ErrorCode.RebalanceInProgress;
        }
    }

    protected override HeartbeatResponse Refused(GatewayRequest r, HeartbeatRequest request, ErrorCode error) => new() { ErrorCode = (short)error };
}

/// <summary>LeaveGroup.</summary>
internal sealed class LeaveGroupApi : CoordinatorApi<LeaveGroupRequest, LeaveGroupResponse>
{
    protected override string CoordinatorKey(LeaveGroupRequest request) => request.GroupId;

    protected override short ErrorOf(LeaveGroupResponse response) => response.ErrorCode;

    protected override LeaveGroupResponse Refused(GatewayRequest r, LeaveGroupRequest request, ErrorCode error) => new() { ErrorCode = (short)error };
}
