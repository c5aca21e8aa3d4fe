using System.Globalization;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Api;

/// <summary>Builds the addresses of pages and of API requests. No name can change which route an address means. Pure.</summary>
internal static class Address
{
    /// <summary>Escapes the values in an address, and leaves out parameters without a value. Throws <see cref="ApiException"/> for a name that a path cannot have.</summary>
    public static string Of(FormattableString address)
    {
        object[] values = [.. address.GetArguments().Select(static value => Uri.EscapeDataString(value is bool flag ? flag ? "true" : "" : Convert.ToString(value, CultureInfo.InvariantCulture) ?? ""))];
        var parts = string.Format(CultureInfo.InvariantCulture, address.Format, values).Split('?');
        if (ControlCall.ProblemOf(parts[0]) is { } problem)
        {
            throw ApiException.Invalid(problem);
        }

        var query = parts.Length == 1 ? "" : string.Join('&', parts[1].Split('&').Where(static parameter => !parameter.EndsWith('=')));
        return query.Length == 0 ? parts[0] : $"{parts[0]}?{query}";
    }

    /// <summary>The address if it is one of the console's, else the overview. So a link cannot lead a user to another site after signing in.</summary>
    public static string WithinConsole(string? address) =>
        address is not null && (address.StartsWith("/console/", StringComparison.Ordinal) || address.StartsWith("/console?", StringComparison.Ordinal))
        && !address.AsSpan().ContainsAnyExceptInRange('!', '~') && !address.Split('?')[0].AsSpan().ContainsAny(".%\\")
            ? address
            : ConsoleSite.Root;

    public static string Tenant(string tenant, string? tab = null) => Of($"/console/tenant?tenant={tenant}&tab={tab}");

    public static string Topic(string tenant, string topic, string? tab = null, string? region = null) =>
        Of($"/console/topic?tenant={tenant}&topic={topic}&tab={tab}&region={region}");

    public static string Drill(string tenant, int number) => Of($"/console/drill?tenant={tenant}&number={number}");

    public static string Bundle(string tenant, string bundle) => Of($"/console/bundle?tenant={tenant}&bundle={bundle}");

    public static string Cluster(string cluster) => Of($"/console/cluster?cluster={cluster}");

    public static string Group(string tenant, string group) => Of($"/console/group?tenant={tenant}&group={group}");

    public static string Record(string tenant, string topic, int partition, long offset) =>
        Of($"/console/record?tenant={tenant}&topic={topic}&partition={partition}&offset={offset}");
}
