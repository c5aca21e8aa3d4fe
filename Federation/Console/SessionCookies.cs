using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.WebConsole;

/// <summary>Keeps an operator's token and passes in the browser, so that any process of any region can answer the next request. One for each request.</summary>
internal sealed class SessionCookies(HttpContext context, CookieSeal seal, TimeProvider time)
{
    private const string TokenName = "federation-console";
    private const string PassPrefix = "federation-pass-";
    private const string PendingName = "federation-sign-on";

    // A browser stores cookies of up to 4,096 bytes, and a server takes 32 kB of headers.
    private const int MaxTokenChars = 2048;
    private const int MaxPasses = 8;

    /// <summary>A pass is dropped this long before it expires, so that it does not expire during a request.</summary>
    private static readonly TimeSpan PassMargin = TimeSpan.FromMinutes(1);

    /// <summary>Whether the browser uses TLS, to this process or to a proxy before it.</summary>
    public bool IsEncrypted => context.Request.IsHttps || context.Request.Headers["X-Forwarded-Proto"] == "https"
        || context.Request.Headers.Origin.ToString().StartsWith("https:", StringComparison.Ordinal);

    /// <summary>Null if the user has not signed in.</summary>
    public string? Token => seal.Open(context.Request.Cookies[TokenName], TokenName);

    /// <summary>The id of the <see cref="ConsoleSession"/>; null if the user has not signed in.</summary>
    public string? Session => Token is null ? null : CookieSeal.IdOf(context.Request.Cookies[TokenName]!);

    private IEnumerable<string> PassNames => context.Request.Cookies.Keys.Where(static name => name.StartsWith(PassPrefix, StringComparison.Ordinal));

    /// <summary>Whether a text can be a token: it has to fit into a cookie, and into an HTTP header.</summary>
    public static bool CanHold(string token) => token.Length is > 0 and <= MaxTokenChars && !token.AsSpan().ContainsAnyExceptInRange(' ', '~');

    /// <summary>Passes end with the token that they were issued to, so those of an earlier one are dropped.</summary>
    public void KeepToken(string token, DateTimeOffset? expires = null)
    {
        Remove(PassNames);
        var value = seal.Seal(token, TokenName, expires ?? time.GetUtcNow() + ConsoleSession.Lifetime);
        context.Response.Cookies.Append(TokenName, value, Options());
    }

    /// <summary>Unlike the others, this cookie has to arrive with a redirect from another site.</summary>
    public void KeepPending(string provider, PendingSignIn pending, TimeSpan lifetime)
    {
        var options = Options(lifetime);
        options.SameSite = SameSiteMode.Lax;
        var text = $"{pending.State} {pending.Secret} {pending.Next}";
        context.Response.Cookies.Append(PendingName, seal.Seal(text, $"{PendingName}/{provider}", time.GetUtcNow() + lifetime), options);
    }

    /// <summary>Returns the sign-in that this browser has begun, and forgets it; null unless it has this provider and state.</summary>
    public PendingSignIn? TakePending(string provider, string? state)
    {
        var parts = seal.Open(context.Request.Cookies[PendingName], $"{PendingName}/{provider}")?.Split(' ');
        if (parts is not [var own, var secret, var next] || own != state)
        {
            return null;
        }

        Remove([PendingName]);
        return new(own, secret, next);
    }

    /// <summary>The header Authorization for a tenant's records; null if the operator has no valid pass.</summary>
    public string? PassOf(OperatorResource user, string tenant) => seal.Open(context.Request.Cookies[PassPrefix + tenant], PurposeOf(user, tenant));

    public void KeepPass(OperatorResource user, RecordPassResource pass)
    {
        // A pass that ends with the identity provider's token can be shorter than the margin.
        var margin = TimeSpan.FromTicks(Math.Min(PassMargin.Ticks, (pass.Expires - time.GetUtcNow()).Ticks / 2));
        var (name, expires) = (PassPrefix + pass.Tenant, pass.Expires - margin);
        Remove(PassNames.Where(other => other != name).SkipLast(MaxPasses - 1));
        context.Response.Cookies.Append(name, seal.Seal(pass.Authorization, PurposeOf(user, pass.Tenant), expires), Options(expires - time.GetUtcNow()));
    }

    public void RemoveAll() => Remove(PassNames.Append(TokenName));

    /// <summary>A pass ends when another operator signs in, or when the operator's rights change.</summary>
    private static string PurposeOf(OperatorResource user, string tenant) =>
        $"{tenant} {user.Name} {user.Records} {string.Join(',', user.Tenants ?? [])}{user.SignIn}{user.AdminOf?.Contains(tenant)}";

    private void Remove(IEnumerable<string> names)
    {
        foreach (var name in names)
        {
            context.Response.Cookies.Delete(name, Options());
        }
    }

    /// <summary>If a proxy ends TLS, only its header or the origin of the page shows that the browser uses it.</summary>
    private CookieOptions Options(TimeSpan? maxAge = null) => new()
    {
        Path = ConsoleSite.Root,
        HttpOnly = true,
        SameSite = SameSiteMode.Strict,
        MaxAge = maxAge,
        Secure = IsEncrypted,
    };
}
