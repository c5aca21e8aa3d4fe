using Federation.Control.Access;
using Federation.Control.Http;
using Federation.Control.Ledger;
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
    public static void Map(WebApplication app, IControlLedger ledger, AccessChanges access)
    {
        app.MapMethods("/v1/tenants/{tenant}/acls", Reads.Methods, (string tenant, int? limit, int? offset, string? search) =>
        {
            if (ledger.Image.Tenants.Find(tenant) is not { State: not TenantState.Deleted } account)
            {
                return Problems.Result(StatusCodes.Status404NotFound, $"there is no tenant {tenant}");
            }

            var (items, page) = new ListQuery(limit, offset, search).Take(ListOf(account).Acls, static acl => $"{acl.Name} {acl.Principal}");
            return Results.Json(new AclList(items) { Page = page }, TenantJson.Default.AclList);
        }).Produces<AclList>().For(Scope.Tenant);

        // An ACL that allows takes access away too: a resource without ACLs is open to all principals.
        app.MapPost("/v1/tenants/{tenant}/acls", (string tenant, AclBody body, CancellationToken cancel) => ChangeAsync(ledger, tenant, body, isAdded: true, cancel))
            .Produces<AclList>()
            .AddEndpointFilter(access).For(Scope.Tenant, inAnyState: true);
        app.MapPost("/v1/tenants/{tenant}/acls/remove", (string tenant, AclBody body, CancellationToken cancel) => ChangeAsync(ledger, tenant, body, isAdded: false, cancel))
            .Produces<AclList>()
            .AddEndpointFilter(access).For(Scope.Tenant, inAnyState: true);
    }

    private static async Task<IResult> ChangeAsync(IControlLedger ledger, string tenant, AclBody body, bool isAdded, CancellationToken cancel)
    {
        if (Read(body, out var problem, isAdded) is not { } acls)
        {
            return Problems.Result(StatusCodes.Status400BadRequest, problem);
        }

        if (!isAdded && ledger.Image.Tenants.Find(tenant)?.Acls.All is { } present && acls.Find(acl => !present.Contains(acl)) is { } missing)
        {
            return Problems.Result(
                StatusCodes.Status404NotFound, $"tenant {tenant} has no such ACL for the operation {missing.Operation}; `fed acl list --tenant {tenant}` shows those that it has");
        }

        var reply = await ledger.ExecuteAsync(new FederationCommand.ChangeAcls(tenant, isAdded ? acls : [], isAdded ? [] : acls), cancel).ConfigureAwait(false);
        return reply.Error == FederationError.None
            ? Results.Json(ledger.Image.Tenants.Find(tenant) is { } account ? ListOf(account) : new AclList([]), TenantJson.Default.AclList)
            : Problems.Result(reply.Error, reply.Message);
    }

    /// <summary>Parses a body into one ACL for each of its operations. Returns null and the reason if a value is unknown.</summary>
    /// <param name="isAdded">False for ACLs that are to be removed. These may be ones that apply to nothing.</param>
    internal static List<Acl>? Read(AclBody body, out string? problem, bool isAdded = true)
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
            : isAdded && resource == AclResource.Topic && body.Name?.Contains(',', StringComparison.Ordinal) == true
                ? $"no topic can have the name '{body.Name}'; write one ACL for each topic"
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

    private static string Names<T>()
        where T : struct, Enum => string.Join(", ", Enum.GetNames<T>().Skip(2));

    /// <summary>The tenant's ACLs, sorted.</summary>
    internal static AclList ListOf(TenantAccount account) => ListOf(account.Acls.All);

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
