using System.Net;

namespace Tests.Unit.Access;

/// <summary>Signing out of the console with an operator's token.</summary>
public sealed class ConsoleSignOutTests
{
    [Fact]
    public async Task A_copy_of_the_cookie_ends_with_its_session_and_the_token_goes_on()
    {
        await using var region = new GuardedRegion();
        await region.StartAsync();
        using var handler = new SocketsHttpHandler { UseCookies = false, AllowAutoRedirect = false, UseProxy = false };
        using var http = new HttpClient(handler) { BaseAddress = new($"http://127.0.0.1:{region.Http}") };
        var (cookie, ofOtherBrowser) = (await SignInAsync(), await SignInAsync());
        Assert.Equal(HttpStatusCode.OK, (await SendAsync("tenants", cookie)).Status);

        Assert.Equal(HttpStatusCode.SeeOther, (await SendAsync("sign-out", cookie, form: [])).Status);
        Assert.Equal(HttpStatusCode.SeeOther, (await SendAsync("tenants", cookie)).Status);

        // Base64 has several spellings for the same bytes.
        Assert.Equal(HttpStatusCode.SeeOther, (await SendAsync("tenants", cookie.Replace("=", "=%20", StringComparison.Ordinal))).Status);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync("tenants", ofOtherBrowser)).Status);
        Assert.Equal(HttpStatusCode.OK, (await SendAsync("tenants", await SignInAsync())).Status);

        async Task<string> SignInAsync() => (await SendAsync("sign-in", "none=none", [new("token", "root")])).Cookie!;

        async Task<(HttpStatusCode Status, string? Cookie)> SendAsync(string page, string sent, KeyValuePair<string, string>[]? form = null)
        {
            using var request = new HttpRequestMessage(form is null ? HttpMethod.Get : HttpMethod.Post, $"/console/{page}");
            request.Content = form is null ? null : new FormUrlEncodedContent(form);
            request.Headers.Add("Cookie", sent);
            using var answer = await http.SendAsync(request);
            return (answer.StatusCode, answer.Headers.TryGetValues("Set-Cookie", out var set) ? set.Last().Split(';')[0] : null);
        }
    }
}
