using Federation.Core.Clients;
using Federation.Gateway.Apis;
using Federation.Gateway.Connections;
using Federation.Gateway.Pipeline;
using Protocol.Transport;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Steering;

/// <summary>Shows <see cref="HeartbeatPace"/> the requests of members, and holds heartbeats for as long as it decides.</summary>
internal sealed class PaceStep(IRequestStep next) : IRequestStep
{
    /// <summary>The heartbeat interval for the answer to a member of a consumer group or a share group.</summary>
    public static int IntervalMs(GatewayRequest r, string clusterGroup, int usualMs) => r.Connection.Route.UntilDeparture is null
        ? usualMs : HeartbeatPace.IntervalMs(usualMs, UntilDeparture(r, r.Tenant.Names.ToTenant(clusterGroup)));

    public ValueTask<Answer> RunAsync(GatewayRequest r)
    {
        if (r.Message is not (JoinGroupRequest or OffsetCommitRequest or HeartbeatRequest))
        {
            return next.RunAsync(r);
        }

        var (pace, now, hold) = (r.Connection.Route.Pace, r.Connection.Clock.Monotonic, TimeSpan.Zero);
        lock (pace)
        {
            switch (r.Message)
            {
                case JoinGroupRequest join:
                    pace.Joined(join.GroupId, join.SessionTimeoutMs, now);
                    break;
                case OffsetCommitRequest commit:
                    pace.Committed(commit.GroupId);
                    break;
                case HeartbeatRequest beat:
                    hold = pace.Beat(beat.GroupId, UntilDeparture(r, beat.GroupId), now);
                    break;
            }
        }

        return hold == TimeSpan.Zero ? next.RunAsync(r) : HoldAsync(r, hold);
    }

    private static TimeSpan? UntilDeparture(GatewayRequest r, string group) => r.Connection.Route.UntilDeparture is { } left
        && AwayStep.IsRouted(r.Connection, r.Header) && BundleRoutes.OfId(r, group) is null ? left : null;

    private async ValueTask<Answer> HoldAsync(GatewayRequest r, TimeSpan hold)
    {
        await r.Connection.Moves.WhileAsync(_ => r.Connection.Route.UntilDeparture is not null, hold, r.Closed).ConfigureAwait(false);
        return await next.RunAsync(r).ConfigureAwait(false);
    }
}
