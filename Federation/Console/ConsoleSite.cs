using Federation.WebConsole.Api;
using Federation.WebConsole.Pages;
using Federation.WebConsole.Records;
using Kernel;
using Microsoft.AspNetCore.Components.Web;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Federation.WebConsole;

/// <summary>
/// Answers the requests below /console: checks where they come from, finds the operator, and renders the page. It has no rights of its own, and keeps nothing between
/// requests. Thread-safe.
/// </summary>
public sealed partial class ConsoleSite(ConsoleOptions options)
{
    internal const string Root = "/console";
    internal const string SignInPath = Root + "/sign-in";
    internal const string SignOutPath = Root + "/sign-out";
    private const string PassPath = Root + "/pass";

    private readonly CookieSeal _seal = new(options.Secret.Span, options.Time);

    public async Task ServeAsync(HttpContext context)
    {
        var visit = new Visit(context, options, new(context, _seal, options.Time));
        Protect(context.Response.Headers, visit.Nonce);
        try
        {
            if (!await EmbeddedFiles.TryServeAsync(context).ConfigureAwait(false) && await ChoosePageAsync(visit).ConfigureAwait(false) is { } page)
            {
                await RenderAsync(page, visit).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException && context.RequestAborted.IsCancellationRequested)
        {
            // The user has left the page, or has cancelled a search.
        }
        catch (Exception e) when (!context.Response.HasStarted)
        {
            if (e is not ApiException)
            {
                LogFailed(options.Logger, e, context.Request.Path);
            }

            visit.Failure = e as ApiException ?? new(StatusCodes.Status500InternalServerError, "the console could not show this page; the region's log has the reason");
            await RenderAsync(typeof(FailurePage), visit).ConfigureAwait(false);
        }
    }

    /// <summary>Scripts need the nonce, not only this origin, because the same origin also serves tenants' records and schemas.</summary>
    private static void Protect(IHeaderDictionary headers, string nonce)
    {
        headers.ContentSecurityPolicy = $"default-src 'none'; script-src 'nonce-{nonce}'; style-src 'self'; img-src 'self'; font-src 'self'; connect-src 'self'; "
            + "form-action 'self'; base-uri 'none'; frame-ancestors 'none'";
        headers.XContentTypeOptions = "nosniff";
        headers.CacheControl = "no-store";
        headers["Referrer-Policy"] = "same-origin";
        headers["Cross-Origin-Opener-Policy"] = "same-origin";
        headers["Cross-Origin-Resource-Policy"] = "same-origin";
    }

    /// <summary>Returns null if the answer is complete without a page.</summary>
    private static async Task<Type?> ChoosePageAsync(Visit visit)
    {
        var (request, response) = (visit.Context.Request, visit.Context.Response);
        var path = request.Path.Value!.TrimEnd('/');
        if (visit.IsPost)
        {
            await ReadFormAsync(request).ConfigureAwait(false);
        }
        else if (!HttpMethods.IsGet(request.Method) && !HttpMethods.IsHead(request.Method))
        {
            response.Headers.Allow = "GET, HEAD, POST";
            throw new ApiException(StatusCodes.Status405MethodNotAllowed, $"the console does not take {request.Method}");
        }

        if (path == SignInPath)
        {
            return visit.IsPost ? await SignInAsync(visit).ConfigureAwait(false) : typeof(SignInPage);
        }

        if (path == SignOutPath && visit.IsPost)
        {
            return await FollowAsync(visit, ProviderSignIn.SignOutAsync(visit)).ConfigureAwait(false);
        }

        if (path == ProviderSignIn.StartPath)
        {
            return await FollowAsync(visit, ProviderSignIn.StartAsync(visit)).ConfigureAwait(false);
        }

        if (path.StartsWith(ProviderSignIn.CallbackPrefix, StringComparison.Ordinal))
        {
            var provider = path[ProviderSignIn.CallbackPrefix.Length..];
            return await FollowAsync(visit, ProviderSignIn.FinishAsync(visit, provider)).ConfigureAwait(false);
        }

        if (path == ProviderSignIn.DonePath)
        {
            return typeof(SignedInPage);
        }

        if (!await visit.IdentifyAsync(visit.Cookies.Token, visit.Cookies.Session).ConfigureAwait(false))
        {
            return Redirect(response, Address.Of($"/console/sign-in?next={visit.Here}"));
        }

        if (path == PassPath && visit.IsPost)
        {
            await visit.RequestPassAsync(visit.Need("tenant"), visit.Input("reason")).ConfigureAwait(false);
            return Redirect(response, Address.WithinConsole(visit["next"]));
        }

        if (path is UsageFile.Path or RecordDownload.Path)
        {
            await (path == UsageFile.Path ? UsageFile.ServeAsync(visit) : RecordDownload.ServeAsync(visit)).ConfigureAwait(false);
            return null;
        }

        return Routes.Find(path) ?? throw new ApiException(StatusCodes.Status404NotFound, $"the console has no page {request.Path}");
    }

    private static async Task ReadFormAsync(HttpRequest request)
    {
        if (WebOrigin.IsForeign(request.Headers["Sec-Fetch-Site"], request.Headers.Origin, request.Host.Value))
        {
            throw new ApiException(StatusCodes.Status403Forbidden, "a web page of another origin cannot send forms to the console");
        }

        // Parts of other forms would be written to temporary files.
        if (request.ContentType?.StartsWith("application/x-www-form-urlencoded", StringComparison.OrdinalIgnoreCase) != true)
        {
            throw new ApiException(StatusCodes.Status415UnsupportedMediaType, "a form has to be application/x-www-form-urlencoded");
        }

        if (request.HttpContext.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } size)
        {
            size.MaxRequestBodySize = Limits.MaxConsoleFormBytes;
        }

        try
        {
            await request.ReadFormAsync(request.HttpContext.RequestAborted).ConfigureAwait(false);
        }
        catch (Exception e) when (e is BadHttpRequestException or InvalidDataException or InvalidOperationException)
        {
            throw new ApiException((e as BadHttpRequestException)?.StatusCode ?? StatusCodes.Status400BadRequest, $"the form cannot be read: {e.Message}");
        }
    }

