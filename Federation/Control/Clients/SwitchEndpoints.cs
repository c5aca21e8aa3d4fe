using Federation.Control.Access;
using Federation.Control.Groups;
using Federation.Control.Http;
using Federation.Control.Moves;
using Federation.Core.Clients;
using Federation.Core.Homes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Clients;

/// <summary>`/v1/clients/rules`: which regions serve the clients of tenants.</summary>
internal static class SwitchEndpoints
{
    private const string Path = "/v1/clients/rules";

    public static void Map(WebApplication app, ControlNode control)
    {
        app.MapMethods(Path, Reads.Methods, (Caller caller, string? tenant) =>
        {
            var only = tenant is null ? null : control.GroupRegions.TenantOf(tenant);
            var routed = control.Tenants.Ledger.Image.Tenants.Tenants
                .Where(one => one.Value.Clients is not null && caller.Lists(one.Key, only)).ToList();
            var list = new ClientRuleList(
                [.. routed.SelectMany(static one => RulesOf(one.Key, one.Value.Clients!.Routes))],
                [.. routed.Select(static one => NoteOf(one.Key, one.Value.Clients!)).OfType<string>()]);
            return Results.Json(list, SwitchJson.Default.ClientRuleList);
        }).Produces<ClientRuleList>().For(Scope.Filtered);
        app.MapPost(Path, (Caller caller, ClientRuleBody body, bool? leaveHarmed, bool? keepGroups, CancellationToken cancel) =>
        {
            body = body with { Tenant = caller.Choose(body.Tenant) };
            var request = new SwitchRequest(body)
            {
                LeavesHarmed = leaveHarmed == true, KeepsGroups = keepGroups == true && control.Tenants.Ledger.HasSafeDefaults,
            };
            return ChangeAsync(control, caller, body, request, cancel);
        }).ProducesChange<SwitchList>().For(Scope.Filtered);
    }

    /// <summary>202 unless all changes are done. A dry run also describes a switch that would be refused with 409.</summary>
    private static async Task<IResult> ChangeAsync(
        ControlNode control, Caller caller, ClientRuleBody body, SwitchRequest request, CancellationToken cancel)
    {
        if (body.Tenant is { } tenant)
        {
            new SelfService(control, caller, control.GroupRegions.TenantOf(tenant)).CheckChange(topic: null, body.To);
        }

        if (body.SkipUnreachable && !caller.SeesAll)
        {
            throw RefusedException.Forbidden("--skip-unreachable gives up a region; ask an operator of the whole federation");
        }

        var effects = control.Moves.Effects;
        request.Check(effects.Ledger.Image);
        await RegionDriver.RunAsync(request.Run, effects, effects.Clock, cancel).ConfigureAwait(false);
        if (body.Tenant is not null && request.Results is [{ Refusal: { } refusal }]
            && !(body.DryRun && refusal.Error == FederationError.Conflict))
        {
            throw RefusedException.Of(refusal);
        }

        SwitchResource[] results = [.. request.Results.Select(static one => one.Result)];
        if (body.Tenant is null)
        {
            var what = body.Action == "back" ? $"send clients back to {body.From}" : $"send the clients of {body.From} away";
            caller.NoteChanges(results.Where(static one => one.State is "done" or "running").Select(one => (one.Tenant, what)));
        }

        var isComplete = body.DryRun || Array.TrueForAll(results, static one => one.State is "done" or "stays");
        return Results.Json(
            new SwitchList(results), SwitchJson.Default.SwitchList,
            statusCode: isComplete ? StatusCodes.Status200OK : StatusCodes.Status202Accepted);
    }

    private static IEnumerable<ClientRuleResource> RulesOf(string tenant, ClientRoutes routes) =>
    [
        .. routes.FollowsHomes ? [new(tenant, "follow", null, null, null, [])] : Array.Empty<ClientRuleResource>(),
        .. routes.Standbys.Select(rule =>
            new ClientRuleResource(tenant, rule.IsRetired ? "retired" : "standby", rule.Principal, rule.Region, rule.Standby, [])),
        .. routes.Switches.Select(rule =>
            new ClientRuleResource(tenant, rule.IsReturn ? "return" : "switch", rule.Principal, rule.From, rule.To, [.. rule.Except])),
    ];

    private static string? NoteOf(string tenant, ClientRouting routing) => routing switch
    {
        { Change: not null } => $"{tenant}: a switch waits for its groups to leave, and for their offsets",
        { Failure: { } failure } => $"{tenant}: the last switch was given up: {failure}",
        _ => null,
    };
}
