using System.Buffers.Text;
using System.Text;
using CsCheck;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Authentication;
using Federation.Core.Tenancy.Authentication.Tokens;
using Federation.Gateway;
using Federation.Gateway.Tokens;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Time.Testing;

namespace Tests.Unit.Tenancy;

/// <summary>Which tokens (RFC 7519) are trusted, and what the response to an untrusted one says. <see cref="Rfc7628Tests"/> has the rules for the messages.</summary>
public sealed class WebTokenTests
{
    private const long Now = 1_700_000_000;
    private const long Expires = Now + 60;
    private static readonly TestIssuer Rsa = new("r", hasRsa: true);
    private static readonly TestIssuer Curve = new("c");

    private readonly FederationLedger _ledger = Accounts.Ledger().With("acme", "alice", "secret");
    private TokenOptions _options = new() { Issuer = "https://issuer", Audience = "federation" };
    private SigningKeys _keys = Parse(TestIssuer.KeySet(Rsa.PublicKey, Curve.PublicKey, """{"kty":"oct","k":"AAAA"}"""));

    [Theory]
    [InlineData(true, "{}")]
    [InlineData(true, """{"alg":"PS512"}""")]
    [InlineData(false, "{}")]
    [InlineData(false, """{"kid":null}""")]
    public async Task A_signed_token_signs_in(bool isRsa, string header)
    {
        var step = await SignInAsync((isRsa ? Rsa : Curve).Token(Expires, header: header));
        Assert.Equal(("acme", "service-7", Expires * 1000), (step.Identity?.Tenant.Name, step.Identity?.Principal, step.Identity?.ExpiresAtMs));
        Assert.True(step.Token.IsEmpty);
    }

    [Theory]
    [InlineData("{}", """{"alg":"none"}""", "known key")]
    [InlineData("{}", """{"alg":"HS256"}""", "known key")]
    [InlineData("{}", """{"kid":"other"}""", "known key")]
    [InlineData("{}", """{"crit":["exp"]}""", "known key")]
    [InlineData("""{"exp":1699999969}""", "{}", "expired")]
    [InlineData("""{"exp":null}""", "{}", "no time of expiry")]
    [InlineData("""{"nbf":1700000031}""", "{}", "not valid yet")]
    [InlineData("""{"aud":"another"}""", "{}", "another service")]
    [InlineData("""{"aud":"federation/"}""", "{}", "another service")]
    [InlineData("""{"aud":null}""", "{}", "another service")]
    [InlineData("""{"iss":"evil"}""", "{}", "another issuer")]
    [InlineData("""{"iss":null}""", "{}", "another issuer")]
    [InlineData("""{"tenant":null}""", "{}", "no claim 'tenant'")]
    [InlineData("""{"tenant":[7,["acme"]]}""", "{}", "no claim 'tenant'")]
    [InlineData("""{"tenant":"nobody"}""", "{}", "no tenant nobody")]
    [InlineData("""{"tenant":["a","b"]}""", "{}", "none of the token's 2 values")]
    [InlineData("""{"sub":null}""", "{}", "no claim 'sub'")]
    public async Task A_token_that_is_not_to_be_trusted_is_refused_with_the_reason(string claims, string header, string reason) =>
        Assert.Contains(reason, (await SignInAsync(Rsa.Token(Expires, claims, header))).Failure, StringComparison.Ordinal);

