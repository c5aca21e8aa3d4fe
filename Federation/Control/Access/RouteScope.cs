using Microsoft.AspNetCore.Builder;

namespace Federation.Control.Access;

/// <summary>Who may use a route of the control API. Operators of the whole federation may use all. A route that declares no scope is only for them.</summary>
internal enum Scope
{
    /// <summary>Needs no token. The answer names no tenant.</summary>
    Everyone,

    /// <summary>Needs no token, but shows tenants only if <see cref="Caller.SeesAll"/>.</summary>
    Monitoring,

    /// <summary>Is about regions or clusters, or sets a tenant's limits. Operators of tenants are refused.</summary>
    Federation,

    /// <summary>
    /// Is about the one tenant in the path or in the parameter `tenant`. Operators of tenants are refused unless it is theirs. If they manage only one and name none, it is filled in.
    /// </summary>
    Tenant,

    /// <summary>Like <see cref="Tenant"/>, and the answer has contents of records. The audit log also has reads by operators of the federation.</summary>
    Records,

    /// <summary>All operators may use it. The route itself asks <see cref="Caller"/> about every tenant in the body or the answer. The parameter `tenant` is checked before.</summary>
    Filtered,
}

/// <summary>The metadata with which a route declares its scope.</summary>
/// <param name="OnlyReads">It changes nothing although its method is POST, so the viewers of a tenant may use it.</param>
/// <param name="InAnyState">A tenant's operators may use it while the tenant is suspended or read-only, unlike other changes.</param>
internal sealed record RouteScope(Scope Scope, bool OnlyReads = false, bool InAnyState = false);

/// <summary>Declares the scopes of routes.</summary>
internal static class RouteScopes
{
    /// <inheritdoc cref="RouteScope"/>
    public static T For<T>(this T route, Scope scope, bool onlyReads = false, bool inAnyState = false)
        where T : IEndpointConventionBuilder
    {
        route.Add(Audit.AuditedCommand.Capture);
        return route.WithMetadata(new RouteScope(scope, onlyReads, inAnyState));
    }
}
