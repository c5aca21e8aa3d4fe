namespace Kernel;

/// <summary>
/// Recognizes requests that a browser sends for a page of another origin. Any page can make a browser send a POST to this machine, so a service that asks for no credential
/// must refuse these.
/// </summary>
public static class WebOrigin
{
    /// <summary>Whether a page of another origin has caused a request. Programs other than browsers send neither of the first two headers.</summary>
    /// <param name="site">The header Sec-Fetch-Site. Unlike the others, it is also right behind a proxy that changes the host.</param>
    /// <param name="origin">The header Origin.</param>
    /// <param name="host">The header Host.</param>
    public static bool IsForeign(string? site, string? origin, string? host) => !string.IsNullOrEmpty(site)
        ? site is not ("same-origin" or "none")
        : !string.IsNullOrEmpty(origin) && !origin.EndsWith($"://{host}", StringComparison.OrdinalIgnoreCase);
}
