using Federation.Core.Tenancy.Authentication.Tokens;
using Federation.Gateway;
using Federation.Gateway.Tokens;
using Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Time.Testing;
using Tests.Unit.HttpDoor;
using Tests.Unit.Tenancy;
using Tests.Unit.Transport;

namespace Tests.Unit.Gateway;

/// <summary>The keys of an identity provider that publishes them at an address.</summary>
public sealed class FetchedTokenKeysTests : IDisposable
{
    private readonly TestIssuer _first = new("first");
    private readonly TestIssuer _second = new("second");

    public void Dispose()
    {
        _first.Dispose();
        _second.Dispose();
    }

    [Fact]
    public async Task New_keys_replace_the_old_ones_which_stay_in_use_while_the_provider_is_silent()
    {
        await using var provider = await FakeService.StartAsync("provider");
        provider.Handler = http => http.Response.WriteAsync(KeySet(_first));
        var (time, log) = (new FakeTimeProvider(), new LogLines());
        await using var keys = new FetchedTokenKeys(provider.Url, new Clock(time), log);
        await Wait.UntilAsync(() => Knows(keys, "first"));

        provider.Handler = http => http.Response.WriteAsync(KeySet(_second));
        await UntilAsync(time, () => Knows(keys, "second"));
        Assert.False(Knows(keys, "first"));

        await provider.StopAsync();
        await UntilAsync(time, () => log.Lines.Count > 0);
        Assert.Contains("the previous ones stay in use", log.Lines[0], StringComparison.Ordinal);
        Assert.True(Knows(keys, "second"));
    }

    [Fact]
    public async Task A_provider_with_a_private_authority_needs_its_file_and_the_problem_has_the_reason()
    {
        using var certificates = new TestAuthority();
        var root = certificates.Issue("root", issuer: null, isCa: true);
        await using var provider = await FakeService.StartAsync("provider", certificates.Issue("localhost", root));
        provider.Handler = http => http.Response.WriteAsync(KeySet(_first));
        var options = new TokenOptions { KeysUrl = provider.Url, Audience = "federation" };

        await using var refusing = TokenVerifier.Open(options, Clock.System, new LogLines());
        await Wait.UntilAsync(() => refusing.Problem is not null);
        Assert.Contains("cannot sign in with tokens: The remote certificate is invalid", refusing.Problem, StringComparison.Ordinal);

        options = options with { Authority = certificates.Write(root).Certificate };
        await using var trusting = TokenVerifier.Open(options, Clock.System, new LogLines());
        await Wait.UntilAsync(() => trusting.IsReady);
        Assert.Null(trusting.Problem);
    }

    [Theory]
    [InlineData("""{"keys":[]}""")]
    [InlineData("""{"keys":[{"kty":"oct","k":"AAAA"}]}""")]
    public async Task A_key_set_without_a_usable_key_withdraws_the_last_one(string set)
    {
        await using var provider = await FakeService.StartAsync("provider");
        provider.Handler = http => http.Response.WriteAsync(KeySet(_first));
        var (time, log) = (new FakeTimeProvider(), new LogLines());
        await using var keys = new FetchedTokenKeys(provider.Url, new Clock(time), log);
        await Wait.UntilAsync(() => Knows(keys, "first"));

        provider.Handler = http => http.Response.WriteAsync(set);
        await UntilAsync(time, () => !Knows(keys, "first"));
        Assert.Contains("all tokens are refused", log.Lines[0], StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_answer_without_keys_is_logged_and_the_provider_is_asked_again()
    {
        await using var provider = await FakeService.StartAsync("provider");
        var (time, log) = (new FakeTimeProvider(), new LogLines());
        await using var keys = new FetchedTokenKeys(provider.Url, new Clock(time), log);
        await Wait.UntilAsync(() => log.Lines.Count > 0);
        Assert.Contains("clients cannot sign in with tokens: this is not a JSON Web Key Set", log.Lines[0], StringComparison.Ordinal);
        Assert.Null(keys.Current());

        provider.Handler = http => http.Response.WriteAsync(KeySet(_first));
        await UntilAsync(time, () => Knows(keys, "first"));
    }

    [Fact]
    public async Task Tokens_with_a_new_key_wait_for_one_request_to_the_provider()
    {
        await using var provider = await FakeService.StartAsync("provider");
        provider.Handler = http => http.Response.WriteAsync(KeySet(_first));
        var time = new ObservedTime();
        var keys = new FetchedTokenKeys(provider.Url, new Clock(time), new LogLines());
        await using var verifier = new TokenVerifier(new TokenOptions { Audience = "federation" }, keys, new Clock(time));

        // The pause after a request begins when its keys are in use already. The clock must not advance before that.
        await Wait.UntilAsync(() => verifier.IsReady && time.HasTimer);

        provider.Handler = http => http.Response.WriteAsync(KeySet(_second));
        var token = _second.Token(time.GetUtcNow().ToUnixTimeSeconds() + 3600);
        var verdicts = Task.WhenAll(Enumerable.Range(0, 20).Select(_ => verifier.VerifyAsync(token)).ToList());
        var end = time.GetUtcNow().AddSeconds(4);
        await Wait.UntilAsync(() =>
        {
            // The clock passes the shortest pause between two requests, but stays below the limit for waiting.
            time.Advance(time.GetUtcNow() < end ? TimeSpan.FromSeconds(0.1) : TimeSpan.Zero);
            return verdicts.IsCompleted;
        });
        Assert.All(await verdicts, static verdict => Assert.IsType<TokenVerdict.Valid>(verdict));
        Assert.Equal(2, provider.Requests.Count);

        await provider.StopAsync();
        var refused = verifier.VerifyAsync(_first.Token(time.GetUtcNow().ToUnixTimeSeconds() + 3600));
        await UntilAsync(time, () => refused.IsCompleted);
        Assert.Equal(new TokenVerdict.Invalid("the token is not signed with a known key"), await refused);
    }

    private static Task UntilAsync(FakeTimeProvider time, Func<bool> condition) => Wait.UntilAsync(() =>
    {
        time.Advance(TimeSpan.FromMinutes(1));
        return condition();
    });

    private static bool Knows(FetchedTokenKeys keys, string keyId) => keys.Current()?.For("ES256", keyId).Any() == true;

    private static string KeySet(TestIssuer issuer) => TestIssuer.KeySet(issuer.PublicKey);

    private sealed class ObservedTime : FakeTimeProvider
    {
        private volatile bool _hasTimer;

        public bool HasTimer => _hasTimer;

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            _hasTimer = true;
            return timer;
        }
    }
}
