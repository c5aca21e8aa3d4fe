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
        Image.SignIns.Values.Where(signIn => signIn.ExpiresMs > options.Clock.WallMs).OrderByDescending(static signIn => signIn.BegunMs);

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
        var (person, wait) = await flow.FinishAsync(body, signOn.ClaimsWantedOf(provider), cancel).ConfigureAwait(false);
        if (person is null)
        {
            return Results.Json(new SignOnResult { Wait = wait }, SignOnJson.Default.SignOnResult);
        }

        try
        {
            var client = body.Flow == SignOnFlows.Console ? "console" : "fed";
            var (signIn, token) = await signOn.BeginAsync(person, client, cancel).ConfigureAwait(false);
            _audit.NoteSignIn(request, person, signIn.Id, StatusCodes.Status200OK);

            // The next request may reach another machine.
            await options.Control.Access.UnconfirmedAsync(cancel).ConfigureAwait(false);
            return Results.Json(new SignOnResult { Token = token, SignIn = Describe(signIn) }, SignOnJson.Default.SignOnResult);
        }
        catch (RefusedException e)
        {
            _audit.NoteSignIn(request, person, signIn: null, e.Refusal.Status);
            throw;
        }
    }

    private async Task<IResult> SignOutAsync(HttpRequest request, CancellationToken cancel)
    {
        if (signOn.SignInOf(OperatorCheck.BearerOf(request) ?? "") is not { } signIn)
        {
            throw options.Control.Tenants.Ledger.Trouble is null
                ? RefusedException.NotFound("the request has no token of a sign-in that still exists")
                : RefusedException.Unavailable("this region does not know the sign-in, but its copy of the ledger may be outdated");
        }

        var result = await EndAsync([signIn], cancel).ConfigureAwait(false);
        _audit.NoteSignIn(request, signIn.Identity, signIn.Id, StatusCodes.Status200OK);
        return result;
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
        DateTimeOffset.FromUnixTimeMilliseconds(signIn.BegunMs), DateTimeOffset.FromUnixTimeMilliseconds(signIn.ExpiresMs));
}
