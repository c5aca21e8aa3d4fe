using Federation.Control.Access;
using Federation.Control.Groups;
using Federation.Control.Http;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Importing;

/// <summary>`POST /v1/imports`: makes a whole cluster one tenant. Any region answers for the clusters of all regions.</summary>
internal static class ImportEndpoint
{
    public static void Map(WebApplication app, ControlNode control) => app.MapPost("/v1/imports", async (Caller caller, ImportTenantBody body, HttpResponse response, CancellationToken cancel) =>
    {
        var tenant = caller.Choose(body.Name) ?? throw RefusedException.Invalid("a tenant needs a name");
        var import = await control.Imports.ImportAsync(tenant, body, cancel).ConfigureAwait(false);
        var status = import.State == "imported" ? StatusCodes.Status201Created : StatusCodes.Status200OK;

        // The next command may ask the cluster's region for the tenant's topics.
        if (!body.DryRun && await control.Access.UnconfirmedAsync(cancel).ConfigureAwait(false) is { } regions)
        {
            (response.Headers[UnconfirmedAccess.Header], status) = (regions, StatusCodes.Status202Accepted);
        }

        return Results.Json(import, ImportJson.Default.TenantImportResource, statusCode: status);
    }).ProducesChange<TenantImportResource>(isCreated: true).Produces<TenantImportResource>().For(Scope.Federation);
}
