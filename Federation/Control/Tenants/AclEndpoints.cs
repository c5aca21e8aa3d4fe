using Federation.Control.Access;
using Federation.Control.Http;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Kernel;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants;

/// <summary>`/v1/tenants/{tenant}/acls`: ACLs for operators. Kafka's own tools manage the same ACLs.</summary>
internal static class AclEndpoints
{
    private const string Remedy = "To go on, confirm with --yes (API: ?confirm=true). To keep them working, "
        + "add all ACLs at once: write the tenant's file with `fed export`, list them under `acls`, and run `fed apply`";

    public static void Map(WebApplication app, ControlNode control)
    {
        var ledger = control.Tenants.Ledger;
        app.MapMethods("/v1/tenants/{tenant}/acls", Reads.Methods, (string tenant, int? limit, int? offset, string? search) =>
        {
            if (ledger.Image.Tenants.Find(tenant) is not { State: not TenantState.Deleted } account)
            {
                return Problems.Result(StatusCodes.Status404NotFound, $"there is no tenant {tenant}");
            }

            var all = ListOf(account);
            var (items, page) = new ListQuery(limit, offset, search).Take(all.Acls, static acl => $"{acl.Name} {acl.Principal}");
            var warnings = MistakesOf(ledger.Image, account) is { Length: > 0 } found ? found : null;
            return Results.Json(all with { Acls = items, Page = page, Warnings = warnings }, TenantJson.Default.AclList);
        }).Produces<AclList>().For(Scope.Tenant);

        // An ACL that allows takes access away too, if it closes resources that were open.
        Guard(app.MapPost("/v1/tenants/{tenant}/acls", (string tenant, AclBody body, bool? confirm, CancellationToken cancel) =>
            ChangeAsync(control, tenant, body, isAdded: true, confirm == true, cancel)));
        Guard(app.MapPost("/v1/tenants/{tenant}/acls/remove", (string tenant, AclBody body, CancellationToken cancel) =>
            ChangeAsync(control, tenant, body, isAdded: false, isConfirmed: false, cancel)));
        Guard(app.MapPost(
            "/v1/tenants/{tenant}/acls/default", async (string tenant, AclDefaultBody body, bool? confirm, CancellationToken cancel) =>
            AclChanges.ReadDefault(body.Default, out var problem) is { } wanted
                ? await ExecuteAsync(control, new(tenant, [], []) { Default = wanted }, confirm == true, cancel).ConfigureAwait(false)
                : Problems.Result(StatusCodes.Status400BadRequest, problem)));

        void Guard(RouteHandlerBuilder route) =>
            route.Produces<AclList>().AddEndpointFilter(control.Access).For(Scope.Tenant, inAnyState: true);
    }

    private static async Task<IResult> ChangeAsync(
        ControlNode control, string tenant, AclBody body, bool isAdded, bool isConfirmed, CancellationToken cancel)
    {
        if (Read(body, out var problem) is not { } acls)
        {
            return Problems.Result(StatusCodes.Status400BadRequest, problem);
        }

        var image = control.Tenants.Ledger.Image;
        if (isAdded && acls.Select(new AclMistakes(image, tenant).In).FirstOrDefault(static why => why is not null) is { } mistake)
        {
            return Problems.Result(StatusCodes.Status400BadRequest, mistake);
        }

        var account = image.Tenants.Find(tenant);
        if (!isAdded && account?.Acls.All is { } present && acls.Find(acl => !present.Contains(acl)) is { } missing)
        {
            return Problems.Result(
                StatusCodes.Status404NotFound, $"tenant {tenant} has no such ACL for the operation {missing.Operation}; `fed acl list --tenant {tenant}` shows those that it has");
        }

        var change = new FederationCommand.ChangeAcls(tenant, isAdded ? acls : [], isAdded ? [] : acls);
        return await ExecuteAsync(control, change, isConfirmed, cancel).ConfigureAwait(false);
    }

