using Federation.Control.Access;
using Federation.Control.Groups;
using Federation.Control.Moves;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Http;

/// <summary>
/// `/v1/moves`: moves of topics' homes to other regions, both planned moves and failovers after the loss of a region. `/v1/forks`: what happens to the records that a
/// failover left out of a topic.
/// </summary>
internal static class MoveEndpoints
{
    public static void Map(WebApplication app, ControlNode control)
    {
        var (moves, forks) = (control.Moves, control.Forks);
        app.MapMethods("/v1/moves/plan", Reads.Methods, async (
            Caller caller, string? region, string? cluster, string? to, string? tenant, bool? recent, CancellationToken cancel) =>
        {
            if (cluster is not null && !caller.SeesAll)
            {
                throw RefusedException.Forbidden("only an operator of the whole federation names a cluster; leave out --cluster");
            }

            var audience = new Core.Health.Audience(tenant is null ? caller.Operator.Tenants : [control.GroupRegions.TenantOf(tenant)]);
            var (problem, plan) = await control.Planner.PlanAsync(audience, region, cluster, to, recent == true, cancel)
                .ConfigureAwait(false);
            return plan is null ? Problems.Result(Core.Homes.FederationError.Invalid, problem) : Results.Json(plan, MoveJson.Default.FailoverPlan);
        }).Produces<FailoverPlan>().For(Scope.Filtered);
        app.MapMethods("/v1/moves", Reads.Methods, (Caller caller, int? limit, int? offset, string? search, string? tenant, string? state, bool? evidence) =>
        {
            state = Parameters.OneOf(nameof(state), state, "fencing", "draining", "promoting", "cancelling", "altering", "done");
            var (items, page) = new ListQuery(limit, offset, search).Take(
                moves.List(tenant, withAccepted: evidence == true)
                    .Where(move => caller.Sees(move.Tenant) && move.State == (state ?? move.State)),
                static move => QualifiedName.Of(move.Tenant, move.Topic));
            return Results.Json(
                ListOf(items, evidence) with { Forks = evidence == true ? Array.FindAll(forks.List(tenant), fork => caller.Sees(fork.Tenant)) : null, Page = page }, MoveJson.Default.MoveList);
        }).Produces<MoveList>().For(Scope.Filtered);
        app.MapMethods("/v1/differences", Reads.Methods, async (
            Caller caller, string? tenant, string[]? mirror, string[]? topic, string? from, string? cluster, string? to, bool? failover, CancellationToken cancel) =>
        {
            var move = new MoveBody { Tenant = caller.Choose(tenant), Topics = topic, From = from, Cluster = cluster, To = to, Failover = failover == true };
            return Results.Json(new DifferenceList(await control.DifferencesAsync(move, mirror ?? [], cancel).ConfigureAwait(false)), MoveJson.Default.DifferenceList);
        }).Produces<DifferenceList>().For(Scope.Filtered);
        app.MapPost("/v1/moves", (Caller caller, MoveBody body, bool? evidence, bool? staying, CancellationToken cancel) =>
            MoveAsync(control, caller, Allowed(control, caller, body), evidence, staying, cancel))
            .ProducesChange<MoveList>().For(Scope.Filtered);
        app.MapDelete("/v1/moves/{topic}", (string topic, string? tenant, CancellationToken cancel) =>
            CancelAsync(control, tenant ?? TenantId.Development.Name, topic, cancel)).Produces<MoveList>().For(Scope.Tenant);
        app.MapDelete("/v1/moves/{topic}/losses/{region}", (
            Caller caller, string topic, string region, string? tenant, CancellationToken cancel) =>
            CloseLossAsync(control, caller, tenant ?? TenantId.Development.Name, topic, region, cancel))
            .Produces<MoveList>().For(Scope.Tenant);
        app.MapPost("/v1/forks/{fork}/reconcile", (
            Caller caller, string fork, string? tenant, bool? withTransactions, CancellationToken cancel) =>
            SettleAsync(control, caller, tenant, fork, discard: false, isChecked: withTransactions != true, cancel))
            .ProducesChange<ForkResource>().For(Scope.Filtered);
        app.MapDelete("/v1/forks/{fork}", (Caller caller, string fork, string? tenant, bool? noWayBack, CancellationToken cancel) =>
            SettleAsync(control, caller, tenant, fork, discard: true, isChecked: noWayBack != true, cancel))
            .ProducesChange<ForkResource>().For(Scope.Filtered);
    }

    /// <summary>The request with the caller's tenant. An operator of a tenant moves its homes between its regions, but does not decide that a region is lost.</summary>
    private static MoveBody Allowed(ControlNode control, Caller caller, MoveBody body)
    {
        var tenant = caller.Choose(body.Tenant);
        if (caller.SeesAll)
        {
            return body;
        }

        var rules = new SelfService(control, caller, tenant!);
        rules.CheckChange(topic: null, body.To);
        Array.ForEach(body.Topics ?? [], topic => rules.CheckChange(topic));
        return body.Failover || body.AcceptLoss ? throw RefusedException.Forbidden("a failover gives up a region; ask an operator of the whole federation")
            : body is { From: not null, Topics: null or [], Bundle: null }
                ? throw RefusedException.Forbidden("only an operator of the whole federation drains a region; `fed topic move` and `fed bundle move` move your own homes")
            : body is { To: null } or { Topics: null or [], Bundle: null } ? throw RefusedException.Invalid("name the topics or the bundle, and the new home with --to")
            : body with { Tenant = tenant };
    }

