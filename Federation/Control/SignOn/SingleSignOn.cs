using System.Collections.Concurrent;
using System.Security.Cryptography;
using Federation.Control.Groups;
using Federation.Control.Http;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.SignOn;
using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Control;

namespace Federation.Control.SignOn;

/// <summary>
/// Issues the tokens of sign-ins, and finds the operators of these and of pipelines' tokens. A sign-in is checked in this process's image
/// of the ledger. Only its renewal needs the provider and a quorum. Methods throw <see cref="RefusedException"/>. Thread-safe.
/// </summary>
internal sealed class SingleSignOn(SignOnOptions options, IControlLedger ledger, Clock clock, ILogger log) : IDisposable
{
    private const string TokenPrefix = SignOnResult.TokenPrefix;
    private const int TokenChars = 64;

    /// <summary>After this time, a person signs in again, whatever the provider's tokens allow.</summary>
    private const long MaxRenewedMs = 12 * 60 * 60 * 1000;

    /// <summary>A sign-in keeps these for later rules. Of the person's other data, the ledger gets only what rules use.</summary>
    private static readonly string[] UsualClaims = [TokenClaims.Subject, TokenClaims.Email, "groups", "roles"];

    private readonly IdentityProvider[] _providers = [.. options.Providers.Select(provider => new IdentityProvider(provider, clock, log))];

    // By the sign-in's id. Many providers accept a refresh token only once, so requests at the same time share one renewal.
    private readonly ConcurrentDictionary<string, Lazy<Task>> _renewals = new(StringComparer.Ordinal);

    public SignInFlow FlowOf(string provider, string? flow, int? port) =>
        Array.Find(_providers, known => known.Options.Name == provider) is { Options.Client: not null } found
            ? new(found, options.ConsoleUrl!, flow, port)
            : throw RefusedException.NotFound($"this region has no identity provider {provider} for people; see `control.sign-on`");

    /// <summary>The names of the claims that a provider's rules use.</summary>
    public HashSet<string> ClaimsWantedOf(string provider) =>
    [
        .. ledger.Image.SignInRules.Values.Where(rule => rule.Provider == provider)
            .SelectMany(static rule => rule.Claims).Select(TokenClaims.NameOf),
    ];

    /// <summary>Stores a person's sign-in, and returns it with its token.</summary>
    /// <param name="client">console or fed.</param>
    public async Task<(OperatorSignIn SignIn, string Token)> BeginAsync(ProviderProof proof, string client, CancellationToken cancel)
    {
        if (new GrantedRoles(ledger.Image, proof.Person).Rules.Length == 0)
        {
            throw RefusedException.Forbidden(WhyNoRule(proof.Person));
        }

        var (token, now) = (TokenPrefix + RandomNumberGenerator.GetHexString(TokenChars, lowercase: true), clock.WallMs);
        var expiresMs = options.Lifetime is { } chosen
            ? now + (long)chosen.TotalMilliseconds
            : Math.Min(proof.ExpiresMs, now + MaxRenewedMs);
        var signIn = new OperatorSignIn(Operators.HashOf(token), Kept(proof.Person), client, now, expiresMs);
        if (options.Lifetime is null && proof.RefreshToken is { } refresh && ledger.HasSafeDefaults)
        {
            signIn = signIn with { Renewal = new(RefreshTokenSeal.Seal(refresh, token), now + MaxRenewedMs) };
        }

        var reply = await ledger.ExecuteAsync(new FederationCommand.BeginSignIn(signIn), cancel).ConfigureAwait(false);
        return reply.Error == FederationError.None ? (signIn, token) : throw RefusedException.Of(reply);
    }

    /// <summary>The sign-in of a token, also an expired one; null if there is none.</summary>
    public OperatorSignIn? SignInOf(string token)
    {
        var hash = Operators.HashOf(token);
        return ledger.Image.SignIns.GetValueOrDefault(OperatorSignIn.IdOf(hash)) is { } signIn && signIn.TokenHash == hash ? signIn : null;
    }

    /// <summary>The operator of a bearer token; null if the token is neither that of a sign-in nor a JWT.</summary>
    public async Task<SignedOnOperator?> FindAsync(string token, CancellationToken cancel)
    {
        var found = token.StartsWith(TokenPrefix, StringComparison.Ordinal)
            ? await FindPersonAsync(token, cancel).ConfigureAwait(false)
            : await FindPipelineAsync(token, cancel).ConfigureAwait(false);
        return found is { Roles.Rules: [] } ? throw RefusedException.Unauthorized(WhyNoRule(found.Identity)) : found;
    }

    public void Dispose() => Array.ForEach(_providers, static provider => provider.Dispose());

