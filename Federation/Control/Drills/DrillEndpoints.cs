using Federation.Control.Access;
using Federation.Control.Groups;
using Federation.Control.Http;
using Federation.Control.Moves;
using Federation.Core.Bundles;
using Federation.Core.Drills;
using Federation.Core.Homes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Drills;

/// <summary>The routes that begin and end drills, and return their reports. The leader of the control quorum carries drills out.</summary>
internal sealed class DrillEndpoints(ControlNode control)
{
    private const string Path = "/v1/tenants/{tenant}/drills";

    private FederationImage Image => control.Tenants.Ledger.Image;

    private long NowMs => control.Moves.Effects.Clock.Now.WallMs;

    public void Map(WebApplication app)
    {
        app.MapMethods("/v1/drills", Reads.Methods, (Caller caller, string? tenant, bool? last, int? limit, int? offset, string? search) =>
            List(caller, tenant, last == true, new(limit, offset, search))).Produces<DrillList>().For(Scope.Filtered);
        app.MapMethods(Path + "/{number}", Reads.Methods, (string tenant, string number) => Report(tenant, number))
            .Produces<DrillResource>().For(Scope.Tenant);
        app.MapPost(Path, (Caller caller, string tenant, DrillBody body, CancellationToken cancel) =>
            BeginAsync(caller, tenant, body, cancel))
            .Produces<DrillResource>(StatusCodes.Status201Created).Produces<DrillResource>().For(Scope.Tenant);
        app.MapPost(Path + "/end", (Caller caller, string tenant, bool? stay, CancellationToken cancel) =>
            EndAsync(caller, tenant, stay == true, cancel)).Produces<DrillResource>().For(Scope.Tenant);
    }

    private IResult List(Caller caller, string? tenant, bool onlyLast, ListQuery query)
    {
        var drills = Image.Tenants.Tenants.Where(one => caller.Lists(one.Key, tenant))
            .SelectMany(one => one.Value.Drills.TakeLast(onlyLast ? 1 : int.MaxValue).Select(drill => (Tenant: one.Key, Drill: drill)))
            .OrderByDescending(static one => (one.Drill.IsRunning, one.Drill.StartedMs));
        var (items, page) = query.Take(drills, static one => one.Tenant);
        var list = new DrillList([.. items.Select(one => DrillResources.SummaryOf(one.Tenant, one.Drill, NowMs))], page);
        return Results.Json(list, DrillJson.Default.DrillList);
    }

    /// <param name="number">A drill's number, or `last`.</param>
    private IResult Report(string tenant, string number, int status = StatusCodes.Status200OK)
    {
        var drill = Image.Tenants.Find(tenant)?.Drills.LastOrDefault(one => number == "last" || number == $"{one.Number}")
            ?? throw RefusedException.NotFound($"tenant {tenant} has no such drill; `fed drill list` shows those that are kept");
        return Results.Json(DrillResources.ReportOf(tenant, drill, NowMs), DrillJson.Default.DrillResource, statusCode: status);
    }

    private async Task<IResult> BeginAsync(Caller caller, string tenant, DrillBody body, CancellationToken cancel)
    {
        new SelfService(control, caller, tenant).CheckChange(topic: null, body.Lose, body.To);
        var lost = body.Lose ?? throw RefusedException.Invalid("a drill needs `lose`: the region that the tenant leaves");

        // A topic that a client has just created would count as one without a mirror. Its bundle is about to adopt it in any case.
        var bundles = body.DryRun ? [] : Image.BundlesOf(tenant);
        await Task.WhenAll(bundles.Select(bundle => control.BundleTopics.AdoptAsync(bundle, cancel))).ConfigureAwait(false);
        DrillPlan plan = null!;
        await RegionDriver.RunAsync(
            machine => (plan = new(machine, tenant, lost, body.To)
            {
                DurationMs = body.DurationMs ?? DrillRules.DefaultDurationMs,
                StartedBy = caller.Operator.Name,
                MovesSchemaLog = caller.SeesAll,
            }).Read(),
            control.Moves.Effects, control.Moves.Effects.Clock, cancel).ConfigureAwait(false);
        if (plan.Refusal is { } refusal)
        {
            throw RefusedException.Of(refusal);
        }

        if (body.DryRun)
        {
            var planned = DrillResources.ReportOf(tenant, plan.Drill, NowMs) with { State = "planned", Started = null };
            return Results.Json(planned, DrillJson.Default.DrillResource);
        }

        await ExecuteAsync(new FederationCommand.BeginDrill(tenant, plan.Drill), cancel).ConfigureAwait(false);
        return Report(tenant, $"{plan.Drill.Number}", StatusCodes.Status201Created);
    }

    private async Task<IResult> EndAsync(Caller caller, string tenant, bool stays, CancellationToken cancel)
    {
        var drill = Drill.RunningOf(Image, tenant) ?? throw RefusedException.NotFound($"no drill of tenant {tenant} runs");
        if (stays && !caller.SeesAll)
        {
            throw RefusedException.Forbidden("--stay drains a region for the tenant; ask an operator of the whole federation");
        }

        DrillStop stop = new($"{caller.Operator.Name} has ended it early", IsFailure: stays, stays);
        await ExecuteAsync(new FederationCommand.StopDrill(tenant, drill.Number, stop), cancel).ConfigureAwait(false);
        return Report(tenant, $"{drill.Number}");
    }

    private async Task ExecuteAsync(FederationCommand command, CancellationToken cancel)
    {
        if (await control.Tenants.Ledger.ExecuteAsync(command, cancel).ConfigureAwait(false) is { Error: not FederationError.None } reply)
        {
            throw RefusedException.Of(reply);
        }
    }
}
