using Federation.Control.Audit;
using Federation.Control.Groups;
using Federation.Control.Http;
using Federation.Core.Tenancy.Authentication;
using Kernel.Ids;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Federation.Control.Access;

/// <summary>
/// Finds the operator of each request, refuses what is outside the route's <see cref="Scope"/> or the operator's role, and has changes written to the audit log. It must run
/// after the router, and inside <see cref="Problems.CatchAsync"/>.
/// </summary>
internal sealed class OperatorCheck(RegionHttpOptions options)
{
    private const string Bearer = "Bearer ";
    private const string TenantParameter = "tenant";

    /// <summary>Everybody, in a region without operators.</summary>
    private static readonly Operator Anonymous = new("anonymous", OperatorRole.Admin);

    private static readonly Operator Stranger = new("anonymous", OperatorRole.Viewer) { Tenants = [] };

    private readonly RequestAudit _audit = new(options);

    public async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        var route = ScopeOf(context);
        if (route.Scope is Scope.Everyone or Scope.Monitoring)
        {
            context.Features.Set(new Caller(route.Scope == Scope.Monitoring ? MonitorOf(context) : Stranger, isSignedIn: false));
            await next(context).ConfigureAwait(false);
            return;
        }

        if ((options.Operators is null ? Anonymous : Find(context)) is not { } found)
        {
            await AskForTokenAsync(context).ConfigureAwait(false);
            return;
        }

        var host = context.Request.Headers["X-Forwarded-For"].ToString();
        var caller = new Caller(found, isSignedIn: options.Operators is not null) { Host = host };
        var isRead = Reads.Methods.Contains(context.Request.Method);
        if (!isRead && found.Role == OperatorRole.Admin && route is { OnlyReads: false, InAnyState: false })
        {
            caller.CheckChosen = tenant => new SelfService(options.Control, caller, tenant).CheckChange(TopicOf(context.Request));
        }

        context.Features.Set(caller);
        try
        {
            Admit(context, caller, route, isRead);
        }
        catch (RefusedException e) when (!isRead)
        {
            _audit.NoteRefused(context, caller, e.Refusal.Status);
            throw;
        }

        var isAudited = !isRead || (route.Scope == Scope.Records && caller.NeedsReason);
        await (isAudited ? _audit.RunAsync(context, caller, next) : next(context)).ConfigureAwait(false);
    }

    /// <summary>The topic in the path of a request; null if there is none.</summary>
    private static string? TopicOf(HttpRequest request) =>
        request.RouteValues.GetValueOrDefault(request.Path.StartsWithSegments("/v1/topics") ? "name" : "topic") as string;

    /// <summary>Without a route, the router answers 404 or 405. Only outside the API does that need no token, however the path is written.</summary>
    private static RouteScope ScopeOf(HttpContext context) => context.GetEndpoint() is RouteEndpoint route
        ? route.Metadata.GetMetadata<RouteScope>() ?? new(Scope.Federation)
        : new(context.Request.Path.StartsWithSegments("/v1", StringComparison.OrdinalIgnoreCase) ? Scope.Filtered : Scope.Everyone);

    /// <summary>Throws <see cref="RefusedException"/> unless the caller may use the route.</summary>
    private static void Admit(HttpContext context, Caller caller, RouteScope route, bool isRead)
    {
        var (request, who) = (context.Request, caller.Operator);
        var inPath = request.RouteValues.GetValueOrDefault(TenantParameter) as string;
        var named = inPath ?? (request.Query.TryGetValue(TenantParameter, out var values) ? values.ToString() : null);
        if (route.Scope == Scope.Federation)
        {
            caller.Note(caller.SeesAll ? inPath : throw RefusedException.Forbidden($"{who.Name} manages only {string.Join(", ", who.Tenants!)}; ask an operator of the whole federation"));
        }
        else if (route.Scope == Scope.Filtered)
        {
            // The route may take its tenant from the body instead. The audit log must not show this request to the tenant in the parameter then.
            caller.Check(named);
        }
        else if (named is not null)
        {
            caller.Choose(named);
        }
        else
        {
            if (caller.Choose(tenant: null) is { } only)
            {
                request.QueryString = request.QueryString.Add(TenantParameter, only);
            }
            else
            {
                caller.Note(TenantId.Development.Name);
            }
        }

        if (!isRead && who.Role != OperatorRole.Admin && (!route.OnlyReads || caller.SeesAll))
        {
            throw RefusedException.Forbidden($"{who.Name} is a viewer; {(route.OnlyReads ? "a tenant's records require" : "changes require")} the role admin");
        }
    }

    private static Task AskForTokenAsync(HttpContext context)
    {
        var header = context.Request.Headers.Authorization.ToString();
        context.Response.Headers.WWWAuthenticate = "Bearer";
        return Problems.WriteAsync(context, StatusCodes.Status401Unauthorized, header.Length == 0
            ? "the control API requires an operator's token: set FED_TOKEN, or FED_TOKEN_FILE to a file that has it. "
                + "An operator's certificate works only at the region's address with TLS, `http.listeners.https`, if `client-authority` is set there"
            : header.StartsWith(CertificatePass.Scheme, StringComparison.Ordinal) ? "no operator has this certificate"
            : "no operator has this token");
    }

    private Operator? Find(HttpContext context)
    {
        var header = context.Request.Headers.Authorization.ToString();
        return header.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase) ? options.Operators?.Find(header[Bearer.Length..].Trim())
            : CertificatePass.Read(options.Secret.Span, header) is { } fingerprint ? options.Operators?.FindCertificate(fingerprint) : null;
    }

    /// <summary>
    /// Operators of tenants use the region's HTTP address, and could leave their tokens out. So if there are any, health and metrics show tenants there only with a token.
    /// The HTTP front end always sets X-Forwarded-For.
    /// </summary>
    private Operator MonitorOf(HttpContext context) =>
        Find(context) ?? (context.Request.Headers.ContainsKey("X-Forwarded-For") && options.Operators is { HasTenantOperators: true } ? Stranger : Anonymous);
}