    private ProvenIdentity Kept(ProvenIdentity person)
    {
        var kept = ClaimsWantedOf(person.Provider);
        kept.UnionWith(UsualClaims);
        return person with { Claims = [.. person.Claims.Where(claim => kept.Contains(TokenClaims.NameOf(claim)))] };
    }

    private OperatorSignIn? DueForRenewal(string token) =>
        SignInOf(token) is { } signIn && clock.WallMs >= signIn.ExpiresMs && clock.WallMs < signIn.EndsMs ? signIn : null;

    /// <summary>It is not cancelled with its request, because the provider's new refresh token would be lost.</summary>
    private async Task RenewAsync(string token, string id)
    {
        try
        {
            if (DueForRenewal(token) is not { Identity: var person, Renewal: { } renewal } signIn)
            {
                return;
            }

            // A refresh token belongs to one issuer, and must not be sent to another.
            CheckProvider(person);
            var refresh = RefreshTokenSeal.Open(renewal.RefreshToken, token);
            var proof = await FlowOf(person.Provider, signIn.Client == SignOnFlows.Console ? SignOnFlows.Console : SignOnFlows.Device, null)
                .RenewAsync(refresh, ClaimsWantedOf(person.Provider), CancellationToken.None).ConfigureAwait(false);
            if (!proof.Person.IsSameAs(person))
            {
                throw RefusedException.Unauthorized("the provider has answered with another person");
            }

            var renewed = signIn with
            {
                Identity = Kept(proof.Person),
                ExpiresMs = Math.Min(proof.ExpiresMs, renewal.UntilMs),
                Renewal = renewal with { RefreshToken = RefreshTokenSeal.Seal(proof.RefreshToken ?? refresh, token) },
            };
            var reply = await ledger.ExecuteAsync(new FederationCommand.RenewSignIn(renewed), CancellationToken.None).ConfigureAwait(false);
            if (reply.Error != FederationError.None)
            {
                throw RefusedException.Of(reply);
            }
        }
        catch (Exception e) when (e is RefusedException or IOException)
        {
            // With 401, the console offers to sign in again, also with an operator's token.
            throw RefusedException.Unauthorized($"this sign-in has expired, and cannot be renewed: {e.Message}");
        }
        finally
        {
            _renewals.TryRemove(id, out _);
        }
    }

    private void CheckProvider(ProvenIdentity person)
    {
        if (!options.Providers.Any(provider => provider.Name == person.Provider && provider.Issuer == person.Issuer))
        {
            throw RefusedException.Unauthorized($"this process has no provider {person.Provider} with the issuer {person.Issuer}");
        }
    }

    private async Task<SignedOnOperator?> FindPersonAsync(string token, CancellationToken cancel)
    {
        if (DueForRenewal(token) is { } due)
        {
            await _renewals.GetOrAdd(due.Id, id => new(() => RenewAsync(token, id))).Value.WaitAsync(cancel).ConfigureAwait(false);
        }

        if (SignInOf(token) is not { Identity: var person } signIn || clock.WallMs >= signIn.ExpiresMs)
        {
            throw RefusedException.Unauthorized("this sign-in was ended, or has expired; sign in again, in the console or by `fed login`");
        }

        CheckProvider(person);
        return new(person, new(ledger.Image, person), signIn.ExpiresMs, signIn.Id);
    }

    private async Task<SignedOnOperator?> FindPipelineAsync(string token, CancellationToken cancel)
    {
        if (_providers.Length == 0 || TokenClaims.Find(TokenClaims.In(token), "iss") is not { } issuer)
        {
            return null;
        }

        var provider = Array.Find(_providers, known => known.Options.Audience is not null && known.Options.Issuer == issuer)
            ?? throw RefusedException.Unauthorized($"the token is of another issuer: no provider for pipelines has '{issuer}'");
        var (claims, expiresMs) = await provider.VerifyAsync(token, provider.Options.Audience!, cancel).ConfigureAwait(false);
        var pipeline = provider.IdentityOf(claims);
        return new(pipeline, new(ledger.Image, pipeline, isPipeline: true), expiresMs, SignIn: null);
    }

    private string WhyNoRule(ProvenIdentity identity)
    {
        var why = $"no rule gives {identity.OperatorName} a role (sub={identity.Subject}); an admin adds one with `fed sign-in rule set`";
        var names = identity.Claims.Select(TokenClaims.NameOf).ToHashSet(StringComparer.Ordinal);
        if (names.Overlaps(["_claim_names.groups", "hasgroups"]))
        {
            return $"{why}. The provider has left out the groups, as Entra ID does above 200: use app roles and the claim 'roles'";
        }

        var missing = string.Join(", ", ClaimsWantedOf(identity.Provider).Except(names).Order(StringComparer.Ordinal));
        return missing.Length == 0 ? why : $"{why}. Rules use claims that the provider has not sent or not verified: {missing}";
    }
}
