using System.Text.Json;
using System.Web;
using Federation.Control.Groups;
using Federation.Control.SignOn;
using Federation.Core.Homes;
using Federation.Core.SignOn;
using Hosting;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Tests.Unit.Control;

namespace Tests.Unit.SignOn;

/// <summary>What the control API accepts from an identity provider.</summary>
public sealed class ProviderTokenTests : IAsyncLifetime
{
    private const string Pipeline = "'aud':'control','sub':'repo:acme/infra:main'";

    private readonly FakeTimeProvider _time = new();
    private FakeProvider _provider = null!;
    private SingleSignOn _signOn = null!;
    private MemoryLedger _ledger = null!;

    public async ValueTask InitializeAsync()
    {
        var clock = new Clock(_time);
        _ledger = new(clock);
        SignInRule[] rules =
        [
            new("team", "company", ["groups=team"], true, false, ["acme"]), new("boss", "company", ["email=b@x.example"], true, true, []),
            new("deploy", "ci", ["sub=repo:acme/infra:*"], true, true, []), new("loose", "ci", ["ref=main"], true, true, []),
        ];
        _ledger.Execute(new FederationCommand.ChangeSignInRules(rules, []));
        _provider = await FakeProvider.StartAsync();
        _signOn = new(_provider.Options, _ledger, clock, NullLogger.Instance);
    }

    public ValueTask DisposeAsync()
    {
        _signOn.Dispose();
        return _provider.DisposeAsync();
    }

    [Theory]
    [InlineData("'iss':'https://other.invalid'", "another issuer")]
    [InlineData("'aud':'kafka'", "another service")]
    [InlineData("'exp':1000", "has expired")]
    [InlineData("'nbf':3900000000", "not valid yet")]
    [InlineData("'sub':''", "no claim 'sub'")]
    public async Task A_wrong_token_of_a_person_or_a_pipeline_is_refused(string claim, string reason)
    {
        await IsRefusedAsync(SignInAsync($"'groups':'team',{claim}"), 401, reason);
        await IsRefusedAsync(FindAsync(_provider.Token($"{Pipeline},{claim}")), 401, reason);
    }

    [Theory]
    [InlineData("'groups':'team','nonce':'other'", 401, "nonce differs")]
    [InlineData("'groups':'team','aud':['console','wiki'],'azp':'wiki'", 401, "another client")]
    [InlineData("'groups':['other'],'preferred_username':'a b'", 403, "no rule gives company:a%20b a role")]
    [InlineData("'email':'b@x.example','email_verified':false", 403, "not verified: email, groups")]
    [InlineData("'_claim_names':{'groups':'src1'}", 403, "use app roles")]
    [InlineData("'sub':'repo:acme/infra:main'", 403, "no rule")]
    public Task A_person_is_refused_with_a_reason(string claims, int status, string reason) =>
        IsRefusedAsync(SignInAsync(claims), status, reason);

    [Theory]
    [InlineData("'aud':'control','sub':'repo:acme/infra-fork:main','ref':'main'", "no rule gives ci:repo:acme/infra-fork:main")]
    [InlineData("'groups':'team'", "another service")]
    public Task Other_pipelines_and_ID_tokens_do_not_open_the_API(string claims, string reason) =>
        IsRefusedAsync(FindAsync(_provider.Token(claims)), 401, reason);

    [Fact]
    public async Task A_key_counts_only_while_the_provider_publishes_it()
    {
        using var next = FakeProvider.NewKey();
        var (old, early) = (_provider.Token(Pipeline), _provider.Token(Pipeline, next));
        Assert.True((await FindAsync(old))!.Roles.ChangesAll);
        var requests = _provider.Requests;
        await IsRefusedAsync(FindAsync(early), 401, "not signed with a known key");
        Assert.Equal(requests, _provider.Requests);
        await IsRefusedAsync(FinishAsync("console", _provider.Token("", next)), 401, "not signed with a known key");

        _provider.Key = next;
        _time.Advance(TimeSpan.FromSeconds(2));
        Assert.NotNull(await FindAsync(early));
        await IsRefusedAsync(FindAsync(old), 401, "not signed with a known key");
    }

    [Fact]
    public async Task A_used_code_is_refused_and_a_device_is_told_to_wait()
    {
        await IsRefusedAsync(FinishAsync("console", "invalid_grant"), 401, "works only once");
        await IsRefusedAsync(FinishAsync("device", "access_denied"), 401, "access_denied");
        Assert.Equal("authorization_pending", (await FinishAsync("device", "authorization_pending")).Wait);
        Assert.Equal("slow_down", (await FinishAsync("device", "slow_down")).Wait);
        var start = await _signOn.FlowOf("company", "device", null).StartAsync(CancellationToken.None);
        Assert.Equal((5, $"{_provider.Issuer}confirm"), (start.IntervalSeconds!.Value, start.Url));
    }

    [Fact]
    public async Task Missing_claims_come_from_userinfo_and_only_useful_ones_are_stored()
    {
        _provider.UserInfo = new { sub = "17", groups = "team", birthdate = "1980-01-01" };
        Assert.Equal(["sub=17", "groups=team"], (await FindAsync(await SignInAsync("'locale':'de'")))!.Identity.Claims);
        await IsRefusedAsync(SignInAsync("'sub':'18'"), 401, "another person");
    }

