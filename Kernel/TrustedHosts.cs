using System.Collections.Frozen;

namespace Kernel;

/// <summary>
/// Protects a service that asks for no credential against DNS rebinding. The owner of a name can make it point to this machine, and a browser then lets that owner's page
/// read and write here, as a page of the same origin. The header Host still has that name. So browsers may use only names that strangers cannot control. Other
/// programs may use any name. Immutable.
/// </summary>
/// <param name="urls">The service's own addresses, and the origins that an operator has allowed.</param>
public sealed class TrustedHosts(IEnumerable<string> urls)
{
    private readonly FrozenSet<string> _names = urls.Select(static url => new Uri(url).IdnHost).ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>Why a request must not be served without a credential; null if it may.</summary>
    /// <param name="header">Returns a header of the request; null if it is absent.</param>
    public string? WhyRefused(Func<string, string?> header) => IsFromBrowser(header) && !IsTrusted(header("Host"))
        ? "a web page cannot use this address under another host name: open it as localhost or 127.0.0.1, or allow the name with `fed up --origin` or the setting http.origins"
        : null;

    /// <summary>
    /// A page that has no TLS sends none of the first two headers with GET. It may change the other two, but it cannot remove Accept-Language. The fetch of Node.js sends that
    /// header too, and differs from all browsers by sending Sec-Fetch-Mode alone.
    /// </summary>
    private static bool IsFromBrowser(Func<string, string?> header) => header("Sec-Fetch-Site") is not null || header("Origin") is not null
        || header("User-Agent")?.Contains("Gecko", StringComparison.Ordinal) == true || (header("Accept-Language") is not null && header("Sec-Fetch-Mode") is null);

    private bool IsTrusted(string? host) => Uri.TryCreate($"http://{host}", UriKind.Absolute, out var url) && url.UserInfo.Length == 0
        && (url.HostNameType is UriHostNameType.IPv4 or UriHostNameType.IPv6
            || url.Host is "localhost" || url.Host.EndsWith(".localhost", StringComparison.Ordinal) || _names.Contains(url.Host));
}