    private static async Task<IResult> ExecuteAsync(
        ControlNode control, FederationCommand.ChangeAcls change, bool isConfirmed, CancellationToken cancel)
    {
        var changes = new AclChanges(control);
        if (!isConfirmed && await changes.LockoutAsync(change, cancel).ConfigureAwait(false) is { } lockout)
        {
            return Problems.Result(StatusCodes.Status409Conflict, $"nothing was changed: {lockout}. {Remedy}");
        }

        var reply = await changes.ExecuteAsync(change, cancel).ConfigureAwait(false);
        var account = control.Tenants.Ledger.Image.Tenants.Find(change.Tenant);
        return reply.Error == FederationError.None
            ? Results.Json(account is null ? new AclList([]) : ListOf(account), TenantJson.Default.AclList)
            : Problems.Result(reply.Error, reply.Message);
    }

    /// <summary>Parses a body into one ACL for each of its operations. Returns null and the reason if a value is unknown.</summary>
    internal static List<Acl>? Read(AclBody body, out string? problem)
    {
        var resource = Choice.Find<AclResource>(body.ResourceType);
        var operations = Choice.Split(body.Operation) is { Length: > 0 } words ? words : [""];
        var pattern = Choice.Find<AclPattern>(body.PatternType ?? nameof(AclPattern.Literal));
        var permission = Choice.Find<AclPermission>(body.Permission ?? nameof(AclPermission.Allow));
        problem = resource is null ? $"'{body.ResourceType}' is not a resource type: {Names<AclResource>()}"
            : Array.Find(operations, static word => Choice.Find<AclOperation>(word) is null or <= AclOperation.Any) is { } unknown
                ? $"'{unknown}' is not an operation: {Names<AclOperation>()}"
            : pattern is null ? $"'{body.PatternType}' is not a pattern type: Literal, Prefixed"
            : permission is null ? $"'{body.Permission}' is not a permission: {Names<AclPermission>()}"
            : string.IsNullOrEmpty(body.Principal) ? "an ACL needs a principal"
            : null;
        if (problem is not null)
        {
            return null;
        }

        var principal = body.Principal!.StartsWith(Acl.UserPrefix, StringComparison.Ordinal) ? body.Principal : Acl.UserPrefix + body.Principal;
        var name = body.Name ?? (resource == AclResource.Cluster ? Acl.ClusterName : "");
        var acls = operations.Select(static word => Choice.Find<AclOperation>(word)!.Value).Distinct()
            .Select(operation => new Acl(resource!.Value, name, pattern!.Value, principal, body.Host ?? Acl.Wildcard, operation, permission!.Value)).ToList();
        problem = acls[0].WhyInvalid();
        return problem is null ? acls : null;
    }

    /// <summary>What is wrong with the stored ACLs of a tenant. Imports and earlier releases have not checked them.</summary>
    internal static string[] MistakesOf(FederationImage image, TenantAccount account)
    {
        var mistakes = new AclMistakes(image, account.Id.Name);
        return [.. account.Acls.All.Select(acl => mistakes.In(acl) is { } why ? $"check the ACL '{acl.Describe()}': {why}" : null)
            .OfType<string>().Order(StringComparer.Ordinal)];
    }

    private static string Names<T>()
        where T : struct, Enum => string.Join(", ", Enum.GetNames<T>().Skip(2));

    /// <summary>The tenant's ACLs, sorted, and what applies to other resources.</summary>
    internal static AclList ListOf(TenantAccount account) => ListOf(account.Acls.All) with
    {
        Default = AclChanges.Text(account.Acls.Default),
        Closed = account.Acls.Default == AclDefault.Allow && ListOf(account.Acls.Closed).Acls is { Length: > 0 } closed
            ? Array.ConvertAll(closed, static acl => $"{acl.ResourceType} {acl.Name}{(acl.PatternType == "Prefixed" ? "*" : "")}")
            : null,
    };

    /// <summary>Some ACLs, sorted.</summary>
    internal static AclList ListOf(IEnumerable<Acl> acls) => new([.. acls
        .OrderBy(static acl => acl.Resource).ThenBy(static acl => acl.Name, StringComparer.Ordinal).ThenBy(static acl => acl.Principal, StringComparer.Ordinal)
        .ThenBy(static acl => acl.Operation)
        .Select(static acl => new AclBody
        {
            ResourceType = $"{acl.Resource}",
            Name = acl.Name,
            PatternType = $"{acl.Pattern}",
            Principal = acl.Principal,
            Host = acl.Host,
            Operation = $"{acl.Operation}",
            Permission = $"{acl.Permission}",
        })]);
}
