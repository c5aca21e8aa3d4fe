using System.Text.Json.Serialization.Metadata;
using Federation.Control.Access;
using Federation.Control.Grants;
using Federation.Control.Http;
using Federation.Control.Tenants.Removal;
using Federation.Core.Homes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants;

/// <summary>`/v1/tenants`: tenants and their credentials.</summary>
internal static class TenantEndpoints
{
    public static void Map(WebApplication app, ControlNode control)
    {
        var tenants = control.Tenants;
        var passwords = new PreviousPasswords(control);
        app.MapMethods("/v1/tenants", Reads.Methods, (Caller caller, int? limit, int? offset, string? search) =>
        {
            var (items, page) = new ListQuery(limit, offset, search).Take(tenants.All().Where(tenant => caller.Sees(tenant.Name)), static tenant => tenant.Name);
            return Results.Json(new TenantList(items) { Page = page }, TenantJson.Default.TenantList);
        }).Produces<TenantList>().For(Scope.Filtered);
        app.MapMethods("/v1/tenants/{tenant}", Reads.Methods, async (string tenant, bool? uses, bool? direct, CancellationToken cancel) =>
            tenants.Find(tenant) is { } found
            ? Results.Json(
                found with
                {
                    Stored = await control.StoredAsync(tenant, cancel).ConfigureAwait(false),
                    Credentials = uses == true ? await passwords.WithClientsAsync(found, cancel).ConfigureAwait(false) : found.Credentials,
                    Uses = uses == true ? tenants.UsesOf(tenant) : null,
                    Direct = direct is true ? await control.ImportedClusters.DirectClientsAsync(tenant, cancel).ConfigureAwait(false)
                        : null,
                },
                TenantJson.Default.TenantResource)
            : NoTenant(tenant)).Produces<TenantResource>().For(Scope.Tenant);
        app.MapMethods("/v1/tenants/{tenant}/clients", Reads.Methods, async (string tenant, CancellationToken cancel) => tenants.Find(tenant) is not null
            ? Results.Json(await control.ClientsAsync(tenant, cancel).ConfigureAwait(false), TenantJson.Default.TenantClientList)
            : NoTenant(tenant)).Produces<TenantClientList>().For(Scope.Tenant);
        app.MapPost("/v1/tenants", async (Caller caller, CreateTenantBody body, CancellationToken cancel) => caller.Choose(body.Name) is not { } name
            ? Problems.Result(StatusCodes.Status400BadRequest, "a tenant needs a name")
            : await CreateAsync(control, new(name, body.Regions ?? [], body.Plan) { Clusters = body.Clusters ?? [] }, cancel).ConfigureAwait(false))
            .Produces<TenantResource>(StatusCodes.Status201Created).For(Scope.Federation);
        Map("suspend", static tenant => new FederationCommand.SuspendTenant(tenant)).AddEndpointFilter(control.Access);
        Map("resume", static tenant => new FederationCommand.ResumeTenant(tenant));
        Map("refuse-writes", static tenant => new FederationCommand.RefuseWrites(tenant)).AddEndpointFilter(control.Access);
        app.MapMethods("/v1/tenants/{tenant}/removal", Reads.Methods, (string tenant) => tenants.Find(tenant) is null ? NoTenant(tenant)
            : Results.Json(PlanRemoval(control, tenant), TenantJson.Default.TenantRemovalPlan))
            .Produces<TenantRemovalPlan>().For(Scope.Federation);
        app.MapDelete("/v1/tenants/{tenant}", async (Caller caller, string tenant, string? topics, CancellationToken cancel) =>
        {
            var grants = GrantResources.All(tenants.Ledger.Image).Where(grant => grant.Owner == tenant || grant.Reader == tenant).ToList();
            var outcome = await TenantRemoval.RunAsync(tenants.Ledger, tenant, topics == "delete", tenants.Clock, cancel).ConfigureAwait(false);
            GrantEndpoints.NoteEnded(caller, grants, tenants.Ledger.Image);
            if (outcome.Value is { } removed)
            {
                var released = (removed.ReleasedMirrorClusters ?? []).Prepend(removed.Released).OfType<string>();
                var left = await Task.WhenAll(released.Select(one => control.WayBack.UnmarkCommitsAsync(one, cancel)))
                    .ConfigureAwait(false);
                string[] warnings = [.. left.OfType<string>()];
                outcome = outcome with { Value = removed with { Warnings = warnings.Length > 0 ? warnings : null } };
            }

            return Answer(outcome, TenantJson.Default.TenantRemovalResource, outcome.Value?.Pending.Length > 0 ? StatusCodes.Status202Accepted : StatusCodes.Status200OK);
        }).ProducesChange<TenantRemovalResource>().For(Scope.Federation);

        app.MapMethods("/v1/tenants/{tenant}/credentials", Reads.Methods, (string tenant) =>
            tenants.Find(tenant) is { } found ? Results.Json(found.Credentials, TenantJson.Default.CredentialResourceArray) : NoTenant(tenant)).Produces<CredentialResource[]>().For(Scope.Tenant);
        app.MapPost("/v1/tenants/{tenant}/credentials", (
            string tenant, CreateCredentialBody body, bool? standby, string? region, CancellationToken cancel) =>
            CreateCredentialAsync(control, tenant, body, standby == true, region, cancel))
            .Produces<IssuedCredential>(StatusCodes.Status201Created).For(Scope.Tenant, inAnyState: true);
        app.MapPost("/v1/tenants/{tenant}/credentials/{name}/rotate", async (
            string tenant, string name, RotateCredentialBody body, bool? confirm, CancellationToken cancel) =>
            Answer(await passwords.RotateAsync(tenant, name, body.OverlapSeconds, confirm == true, cancel).ConfigureAwait(false)))
            .Produces<IssuedCredential>().AddEndpointFilter(control.Access).For(Scope.Tenant, inAnyState: true);
        app.MapDelete("/v1/tenants/{tenant}/credentials/{name}", async (string tenant, string name, CancellationToken cancel) =>
            Answer(await tenants.ExecuteAsync(new FederationCommand.RevokeCredential(tenant, name), cancel).ConfigureAwait(false)))
            .Produces<TenantResource>().AddEndpointFilter(control.Access).For(Scope.Tenant, inAnyState: true);

        app.MapMethods("/v1/export", Reads.Methods, async (string? tenant, CancellationToken cancel) =>
        {
            var (image, warnings) = await control.CurrentSettings.ReadAsync(
                topic => !topic.IsSchemaLog && topic.Tenant.Name == (tenant ?? topic.Tenant.Name), cancel).ConfigureAwait(false);
            var export = Wishes.TenantExport.Of(image, tenant);
            return tenant is null || export.Tenants.Length > 0 ? Results.Json(export with { Notes = [.. export.Notes, .. warnings] }, ApplyJson.Default.ExportResult) : NoTenant(tenant);
        }).Produces<ExportResult>().For(Scope.Tenant);

        PasswordImports.Map(app, control);
        AclEndpoints.Map(app, control);
        PolicyEndpoints.Map(app, control);

        RouteHandlerBuilder Map(string verb, Func<string, FederationCommand.OfTenant> command) =>
            app.MapPost($"/v1/tenants/{{tenant}}/{verb}", async (string tenant, CancellationToken cancel) => Answer(await tenants.ExecuteAsync(command(tenant), cancel).ConfigureAwait(false)))
                .Produces<TenantResource>().For(Scope.Federation);
    }