    [Fact]
    public async Task A_token_needs_the_signature_of_the_provider_and_an_active_tenant()
    {
        using var other = new TestIssuer("c");
        var token = Curve.Token(Expires);
        Assert.Contains("known key", (await SignInAsync(other.Token(Expires))).Failure, StringComparison.Ordinal);
        Assert.Contains("known key", (await SignInAsync(token[..(token.LastIndexOf('.') + 1)])).Failure, StringComparison.Ordinal);
        Assert.Contains("malformed", (await SignInAsync("a.b")).Failure, StringComparison.Ordinal);
        _ledger.Do(new FederationCommand.SuspendTenant("acme"));
        Assert.Contains("suspended", (await SignInAsync(token)).Failure, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true, "RS256")]
    [InlineData(false, "ES256")]
    public void Tokens_and_signatures_can_be_checked_without_a_gateway(bool isRsa, string algorithm)
    {
        var (rules, issuer) = (new TokenRules(_keys, Issuer: null, "federation"), isRsa ? Rsa : Curve);
        var token = issuer.Token(Expires);
        var valid = Assert.IsType<TokenVerdict.Valid>(rules.Verify(token, Now * 1000));
        Assert.Equal(("acme", "service-7", Expires * 1000), (Assert.Single(valid.Tenants), valid.Principal, valid.ExpiresAtMs));
        Assert.Equal("the token has expired", Assert.IsType<TokenVerdict.Invalid>(rules.Verify(token, (Expires + 30) * 1000)).Reason);

        var context = new SignInContext(_ledger.Image.Tenants, new RegionId("eu"), Now * 1000, new byte[32]);
        Assert.Null(SaslMechanisms.Begin(SaslMechanisms.OAuthBearer, context, ""));
        var step = SaslMechanisms.Begin(SaslMechanisms.OAuthBearer, context, "", rules)!.Next(Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {token}\u0001\u0001"));
        Assert.Equal("service-7", step.Identity?.Principal);

        var dot = token.LastIndexOf('.');
        var (signed, signature) = (Encoding.ASCII.GetBytes(token[..dot]), Base64Url.DecodeFromChars(token.AsSpan(dot + 1)));
        Assert.True(_keys.Verify(algorithm, keyId: null, signed, signature));
        Assert.False(_keys.Verify(algorithm, keyId: null, signed.AsSpan(1), signature));
        Assert.False(_keys.Verify(algorithm, keyId: null, signed, signature.AsSpan(1)));
        Assert.False(_keys.Verify("HS256", keyId: null, signed, signature));
    }

    [Fact]
    public async Task A_token_within_the_allowed_difference_of_clocks_gets_a_session() =>
        Assert.Equal((Now + 20) * 1000, (await SignInAsync(Curve.Token(Now - 10))).Identity?.ExpiresAtMs);

    [Theory]
    [InlineData("tenant", """{"aud":["x","federation"]}""")]
    [InlineData("kubernetes.io.namespace", """{"tenant":null,"kubernetes.io":{"namespace":"acme","pod":{"name":"p"}}}""")]
    [InlineData("roles", """{"tenant":null,"roles":["Reader","acme"]}""")]
    [InlineData("realm_access.roles", """{"tenant":null,"realm_access":{"roles":["offline_access","acme"]}}""")]
    [InlineData("a.b", """{"tenant":null,"a":{"b":"other"},"a.b":"acme"}""")]
    public async Task The_tenant_comes_from_a_text_a_list_or_a_nested_claim(string claim, string claims)
    {
        _options = _options with { TenantClaim = claim };
        Assert.Equal("acme", (await SignInAsync(Curve.Token(Expires, claims))).Identity?.Tenant.Name);
    }

    [Fact]
    public async Task The_principal_comes_from_a_nested_claim_with_one_value()
    {
        _options = _options with { PrincipalClaim = "account.name" };
        Assert.Equal("app", (await SignInAsync(Curve.Token(Expires, """{"account":{"name":"app"}}"""))).Identity?.Principal);
        Assert.Contains("several principals", (await SignInAsync(Curve.Token(Expires, """{"account":{"name":["a","b"]}}"""))).Failure, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_client_chooses_among_the_tenants_of_its_token_only()
    {
        _ledger.With("globex", "bob", "secret").With("initech", "carol", "secret");
        var token = Curve.Token(Expires, """{"tenant":["acme","globex"]}""");
        Assert.Contains("the tenants acme, globex: choose one", (await SignInAsync(token)).Failure, StringComparison.Ordinal);
        Assert.Equal("globex", (await SignInAsync(token, "tenant=globex\u0001")).Identity?.Tenant.Name);
        Assert.NotNull((await SignInAsync(token, "tenant=initech\u0001")).Failure);

        var single = Curve.Token(Expires, """{"tenant":["reader","acme"]}""");
        Assert.Equal("acme", (await SignInAsync(single, "tenant=acme\u0001")).Identity?.Tenant.Name);
        Assert.Contains("'tenant' names globex", (await SignInAsync(single, "tenant=globex\u0001")).Failure, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{"kty":"RSA","n":"!","e":"AQAB"}""")]
    [InlineData("""{"kty":"RSA","n":"AA","e":"AQAB"}""")]
    [InlineData("""{"kty":"RSA","e":"AQAB"}""")]
    [InlineData("""{"kty":"RSA","x5c":["AAAA"]}""")]
    [InlineData("""{"kty":"RSA","kid":7,"n":{},"e":[]}""")]
    [InlineData("""{"kty":"EC","crv":"P-256","x":"AA","y":"AA"}""")]
    [InlineData("""{"kty":"EC","crv":"secp256k1","x":"AA","y":"AA"}""")]
    [InlineData("""{"kty":"oct","k":"AAAA"}""")]
    [InlineData("null")]
    [InlineData("7")]
    public async Task An_unusable_key_does_not_affect_the_others(string key)
    {
        Assert.NotNull(Parse(TestIssuer.KeySet(key)).WhyUseless);
        _keys = Parse(TestIssuer.KeySet(key, Curve.PublicKey));
        Assert.NotNull((await SignInAsync(Curve.Token(Expires, header: """{"kid":null}"""))).Identity);
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("[]")]
    [InlineData("""{"keys":7}""")]
    [InlineData("nothing")]
    public void A_file_that_is_no_key_set_is_refused(string json) => Assert.Throws<InvalidDataException>(() => Parse(json));

    [Fact]
    public Task A_changed_token_is_refused_without_an_exception()
    {
        var parts = Curve.Token(Expires).Split('.');
        return Gen.Select(Gen.Int[0, 2], Gen.Int[0, 1000], Gen.Byte[1, 255]).SampleAsync(
            async (part, at, bits) =>
            {
                var bytes = Base64Url.DecodeFromChars(parts[part]);
                bytes[at % bytes.Length] ^= bits;
                var changed = parts.Select((text, i) => i == part ? Base64Url.EncodeToString(bytes) : text);
                Assert.NotNull((await SignInAsync(string.Join('.', changed))).Failure);
            },
            iter: 500,
            threads: 1);
    }

    [Fact]
    public void A_changed_key_set_is_read_or_refused() => Gen.Select(Gen.Int[0, 1000], Gen.Byte).Sample(
        (at, value) =>
        {
            var bytes = Encoding.UTF8.GetBytes(TestIssuer.KeySet(Rsa.PublicKey, Curve.PublicKey));
            bytes[at % bytes.Length] = value;
            Assert.True(Record.Exception(() => SigningKeys.Parse(bytes)) is null or InvalidDataException);
        },
        iter: 300,
        threads: 1);

    private static SigningKeys Parse(string json) => SigningKeys.Parse(Encoding.UTF8.GetBytes(json));

    /// <summary>The last step of an exchange.</summary>
    private async Task<SaslStep> SignInAsync(string token, string extensions = "")
    {
        await using var verifier = new TokenVerifier(_options, new FixedKeys(_keys), new Clock(new FakeTimeProvider(DateTimeOffset.FromUnixTimeSeconds(Now))));
        var exchange = new OAuthBearerExchange(new SignInContext(_ledger.Image.Tenants, new RegionId("eu"), Now * 1000, new byte[32]));
        var step = exchange.Finish(await verifier.VerifyAsync(exchange.Next(Encoding.UTF8.GetBytes($"n,,\u0001auth=Bearer {token}\u0001{extensions}\u0001")).Bearer!));
        return step.Identity is null ? exchange.Next([1]) : step;
    }

    private sealed class FixedKeys(SigningKeys keys) : ITokenKeys
    {
        public SigningKeys Current() => keys;
    }
}