    private static async Task<Type?> SignInAsync(Visit visit)
    {
        var token = visit.Input("token")?.Trim() ?? "";
        if (!SessionCookies.CanHold(token) || !await visit.IdentifyAsync(token).ConfigureAwait(false))
        {
            visit.Failure = new(StatusCodes.Status403Forbidden, visit.WhyUnknown ?? "no operator has this token");
            return typeof(SignInPage);
        }

        visit.Cookies.KeepToken(token);
        return Redirect(visit.Context.Response, Address.WithinConsole(visit["next"]));
    }

    /// <summary>Redirects to the result of a step of <see cref="ProviderSignIn"/>, or shows why it has failed.</summary>
    private static async Task<Type?> FollowAsync(Visit visit, Task<string> step)
    {
        try
        {
            return Redirect(visit.Context.Response, await step.ConfigureAwait(false));
        }
        catch (ApiException e)
        {
            visit.Failure = e;
            return typeof(SignInPage);
        }
    }

    private static Type? Redirect(HttpResponse response, string address)
    {
        response.StatusCode = StatusCodes.Status303SeeOther;
        response.Headers.Location = address;
        return null;
    }

    private static async Task RenderAsync(Type page, Visit visit)
    {
        await using var renderer = new HtmlRenderer(visit, NullLoggerFactory.Instance);

        // Components continue on the renderer's dispatcher, so their code does not use ConfigureAwait(false).
        var html = await renderer.Dispatcher.InvokeAsync(async () => (await renderer.RenderComponentAsync(page)).ToHtmlString()).ConfigureAwait(false);
        var response = visit.Context.Response;
        response.StatusCode = visit.Failure?.Status ?? StatusCodes.Status200OK;
        response.ContentType = "text/html; charset=utf-8";
        await response.WriteAsync($"<!DOCTYPE html>\n{html}", visit.Context.RequestAborted).ConfigureAwait(false);
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "the console's page {Path} failed")]
    private static partial void LogFailed(ILogger logger, Exception cause, PathString path);
}
