using Federation.Control.Access;
using Federation.Control.Http;
using Federation.Core.SignOn;

namespace Federation.Control.SignOn;

/// <summary>
/// A person or a pipeline with the roles of its rules. An <see cref="Operator"/> has only one role, so each request is served with one of
/// them. Whichever is chosen, a route cannot grant more than a rule does. Immutable.
/// </summary>
/// <param name="ExpiresMs">When the sign-in or the pipeline's token expires, in milliseconds since the Unix epoch.</param>
/// <param name="SignIn">The id of the sign-in; null for a pipeline.</param>
internal sealed record SignedOnOperator(ProvenIdentity Identity, GrantedRoles Roles, long ExpiresMs, string? SignIn)
{
    /// <summary>Whether the roles are more than one <see cref="Operator"/> can have.</summary>
    public bool HasSeveralRoles => Roles.SeesAll
        ? !Roles.ChangesAll && Roles.Tenants.Length > 0
        : Roles.AdminOf.Length > 0 && Roles.AdminOf.Length < Roles.Tenants.Length;

    /// <param name="tenant">The tenant in the path or the query; null if they name none.</param>
    public Operator For(RouteScope route, bool isRead, string? tenant)
    {
        var seen = Roles.SeesAll ? null : Roles.Tenants;
        if (!HasSeveralRoles)
        {
            return As(Roles.ChangesAll || Roles.AdminOf.Length > 0, seen);
        }

        // A viewer of the federation gets no records, but a tenant's own operators do.
        var isAboutRecords = route.OnlyReads || route.Scope == Scope.Records;
        var isAdmin = tenant is null ? !isRead && Roles.AdminOf.Length > 0 : Roles.AdminOf.Contains(tenant);
        if (isAdmin && route.Scope != Scope.Federation && (!isRead || isAboutRecords))
        {
            return As(isAdmin: true, Roles.AdminOf);
        }

        return As(isAdmin: false, isAboutRecords && tenant is not null && Roles.Tenants.Contains(tenant) ? Roles.Tenants : seen);
    }

    private Operator As(bool isAdmin, string[]? tenants) =>
        new(Identity.OperatorName, isAdmin ? OperatorRole.Admin : OperatorRole.Viewer) { Tenants = tenants };
}
