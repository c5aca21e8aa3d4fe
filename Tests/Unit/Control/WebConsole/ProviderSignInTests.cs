using Protocol.Contracts.Control;

namespace Tests.Unit.WebConsole;

/// <summary>The browser's part of single sign-on.</summary>
public sealed class ProviderSignInTests
{
    private const string Start = "/console/sign-on?provider=company&next=//elsewhere.example";
    private const string Callback = "/console/callback/company?code=c&state=right";

    private readonly FakeRegion _region = new() { Token = $"{SignOnResult.TokenPrefix}1" };

    public ProviderSignInTests()
    {
        var signIn = new SignInResource("1", "company:alice", "17", "console", [], default, _region.Time.GetUtcNow().AddHours(1));
        _region.Answers["/v1/sign-on/company/start"] = static _ => new SignOnStart("https://login.invalid", "s", 600) { State = "right" };
        _region.Answers["/v1/sign-on/company/finish"] = _ => new SignOnResult { Token = _region.Token, SignIn = signIn };
    }

    [Theory]
    [InlineData("/console/callback/company?code=c&state=other", 0, "sign in again")]
    [InlineData("/console/callback/company?code=c", 0, "sign in again")]
    [InlineData("/console/callback/other?code=c&state=right", 0, "sign in again")]
    [InlineData(Callback, 600, "sign in again")]
    [InlineData("/console/callback/company?error=access_denied&state=right", 0, "access_denied")]
    public async Task A_wrong_or_late_callback_redeems_no_code(string address, int seconds, string reason)
    {
        await _region.SendAsync(Start);
        _region.Time.Advance(TimeSpan.FromSeconds(seconds));
        var (response, html) = await _region.SendAsync(address);
        Assert.Equal(403, response.StatusCode);
        Assert.Contains(reason, html, StringComparison.Ordinal);
        Assert.DoesNotContain(_region.Requests, static request => request.Path.Value!.EndsWith("/finish", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData(true, 303)]
    [InlineData(false, 503)]
    public async Task Signing_out_ends_the_sign_in_or_says_that_it_could_not(bool hasQuorum, int status)
    {
        _region.Answers["/v1/sign-out"] = _ => hasQuorum ? new SignInList([]) : 503;
        await _region.SendAsync(Start);
        Assert.Equal("/console/signed-in?next=%2Fconsole", (await _region.SendAsync(Callback)).Response.Headers.Location);
        Assert.Equal(403, (await _region.SendAsync(Callback)).Response.StatusCode);

        Assert.Equal(status, (await _region.SendAsync("/console/sign-out", "")).Response.StatusCode);
        var sent = Assert.Single(_region.Requests, static request => request.Path == "/v1/sign-out");
        Assert.Equal(($"Bearer {_region.Token}", ""), ($"{sent.Headers.Authorization}", _region.Cookies["federation-console"]));
    }
}