    [Fact]
    public async Task Sign_ins_and_known_keys_last_while_the_provider_is_down()
    {
        _provider.IsDown = true;
        await IsRefusedAsync(SignInAsync("'groups':'team'"), 503, "tokens still work");
        _provider.IsDown = false;
        _time.Advance(TimeSpan.FromSeconds(2));
        var token = await SignInAsync("'email':'b@x.example','email_verified':true");
        await FindAsync(_provider.Token(Pipeline));

        _provider.IsDown = true;
        _time.Advance(TimeSpan.FromHours(11));
        Assert.Equal("company:b@x.example", (await FindAsync(token))!.Identity.OperatorName);
        Assert.NotNull(await FindAsync(_provider.Token(Pipeline)));
        await IsRefusedAsync(SignInAsync("'groups':'team'"), 503, "tokens still work");
        _time.Advance(TimeSpan.FromHours(1));
        await IsRefusedAsync(FindAsync(token), 401, "has expired");
    }

    [Fact]
    public async Task A_sign_in_ends_with_the_providers_token()
    {
        var token = await SignInAsync(TeamUntil(minutes: 10));
        _time.Advance(TimeSpan.FromMinutes(9));
        Assert.NotNull(await FindAsync(token));
        _time.Advance(TimeSpan.FromMinutes(6));
        await IsRefusedAsync(FindAsync(token), 401, "has expired");
    }

    [Fact]
    public async Task A_lifetime_in_the_settings_lasts_without_the_provider()
    {
        _signOn.Dispose();
        _signOn = new(_provider.Options with { Lifetime = TimeSpan.FromHours(2) }, _ledger, new(_time), NullLogger.Instance);
        var token = await SignInAsync(TeamUntil(minutes: 10));
        _time.Advance(TimeSpan.FromHours(1));
        Assert.NotNull(await FindAsync(token));
        _time.Advance(TimeSpan.FromHours(1));
        await IsRefusedAsync(FindAsync(token), 401, "has expired");
    }

    [Fact]
    public async Task A_sign_in_is_renewed_until_the_provider_refuses()
    {
        var refresh = _provider.RefreshToken = _provider.Token(TeamUntil(minutes: 30));
        var token = await SignInAsync(TeamUntil(minutes: 10));
        Assert.DoesNotContain(refresh, JsonSerializer.Serialize(_ledger.Image.SignIns), StringComparison.Ordinal);

        // The provider replaces the refresh token, so requests at the same time must not use it twice.
        _provider.RefreshToken = "invalid_grant";
        _time.Advance(TimeSpan.FromMinutes(20));
        Assert.All(await Task.WhenAll(FindAsync(token), FindAsync(token)), Assert.NotNull);
        _time.Advance(TimeSpan.FromMinutes(20));
        await IsRefusedAsync(FindAsync(token), 401, "invalid_grant");
    }

    [Theory]
    [InlineData("'groups':'other'", 20, "no rule")]
    [InlineData("'groups':'team','sub':'18'", 20, "another person")]
    [InlineData("'groups':'team'", 12 * 60, "has expired")]
    public async Task A_renewal_needs_the_same_person_with_a_role_within_twelve_hours(string claims, int minutes, string reason)
    {
        _provider.RefreshToken = _provider.Token(claims);
        var token = await SignInAsync(TeamUntil(minutes: 10));
        _time.Advance(TimeSpan.FromMinutes(minutes));
        await IsRefusedAsync(FindAsync(token), 401, reason);
    }

    [Fact]
    public async Task A_renewal_can_be_repeated_when_the_provider_is_back()
    {
        _provider.RefreshToken = _provider.Token("'groups':'team'");
        var token = await SignInAsync(TeamUntil(minutes: 10));
        _time.Advance(TimeSpan.FromMinutes(20));
        _provider.IsDown = true;
        await IsRefusedAsync(FindAsync(token), 401, "tokens still work");
        _provider.IsDown = false;
        Assert.NotNull(await FindAsync(token));
    }

    private static async Task IsRefusedAsync(Task attempt, int status, string reason)
    {
        var refusal = (await Assert.ThrowsAsync<RefusedException>(() => attempt)).Refusal;
        Assert.True(refusal.Status == status && refusal.Message.Contains(reason, StringComparison.Ordinal), $"{refusal}");
    }

    private string TeamUntil(int minutes) => $"'groups':'team','exp':{_time.GetUtcNow().AddMinutes(minutes).ToUnixTimeSeconds()}";

    private Task<SignedOnOperator?> FindAsync(string token) => _signOn.FindAsync(token, CancellationToken.None);

    private Task<(ProviderProof? Proof, string? Wait)> FinishAsync(string flow, string code, string? secret = null) => _signOn
        .FlowOf("company", flow, null).FinishAsync(new(flow, secret ?? code, code), _signOn.ClaimsWantedOf("company"), default);

    private async Task<string> SignInAsync(string claims)
    {
        var start = await _signOn.FlowOf("company", "console", null).StartAsync(CancellationToken.None);
        var query = HttpUtility.ParseQueryString(new Uri(start.Url).Query);
        Assert.Equal("https://console.invalid/console/callback/company", query["redirect_uri"]);
        var (person, _) = await FinishAsync("console", _provider.Token($"'nonce':'{query["nonce"]}',{claims}"), start.Secret);
        return (await _signOn.BeginAsync(person!, "console", CancellationToken.None)).Token;
    }
}