    /// <summary>202 while the decision is not carried out yet. Repeating the request waits again.</summary>
    /// <param name="isChecked">False if the operator has accepted the decision's risk.</param>
    private static async Task<IResult> SettleAsync(
        ControlNode control, Caller caller, string? tenant, string fork, bool discard, bool isChecked, CancellationToken cancel)
    {
        // `fed moves` prints the forks of all tenants, so their names work without the tenant.
        var forks = control.Forks;
        var found = forks.List(tenant).Where(known => known.Fork == fork && caller.Sees(known.Tenant)).ToList();
        var owners = found.Select(static known => known.Tenant).Distinct().ToList();
        if (owners.Count > 1)
        {
            return Problems.Result(StatusCodes.Status400BadRequest, $"the tenants {string.Join(", ", owners)} each have a fork {fork}; choose one with --tenant");
        }

        found.ForEach(known => new SelfService(control, caller, known.Tenant).CheckChange(known.Topic));
        foreach (var known in isChecked ? found : [])
        {
            if (discard)
            {
                await control.WayBack.CheckForkAsync(known.Tenant, known.Topic, fork, cancel).ConfigureAwait(false);
            }
            else
            {
                await control.ForkTransactions.CheckAsync(known.Tenant, known.Topic, fork, cancel).ConfigureAwait(false);
            }
        }

        var owner = caller.Choose(owners.FirstOrDefault() ?? tenant) ?? TenantId.Development.Name;
        var (error, message, result) = await forks.SettleAsync(owner, fork, discard, caller.Operator.Name, cancel).ConfigureAwait(false);
        return error != Core.Homes.FederationError.None ? Problems.Result(error, message)
            : Results.Json(
                result!, MoveJson.Default.ForkResource, statusCode: result!.State is "reconciling" or "discarding" ? StatusCodes.Status202Accepted : StatusCodes.Status200OK);
    }

    /// <summary>202 while at least one move is in progress; 409 when all were refused.</summary>
    private static async Task<IResult> MoveAsync(
        ControlNode control, Caller caller, MoveBody body, bool? evidence, bool? staying, CancellationToken cancel)
    {
        if (body.DryRun == true)
        {
            var planned = await control.Moves.PlanBackAsync(body, cancel).ConfigureAwait(false);
            return Results.Json(new MoveList(planned), MoveJson.Default.MoveList);
        }

        await LocalTopicMoves.MirrorAsync(control, body, cancel).ConfigureAwait(false);
        var finding = staying == true ? StayingTopics.FindAsync(control, body, cancel) : Task.FromResult(new StayingTopics([], []));
        var (error, message, results) = await control.Moves.MoveAsync(body, cancel).ConfigureAwait(false);
        var left = await finding.ConfigureAwait(false);
        if (error != Core.Homes.FederationError.None)
        {
            return Problems.Result(error, error == Core.Homes.FederationError.NotFound ? left.After(message) : message);
        }

        caller.NoteChanges(results.Where(static move => move.State != "refused").Select(static move => (move.Tenant, $"move {move.Topic} to {move.To}")));
        left = left.And(staying == true ? await control.Moves.LeftBehindAsync(results, cancel).ConfigureAwait(false) : []);

        // A bundle may have adopted a topic for this move.
        StayingTopic[] stay = [.. left.Topics.ExceptBy(results.Select(move => (move.Tenant, move.Topic)), one => (one.Tenant, one.Topic))];
        return Array.TrueForAll(results, r => r.State == "refused")
            ? Problems.Result(StatusCodes.Status409Conflict, left.After(string.Join("; ", results.Select(r => r.Reason).Distinct())))
            : Results.Json(
                ListOf(results, evidence) with { Staying = stay is [] ? null : stay, Unknown = left.Unknown is [] ? null : left.Unknown },
                MoveJson.Default.MoveList,
                statusCode: Array.TrueForAll(results, r => r.State is "done") ? StatusCodes.Status200OK : StatusCodes.Status202Accepted);
    }

    private static async Task<IResult> CancelAsync(ControlNode control, string tenant, string topic, CancellationToken cancel)
    {
        await control.Finder.CheckFederatedAsync(tenant, topic, "move", cancel).ConfigureAwait(false);
        var moves = control.Moves;
        var reply = await moves.CancelAsync(tenant, topic, cancel).ConfigureAwait(false);
        return reply.Error == Core.Homes.FederationError.None
            ? Results.Json(ListOf([.. moves.List(tenant).Where(m => m.Topic == topic)], evidence: null), MoveJson.Default.MoveList)
            : Problems.Result(reply.Error, reply.Message);
    }

    private static async Task<IResult> CloseLossAsync(
        ControlNode control, Caller caller, string tenant, string topic, string region, CancellationToken cancel)
    {
        var moves = control.Moves;
        if (!moves.HasLocalLoss(tenant, topic, region))
        {
            await control.Finder.CheckFederatedAsync(tenant, topic, "loss report", cancel).ConfigureAwait(false);
        }

        var reply = await moves.CloseLossAsync(tenant, topic, region, caller.Operator.Name, cancel).ConfigureAwait(false);
        return reply.Error == Core.Homes.FederationError.None
            ? Results.Json(new MoveList([.. moves.List(tenant).Where(m => m.Topic == topic)]), MoveJson.Default.MoveList)
            : Problems.Result(reply.Error, reply.Message);
    }

    /// <summary>The answer with the moves. Without `?evidence=true`, it has no evidence.</summary>
    private static MoveList ListOf(MoveResource[] moves, bool? evidence) => new(evidence == true ? moves : [.. moves.Select(static move => move with
    {
        AtRisk = move.AtRisk?.Select(static range => range with { Evidence = null }).ToArray(),
        Unknown = null,
    })]);
}
