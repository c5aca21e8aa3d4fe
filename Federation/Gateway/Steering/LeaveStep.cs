using Federation.Core.Clients;
using Federation.Gateway.Apis;
using Federation.Gateway.Connections;
using Federation.Gateway.Pipeline;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Steering;

/// <summary>Before clients change regions: gives them no more records, and does what <see cref="LeavingMembers"/> decides.</summary>
internal sealed class LeaveStep(IRequestStep next) : IRequestStep
{
    // Every cluster that a region may use supports this version.
    private const short LeaveGroupVersion = 4;

    // Answers come in order, so the heartbeats and commits of some libraries wait behind a fetch.
    private static readonly TimeSpan ShortHold = TimeSpan.FromMilliseconds(300);

    /// <summary>Whether the client of a request must get no records here. The new region would otherwise be behind its position.</summary>
    public static bool PausesReads(GatewayRequest r) =>
        (r.Connection.Route.IsLeaving || r.Connection.Route.Place is { IsAway: true }) && AwayStep.IsRouted(r.Connection, r.Header);

    /// <summary>Whether the client has to leave a group. The home of a bundle coordinates its groups for all regions.</summary>
    public static bool Leaves(GatewayRequest r, string group) => PausesReads(r) && BundleRoutes.OfId(r, group) is null;

    public ValueTask<Answer> RunAsync(GatewayRequest r)
    {
        var route = r.Connection.Route;
        if (route.Place is null)
        {
            return next.RunAsync(r);
        }

        if (LeavingMembers.GroupOf(r.Message) is not { } group)
        {
            return r.Key is ApiKey.Fetch or ApiKey.ShareFetch && PausesReads(r) ? FetchNothingAsync(r) : next.RunAsync(r);
        }

        MemberStep? step;
        lock (route.Members)
        {
            step = route.Members.Decide(r.Message!, Leaves(r, group));
        }

        return step is null ? next.RunAsync(r) : CarryOutAsync(r, group, step);
    }

    private static ValueTask WhileLeavingAsync(GatewayRequest r, TimeSpan limit) =>
        r.Connection.Moves.WhileAsync(_ => r.Connection.Route.IsLeaving, limit, r.Closed);

    private static async ValueTask<Answer> CarryOutAsync(GatewayRequest r, string group, MemberStep step)
    {
        // If this fails, the control node removes the member later.
        if (step.Leave is { } leave && CoordinatorCalls.Find(r, isTransaction: false, r.Tenant.Names.GroupToCluster(group)) is { } broker)
        {
            r.ToCluster(leave);
            using IDisposable? reply = leave switch
            {
                LeaveGroupRequest => await r.AskFirstAsync<LeaveGroupResponse>(broker, leave, LeaveGroupVersion).ConfigureAwait(false),
                ShareGroupHeartbeatRequest => await r.AskAsync<ShareGroupHeartbeatResponse>(broker, leave).ConfigureAwait(false),
                _ => await r.AskAsync<ConsumerGroupHeartbeatResponse>(broker, leave).ConfigureAwait(false),
            };
        }

        if (step.Answer is { } answer)
        {
            return r.Write(answer);
        }

        // A client backs off after each refusal, so the first one should come when the new region serves it.
        var hold = r.Message is JoinGroupRequest join
            ? TimeSpan.FromMilliseconds(Math.Clamp(join.SessionTimeoutMs, 0, MoveStep.LongestHold.TotalMilliseconds))
            : HeartbeatPace.LongestHold;
        await WhileLeavingAsync(r, hold).ConfigureAwait(false);
        return r.Api.Refuse(r, ErrorCode.NotCoordinator, reason: null);
    }

    private async ValueTask<Answer> FetchNothingAsync(GatewayRequest r)
    {
        // A share fetch also carries acknowledgements.
        r.MaxAnswerBytes = 0;
        var answer = r.Key == ApiKey.Fetch ? r.Write(FetchApi.Nothing()) : await next.RunAsync(r).ConfigureAwait(false);
        await WhileLeavingAsync(r, ShortHold).ConfigureAwait(false);
        return answer;
    }
}
