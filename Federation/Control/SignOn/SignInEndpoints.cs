using Federation.Control.Access;
using Federation.Control.Audit;
using Federation.Control.Groups;
using Federation.Control.Http;
using Federation.Core.Homes;
using Federation.Core.SignOn;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.SignOn;

/// <summary>`/v1/sign-on` and `/v1/sign-out`, with which people begin and end their sign-ins, and `/v1/sign-ins` for admins.</summary>
internal sealed class SignInEndpoints(RegionHttpOptions options, SingleSignOn signOn)
{
    private readonly RequestAudit _audit = new(options);

    private FederationImage Image => options.Control.Tenants.Ledger.Image;

    private IEnumerable<OperatorSignIn> Current =>
        Image.SignIns.Values.Where(signIn => signIn.EndsMs > options.Clock.WallMs).OrderByDescending(static signIn => signIn.BegunMs);

    public void Map(WebApplication app)
    {
        app.MapMethods("/v1/sign-on", Reads.Methods, () => ShowProviders()).Produces<SignOnResource>().For(Scope.Everyone);
        app.MapPost("/v1/sign-on/{provider}/start", async (string provider, SignOnStartBody body, CancellationToken cancel) => Results.Json(
                await signOn.FlowOf(provider, body.Flow, body.Port).StartAsync(cancel).ConfigureAwait(false),
                SignOnJson.Default.SignOnStart))
            .Produces<SignOnStart>().For(Scope.Everyone);
        app.MapPost("/v1/sign-on/{provider}/finish", (HttpRequest request, string provider, SignOnFinishBody body) =>
            FinishAsync(request, provider, body, request.HttpContext.RequestAborted)).Produces<SignOnResult>().For(Scope.Everyone);

        // A person whom no rule matches any more can sign out too.
        app.MapPost("/v1/sign-out", (HttpRequest request, CancellationToken cancel) => SignOutAsync(request, cancel))
            .Produces<SignInList>().AddEndpointFilter(options.Control.Access).For(Scope.Everyone);
        app.MapMethods("/v1/sign-ins", Reads.Methods, (int? limit, int? offset, string? search) =>
        {
            var (items, page) = new ListQuery(limit, offset, search).Take(Current, static signIn => signIn.Identity.OperatorName);
            return Show(items, page);
        }).Produces<SignInList>().For(Scope.Federation);
        app.MapPost("/v1/sign-ins/end", (EndSignInsBody body, CancellationToken cancel) => EndAsync(Named(body.Who), cancel))
            .Produces<SignInList>().AddEndpointFilter(options.Control.Access).For(Scope.Federation);
    }

    private IResult ShowProviders()
    {
        var names = options.SignOn.Providers.Where(static one => one.Client is not null).Select(static one => one.Name).ToArray();
        var console = names.Length > 0 ? options.SignOn.ConsoleUrl?.AbsoluteUri.TrimEnd('/') : null;
        return Results.Json(new SignOnResource(names, console), SignOnJson.Default.SignOnResource);
    }

    private async Task<IResult> FinishAsync(HttpRequest request, string provider, SignOnFinishBody body, CancellationToken cancel)
    {
        var flow = signOn.FlowOf(provider, body.Flow, body.Port);
        var (proof, wait) = await flow.FinishAsync(body, signOn.ClaimsWantedOf(provider), cancel).ConfigureAwait(false);
        if (proof is null)
        {
            return Results.Json(new SignOnResult { Wait = wait }, SignOnJson.Default.SignOnResult);
        }

        try
        {
            var client = body.Flow == SignOnFlows.Console ? "console" : "fed";
            var (signIn, token) = await signOn.BeginAsync(proof, client, cancel).ConfigureAwait(false);
            _audit.NoteSignIn(request, proof.Person, signIn.Id, StatusCodes.Status200OK);

            // The next request may reach another machine.
            await options.Control.Access.UnconfirmedAsync(cancel).ConfigureAwait(false);
            return Results.Json(new SignOnResult { Token = token, SignIn = Describe(signIn) }, SignOnJson.Default.SignOnResult);
        }
        catch (RefusedException e)
        {
            _audit.NoteSignIn(request, proof.Person, signIn: null, e.Refusal.Status);
            throw;
        }
    }

