using Kernel;
using Microsoft.AspNetCore.Http;

namespace Federation.Bridge.Http;

/// <summary>Lets the pages of the allowed origins use the routes (CORS), and keeps other pages from writing.</summary>
internal sealed class WebPages(IReadOnlyList<string> origins, TrustedHosts hosts)
{
    private const string HowToAllow = "allow it with `fed up --origin` or the setting http.origins";

    /// <summary>Sets the headers for browsers. Returns why the request is refused; null if it is not.</summary>
    public Problem? Admit(HttpContext context)
    {
        var (request, headers) = (context.Request, context.Response.Headers);
        headers.XContentTypeOptions = "nosniff";
        headers.CacheControl = "no-store";
        if (IsAllowed(request))
        {
            headers.AccessControlAllowOrigin = request.Headers.Origin;
            headers.AccessControlAllowCredentials = "true";
            headers.AccessControlExposeHeaders = $"Retry-After, {Writing.KeyWarning.Header}";
            return null;
        }

        // Other pages can cause a GET, but the browser does not show them its answer.
        return !HttpMethods.IsGet(request.Method) && WebOrigin.IsForeign(request.Headers["Sec-Fetch-Site"], request.Headers.Origin, request.Host.Value)
            ? ProblemKind.Forbidden.Because($"the request is from a web page of another origin; {HowToAllow}")
            : null;
    }

    /// <summary>Why a page needs a credential; null if it does not, or if the request is not from a page.</summary>
    public Problem? WhyNotOpen(HttpRequest request) =>
        !IsAllowed(request) && hosts.WhyRefused(name => request.Headers[name]) is { } why ? ProblemKind.Forbidden.Because($"without a credential, {why}") : null;

    /// <summary>Answers a browser that asks whether an allowed page may send a request. Returns false for all other requests.</summary>
    public bool AnswerPreflight(HttpContext context)
    {
        if (!HttpMethods.IsOptions(context.Request.Method) || !IsAllowed(context.Request))
        {
            return false;
        }

        Admit(context);
        var headers = context.Response.Headers;
        headers.AccessControlAllowMethods = "GET, POST";
        headers.AccessControlAllowHeaders = string.Concat(context.Request.Headers.AccessControlRequestHeaders.ToString().Where(static c => c is >= ' ' and <= '~'));
        headers.AccessControlMaxAge = "600";
        context.Response.StatusCode = StatusCodes.Status204NoContent;
        return true;
    }

    private bool IsAllowed(HttpRequest request) => origins.Count > 0 && request.Headers.Origin is [{ } origin] && origins.Contains(origin, StringComparer.OrdinalIgnoreCase);
}
