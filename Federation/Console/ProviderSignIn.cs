using Federation.WebConsole.Api;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.WebConsole;

/// <summary>What the browser keeps while its user is at the identity provider.</summary>
/// <param name="Next">The page that the user has asked for.</param>
internal sealed record PendingSignIn(string State, string Secret, string Next);

/// <summary>
/// The browser's part of single sign-on. The control API talks to the provider, so the console never has its tokens or a client's secret.
/// Methods return the address at which the browser continues, and throw <see cref="ApiException"/>.
/// </summary>
internal static class ProviderSignIn
{
    public const string StartPath = ConsoleSite.Root + "/sign-on";
    public const string CallbackPrefix = ConsoleSite.Root + "/callback/";
    public const string DonePath = ConsoleSite.Root + "/signed-in";

    /// <summary>The address has to fit into a cookie.</summary>
    private const int MaxNextChars = 2000;

    public static async Task<string> StartAsync(Visit visit)
    {
        var (provider, next) = (visit.Need("provider"), Address.WithinConsole(visit["next"]));
        var start = await visit.Api.GetAsync(SignOnCalls.Start(provider, new(SignOnFlows.Console))).ConfigureAwait(false);
        var pending = new PendingSignIn(start.State!, start.Secret, next.Length <= MaxNextChars ? next : ConsoleSite.Root);
        visit.Cookies.KeepPending(provider, pending, TimeSpan.FromSeconds(start.ExpiresSeconds));
        return start.Url;
    }

    public static async Task<string> FinishAsync(Visit visit, string provider)
    {
        var pending = visit.Cookies.TakePending(provider, visit["state"]) ?? throw new ApiException(
            StatusCodes.Status403Forbidden, "this sign-in was used already, has taken too long, or has begun elsewhere; sign in again");
        if (visit["error"] is { } error)
        {
            throw new ApiException(
                StatusCodes.Status403Forbidden, $"{provider} has refused the sign-in: {visit["error_description"] ?? error}");
        }

        var body = new SignOnFinishBody(SignOnFlows.Console, pending.Secret, visit.Need("code"));
        var result = await visit.Api.GetAsync(SignOnCalls.Finish(provider, body)).ConfigureAwait(false);
        visit.Cookies.KeepToken(result.Token!, result.SignIn!.Expires);
        return Address.Of($"/console/signed-in?next={pending.Next}");
    }

    /// <summary>The browser forgets its token in any case. The control API makes sure that a copy of the cookie is useless.</summary>
    public static async Task<string> SignOutAsync(Visit visit)
    {
        visit.Cookies.RemoveAll();
        try
        {
            if (visit.Cookies.Token is { } token)
            {
                var api = visit.Api with { Authorization = $"Bearer {token}", Session = visit.Cookies.Session };
                if (await api.SendAsync(SignOnCalls.SignOut()).ConfigureAwait(false) is { IsComplete: false } answer)
                {
                    throw new ApiException(StatusCodes.Status503ServiceUnavailable, string.Join(". ", answer.Notes));
                }
            }
        }
        catch (ApiException e) when (e.Status == StatusCodes.Status404NotFound)
        {
            // It has ended already.
        }
        catch (ApiException e)
        {
            throw new ApiException(e.Status, $"this browser is signed out, but the sign-in could not be ended everywhere: {e.Message}");
        }

        return ConsoleSite.SignInPath;
    }
}
