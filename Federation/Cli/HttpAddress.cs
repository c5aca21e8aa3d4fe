namespace Federation.Cli;

/// <summary>The HTTP address of a region or of a schema registry, as users write it.</summary>
internal static class HttpAddress
{
    public const string Default = "http://127.0.0.1:8080";

    /// <summary>The address in FED_URL; without one, that of the first region of `fed up`.</summary>
    public static string FromEnvironment() => Environment.GetEnvironmentVariable("FED_URL") is { Length: > 0 } url ? url : Default;

    /// <summary>An http or https address; host:port is an http address. Throws <see cref="InvalidDataException"/> for anything else.</summary>
    public static Uri Parse(string text)
    {
        var isHostAndPort = text.Contains(':', StringComparison.Ordinal) && !text.Contains("://", StringComparison.Ordinal);
        return Uri.TryCreate(isHostAndPort ? $"http://{text}" : text, UriKind.Absolute, out var address) && address.Scheme is "http" or "https"
            ? address
            : throw new InvalidDataException($"'{text}' is not an http address; write it as {Default}");
    }
}
