using Federation.Control.Audit;
using Federation.Control.Groups;
using Federation.Control.Http;
using Federation.Control.SignOn;
using Federation.Core.Tenancy.Authentication;
using Kernel.Ids;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Protocol.Contracts.Control;

namespace Federation.Control.Access;

/// <summary>
/// Finds the operator of each request, refuses what is outside the route's <see cref="Scope"/> or the operator's role, and has changes written to the audit log. It must run
/// after the router, and inside <see cref="Problems.CatchAsync"/>.
/// </summary>
internal sealed class OperatorCheck(RegionHttpOptions options, SingleSignOn signOn)
{
    private const string Bearer = "Bearer ";
    private const string TenantParameter = "tenant";

    /// <summary>Everybody, in a region without operators.</summary>
    private static readonly Operator Anonymous = new("anonymous", OperatorRole.Admin);

    private static readonly Operator Stranger = new("anonymous", OperatorRole.Viewer) { Tenants = [] };

    private readonly RequestAudit _audit = new(options);

    /// <summary>The bearer token of a request; null if it has none.</summary>
    public static string? BearerOf(HttpRequest request) =>
        request.Headers.Authorization.ToString() is var header && header.StartsWith(Bearer, StringComparison.OrdinalIgnoreCase)
            ? header[Bearer.Length..].Trim()
            : null;

    public async Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        var route = ScopeOf(context);
        if (route.Scope is Scope.Everyone or Scope.Monitoring)
        {
            var who = route.Scope == Scope.Monitoring ? (await FindAsync(context, route, isRead: true).ConfigureAwait(false)).Found : null;
            context.Features.Set(new Caller(who ?? Stranger, isSignedIn: false));
            await next(context).ConfigureAwait(false);
            return;
        }

        var isRead = Reads.Methods.Contains(context.Request.Method);
        var (found, signedOn, refusal) = await FindAsync(context, route, isRead).ConfigureAwait(false);
        if (found is null)
        {
            context.Response.Headers.WWWAuthenticate = "Bearer";
            throw refusal ?? RefusedException.Unauthorized(WhyUnknown(context.Request.Headers.Authorization.ToString()));
        }

        var host = context.Request.Headers["X-Forwarded-For"].ToString();
        var caller = new Caller(found, isSignedIn: options.Operators is not null) { Host = host, SignedOn = signedOn };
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
        var named = TenantOf(request);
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
            var of = caller.SignedOn is { HasSeveralRoles: true } && named is not null ? $" of {named}" : "";
            var what = route.OnlyReads ? "a tenant's records" : "changes";
            throw RefusedException.Forbidden($"{who.Name} is a viewer{of}; {what} require the role admin");
        }
    }

    /// <summary>The tenant in the path or the query; null if they name none.</summary>
    private static string? TenantOf(HttpRequest request) => request.RouteValues.GetValueOrDefault(TenantParameter) as string
        ?? (request.Query.TryGetValue(TenantParameter, out var values) ? values.ToString() : null);

    private string WhyUnknown(string header)
    {
        if (header.Length > 0)
        {
            var isCertificate = header.StartsWith(CertificatePass.Scheme, StringComparison.Ordinal);
            return isCertificate ? "no operator has this certificate" : "no operator has this token";
        }

        var login = options.SignOn.Providers.Any(static provider => provider.Client is not null) ? "run `fed login`, or " : "";
        return $"the control API requires an operator's token: {login}set FED_TOKEN, or FED_TOKEN_FILE to a file that has it. "
            + "An operator's certificate works only at the region's address with TLS, `http.listeners.https`, "
            + "if `client-authority` is set there";
    }

    private (Operator? Found, SignedOnOperator? SignedOn, RefusedException? Refusal) OfFile(Operator? listed)
    {
        var tenants = options.Control.Tenants.Ledger.Image.Tenants;
        var found = listed?.Among(tenants);
        if (found is not { Tenants.Count: 0 })
        {
            return (found, null, null);
        }

        var named = NumberedTenant.Parse(listed!.Tenants![0])!.Value;
        var latest = tenants.Latest(named.Name);
        return (null, null, RefusedException.Unauthorized(
            $"{listed.Name} is an operator of {named}, but the name {named.Name} belongs to another tenant now. "
            + $"Its operators are added with `fed operator --tenant {latest}`"));
    }

    /// <summary>The file comes first, so its operators never wait for an identity provider.</summary>
    private async Task<(Operator? Found, SignedOnOperator? SignedOn, RefusedException? Refusal)> FindAsync(
        HttpContext context, RouteScope route, bool isRead)
    {
        if (options.Operators is not { } file)
        {
            return (Anonymous, null, null);
        }

        if (BearerOf(context.Request) is not { } token)
        {
            var fingerprint = CertificatePass.Read(options.Secret.Span, context.Request.Headers.Authorization.ToString());
            return OfFile(fingerprint is null ? null : file.FindCertificate(fingerprint));
        }

        if (options.Control.Tenants.Ledger.Image.EndedSessions.ContainsKey(context.Request.Headers[ConsoleSession.Header].ToString()))
        {
            return (null, null, RefusedException.Unauthorized("this session was ended; sign in again"));
        }

        if (file.Find(token) is { } listed)
        {
            return OfFile(listed);
        }

        try
        {
            var signedOn = await signOn.FindAsync(token, context.RequestAborted).ConfigureAwait(false);
            return (signedOn?.For(route, isRead, TenantOf(context.Request)), signedOn, null);
        }
        catch (RefusedException e)
        {
            return (null, null, e);
        }
    }
}