    private async Task<IResult> SignOutAsync(HttpRequest request, CancellationToken cancel)
    {
        var token = OperatorCheck.BearerOf(request) ?? "";
        var isOfSignIn = token.StartsWith(SignOnResult.TokenPrefix, StringComparison.Ordinal);
        if (!isOfSignIn && request.Headers[ConsoleSession.Header] is [{ } session])
        {
            return await EndSessionAsync(token, session, cancel).ConfigureAwait(false);
        }

        if (signOn.SignInOf(token) is not { } signIn)
        {
            throw options.Control.Tenants.Ledger.Trouble is null
                ? RefusedException.NotFound("the request has no token of a sign-in that still exists")
                : RefusedException.Unavailable("this region does not know the sign-in, but its copy of the ledger may be outdated");
        }

        var result = await EndAsync([signIn], cancel).ConfigureAwait(false);
        _audit.NoteSignIn(request, signIn.Identity, signIn.Id, StatusCodes.Status200OK);
        return result;
    }

    /// <summary>The token of an operator or a pipeline stays valid, but no longer in this session of the console.</summary>
    private async Task<IResult> EndSessionAsync(string token, string id, CancellationToken cancel)
    {
        var name = options.Operators?.Find(token)?.Name
            ?? (await signOn.FindAsync(token, cancel).ConfigureAwait(false))?.Identity.OperatorName
            ?? throw RefusedException.NotFound("no operator has this token");
        if (id.Length != ConsoleSession.IdChars || !id.All(char.IsAsciiHexDigit))
        {
            throw RefusedException.Invalid($"the header {ConsoleSession.Header} has {ConsoleSession.IdChars} hexadecimal digits");
        }

        var ledger = options.Control.Tenants.Ledger;
        if (!ledger.HasSafeDefaults)
        {
            throw RefusedException.Unavailable("that needs the new feature level; until the upgrade is complete, only a new token ends it");
        }

        var session = new EndedSession(id, name, options.Clock.WallMs + (long)ConsoleSession.Lifetime.TotalMilliseconds);
        var reply = await ledger.ExecuteAsync(new FederationCommand.EndSession(session), cancel).ConfigureAwait(false);
        return reply.Error == FederationError.None ? Show([], page: null) : throw RefusedException.Of(reply);
    }

    /// <summary>The sign-in with an id, or all of a person, also those under an earlier name.</summary>
    private OperatorSignIn[] Named(string? who)
    {
        var people = Current.Select(static signIn => signIn.Identity).Where(one => one.OperatorName == who || one.Account == who).ToList();
        return Current.Where(signIn => signIn.Id == who || people.Exists(signIn.Identity.IsSameAs)).ToArray() is [_, ..] found
            ? found
            : throw RefusedException.NotFound($"no sign-in has the id or the operator '{who}'; see `fed sign-in list`");
    }

    private async Task<IResult> EndAsync(OperatorSignIn[] signIns, CancellationToken cancel)
    {
        var command = new FederationCommand.EndSignIns([.. signIns.Select(static signIn => signIn.Id)]);
        var reply = await options.Control.Tenants.Ledger.ExecuteAsync(command, cancel).ConfigureAwait(false);
        return reply.Error == FederationError.None ? Show(signIns, page: null) : throw RefusedException.Of(reply);
    }

    private IResult Show(OperatorSignIn[] signIns, PageResource? page) =>
        Results.Json(new SignInList([.. signIns.Select(Describe)]) { Page = page }, SignOnJson.Default.SignInList);

    private SignInResource Describe(OperatorSignIn signIn) => new(
        signIn.Id, signIn.Identity.OperatorName, signIn.Identity.Subject, signIn.Client, new GrantedRoles(Image, signIn.Identity).Rules,
        DateTimeOffset.FromUnixTimeMilliseconds(signIn.BegunMs), DateTimeOffset.FromUnixTimeMilliseconds(signIn.EndsMs));
}