    private static async Task<IResult> CreateAsync(ControlNode control, FederationCommand.CreateTenant create, CancellationToken cancel)
    {
        if (await control.Membership.WhyNameTakenAsync(create.Tenant, create.Clusters, cancel).ConfigureAwait(false) is { } why)
        {
            return Problems.Result(FederationError.Conflict, why);
        }

        await control.Membership.PrepareChoiceAsync(create.Tenant, create.Clusters, cancel).ConfigureAwait(false);
        return Answer(await control.Tenants.ExecuteAsync(create, cancel).ConfigureAwait(false), StatusCodes.Status201Created);
    }

    /// <param name="region">Where the credential's clients run; null if the caller has not said that.</param>
    private static async Task<IResult> CreateCredentialAsync(
        ControlNode control, string tenant, CreateCredentialBody body, bool hasStandby, string? region, CancellationToken cancel)
    {
        if (body.Name is null)
        {
            return Problems.Result(StatusCodes.Status400BadRequest, "a credential needs a name");
        }

        // The ledger refuses a tenant that does not exist.
        var (standbys, principal) = (new Clients.FirstStandbys(control), body.Principal ?? body.Name);
        var rule = (control.Tenants.Ledger.Image.Tenants.Find(tenant), region) switch
        {
            (not null, not null) => await standbys.ChooseAsync(tenant, principal, region, cancel).ConfigureAwait(false),
            (not null, null) when hasStandby => await standbys.ChooseAsync(tenant, principal, cancel).ConfigureAwait(false),
            _ => null,
        };
        var made = await control.Tenants.CreateCredentialAsync(tenant, body.Name, body.Principal, cancel).ConfigureAwait(false);
        if (made.Value is { } credential)
        {
            credential = credential with { DefaultRegion = region ?? credential.DefaultRegion };
            made = made with { Value = await standbys.GiveAsync(credential, rule, cancel).ConfigureAwait(false) };
        }

        return Answer(made, StatusCodes.Status201Created);
    }

    private static TenantRemovalPlan PlanRemoval(ControlNode control, string tenant)
    {
        var image = control.Tenants.Ledger.Image;
        var readers = GrantResources.WarningsOfLoss(image, GrantResources.OwnedBy(image, tenant));
        return new([.. readers, .. control.WayBack.WarningsBeforeLeaving(tenant)]);
    }

    private static IResult NoTenant(string tenant) => Problems.Result(StatusCodes.Status404NotFound, $"there is no tenant {tenant}");

    private static IResult Answer(TenantOutcome<TenantResource> outcome, int status = StatusCodes.Status200OK) =>
        Answer(outcome, TenantJson.Default.TenantResource, status);

    private static IResult Answer(TenantOutcome<IssuedCredential> outcome, int status = StatusCodes.Status200OK) =>
        Answer(outcome, TenantJson.Default.IssuedCredential, status);

    private static IResult Answer<T>(TenantOutcome<T> outcome, JsonTypeInfo<T> type, int status)
        where T : class =>
        outcome.Value is { } value ? Results.Json(value, type, statusCode: status) : Problems.Result(outcome.Error, outcome.Message);
}
