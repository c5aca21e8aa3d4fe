using System.Globalization;
using System.Net;
using StackExchange.Redis;

namespace QuotaService.Service.Store;

/// <summary>
/// Reads the address of a Redis: a URL, `redis://user:password@host:port/database` (`rediss://` with TLS), or StackExchange.Redis' format,
/// `host:port,host:port,ssl=true,user=…,password=…`, which can also name replicas, or sentinels with `serviceName=…`.
/// </summary>
public static class RedisAddress
{
    /// <summary>The longest address.</summary>
    public const int MaxChars = 16 * 1024;

    private const int DefaultPort = 6379;
    private const string Forms = "write redis://user:password@host:port (rediss:// for TLS), or host:port,password=…";

    /// <summary>Whether an address contains a password.</summary>
    public static bool HasPassword(string text) => text.Contains("password=", StringComparison.OrdinalIgnoreCase) || text.Contains('@', StringComparison.Ordinal);

    /// <summary>Why an address cannot be used; null if it can. The reason does not quote the address, which may contain a password.</summary>
    public static string? WhyInvalid(string text) => Read(text.Trim()).Why is { } why ? $"{why}; {Forms}" : null;

    /// <summary>Throws <see cref="FormatException"/> if the address is invalid.</summary>
    internal static ConfigurationOptions Parse(string text) => Read(text.Trim()).Options ?? throw new FormatException($"the address of Redis {WhyInvalid(text)}");

    private static (ConfigurationOptions? Options, string? Why) Read(string text)
    {
        if (text.Length > MaxChars)
        {
            return (null, $"is longer than {MaxChars} characters");
        }

        // In the other format, a password may contain anything.
        var (options, why) = text.Split(',', '=')[0].Contains("://", StringComparison.Ordinal) ? ReadUrl(text) : ReadList(text);
        return options is null ? (null, why)
            : options.EndPoints.Count == 0 ? (null, "names no server")
            : options.EndPoints.OfType<DnsEndPoint>().Any(static server => Uri.CheckHostName(server.Host) == UriHostNameType.Unknown) ? (null, "names a server that is not host:port")
            : (options, null);
    }

    private static (ConfigurationOptions? Options, string? Why) ReadList(string text)
    {
        try
        {
            return (ConfigurationOptions.Parse(text), null);
        }
        catch (Exception e) when (e is ArgumentException or FormatException or OverflowException)
        {
            return (null, "has an unknown option, or an invalid value");
        }
    }

    private static (ConfigurationOptions? Options, string? Why) ReadUrl(string text)
    {
        if (!Uri.TryCreate(text, UriKind.Absolute, out var url) || url is not { Scheme: "redis" or "rediss", Host.Length: > 0, Port: not 0, Query: "", Fragment: "" })
        {
            return (null, "is not a URL of one Redis server without options (write characters such as @, / and # in a password as %40, %2F and %23)");
        }

        var options = new ConfigurationOptions { Ssl = url.Scheme == "rediss" };
        var port = url.Port < 0 ? DefaultPort : url.Port;
        options.EndPoints.Add(IPAddress.TryParse(url.IdnHost, out var address) ? new IPEndPoint(address, port) : new DnsEndPoint(url.IdnHost, port));
        if (url.UserInfo.Length > 0)
        {
            // As for redis-cli, a single word is the password.
            var parts = url.UserInfo.Split(':', 2);
            options.User = parts is [{ Length: > 0 } user, _] ? Uri.UnescapeDataString(user) : null;
            options.Password = Uri.UnescapeDataString(parts[^1]);
        }

        if (url.AbsolutePath.Trim('/') is { Length: > 0 } path)
        {
            if (!int.TryParse(path, NumberStyles.None, CultureInfo.InvariantCulture, out var database))
            {
                return (null, "has a path that is not the number of a database");
            }

            options.DefaultDatabase = database;
        }

        return (options, null);
    }
}
