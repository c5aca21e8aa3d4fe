using Federation.Control.Access;
using Federation.Control.Http;
using Federation.Core.Homes;
using Kernel.Ids;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Removal;

/// <summary>DELETE removes a mirror or a region, and GET on the same path with `/removal` shows the plan. POST adds a region again.</summary>
internal static class RemovalEndpoints
{
    private const string Plan = "/removal";
    private const string Mirror = "/v1/topics/{name}/mirrors/{region}";
    private const string Writer = "/v1/topics/{name}/writers/{region}";
    private const string TenantRegion = "/v1/tenants/{tenant}/regions/{region}";
    private const string Region = "/v1/regions/{region}";

    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        var (control, development) = (options.Control, TenantId.Development.Name);
        app.MapMethods(Mirror + Plan, Reads.Methods, (
            string name, string region, string? tenant, bool? noWayBack, CancellationToken cancel) =>
            RemoveMirrorAsync(new(tenant ?? development, name, region), isPlan: true, noWayBack, cancel))
            .Produces<RemovalResource>().For(Scope.Tenant);
        app.MapDelete(Mirror, (Caller caller, string name, string region, string? tenant, bool? noWayBack, CancellationToken cancel) =>
        {
            new SelfService(control, caller, tenant ?? development).CheckChange(name);
            return RemoveMirrorAsync(new(tenant ?? development, name, region), isPlan: false, noWayBack, cancel);
        }).ProducesChange<RemovalResource>().For(Scope.Tenant);
        app.MapMethods(Writer + Plan, Reads.Methods, (string name, string region, string? tenant, CancellationToken cancel) =>
            RemoveAsync(new FederationCommand.RemoveWriter(tenant ?? development, name, region), isPlan: true, cancel)).Produces<RemovalResource>().For(Scope.Tenant);
        app.MapDelete(Writer, (string name, string region, string? tenant, CancellationToken cancel) =>
            RemoveAsync(new FederationCommand.RemoveWriter(tenant ?? development, name, region), isPlan: false, cancel)).ProducesChange<RemovalResource>().For(Scope.Tenant);
        app.MapMethods(TenantRegion + Plan, Reads.Methods, (string tenant, string region, bool? acceptLoss, CancellationToken cancel) =>
            RemoveAsync(OfTenant(tenant, region, acceptLoss), isPlan: true, cancel)).Produces<RemovalResource>().For(Scope.Federation);
        app.MapDelete(TenantRegion, (string tenant, string region, bool? acceptLoss, CancellationToken cancel) =>
            RemoveAsync(OfTenant(tenant, region, acceptLoss), isPlan: false, cancel)).ProducesChange<RemovalResource>().AddEndpointFilter(control.Access).For(Scope.Federation);
        app.MapMethods(Region + Plan, Reads.Methods, (string region, bool? acceptLoss, CancellationToken cancel) =>
            RemoveAsync(new FederationCommand.RemoveRegion(region, null, acceptLoss == true), isPlan: true, cancel)).Produces<RemovalResource>().For(Scope.Federation);
        app.MapDelete(Region, (string region, bool? acceptLoss, CancellationToken cancel) =>
            RemoveAsync(new FederationCommand.RemoveRegion(region, null, acceptLoss == true), isPlan: false, cancel)).ProducesChange<RemovalResource>().For(Scope.Federation);

        app.MapPost(TenantRegion, async (string tenant, string region, CancellationToken cancel) =>
        {
            var outcome = await control.Tenants.ExecuteAsync(new FederationCommand.AddTenantRegion(tenant, region), cancel).ConfigureAwait(false);
            return outcome.Value is { } changed ? Results.Json(changed, TenantJson.Default.TenantResource) : Problems.Result(outcome.Error, outcome.Message);
        }).Produces<TenantResource>().For(Scope.Federation);
        app.MapPost(Region, async (string region, CancellationToken cancel) =>
            await control.Tenants.Ledger.ExecuteAsync(new FederationCommand.AllowRegion(region), cancel).ConfigureAwait(false) is { Error: not FederationError.None } refused
                ? Problems.Result(refused.Error, refused.Message)
                : Results.Json(new RegionList(await control.RegionsAsync(cancel).ConfigureAwait(false)), ControlJson.Default.RegionList)).Produces<RegionList>().For(Scope.Federation);

        FederationCommand.RemoveTenantRegion OfTenant(string tenant, string region, bool? acceptLoss) =>
            new(tenant, region, null, acceptLoss == true) { KeepsSchemaLog = options.HasSchemasEverywhere(tenant) };

        async Task<IResult> RemoveMirrorAsync(FederationCommand.RemoveMirror remove, bool isPlan, bool? noWayBack, CancellationToken cancel)
        {
            await control.Finder.CheckFederatedAsync(remove.Tenant, remove.Name, "mirror", cancel).ConfigureAwait(false);
            foreach (var topic in noWayBack == true ? [] : RemovalSteps.TopicsOf(control.Tenants.Ledger.Image, remove))
            {
                await control.WayBack.CheckMirrorAsync(topic, remove.Region, cancel).ConfigureAwait(false);
            }

            return await RemoveAsync(remove, isPlan, cancel).ConfigureAwait(false);
        }

        async Task<IResult> RemoveAsync(FederationCommand.OfRemoval command, bool isPlan, CancellationToken cancel)
        {
            if (command is FederationCommand.RemoveRegion && command.Region == options.Region.Name)
            {
                return Problems.Result(FederationError.Conflict, $"this request has reached {command.Region} itself, whose processes would stop: use the address of another region");
            }

            var (reply, removal) = await control.Removals.RunAsync(command, isPlan, cancel).ConfigureAwait(false);
            return removal is null ? Problems.Result(reply.Error, reply.Message) : Results.Json(
                removal, RemovalJson.Default.RemovalResource, statusCode: removal.Unfinished is null ? StatusCodes.Status200OK : StatusCodes.Status202Accepted);
        }
    }
}
