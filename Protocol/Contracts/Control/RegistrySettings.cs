namespace Protocol.Contracts.Control;

/// <summary>
/// The settings of a schema registry's clients. Every region answers for all schemas, so they get the addresses of several, also without
/// a standby. Pure.
/// </summary>
internal static class RegistrySettings
{
    /// <summary>
    /// The lines that end a configuration of <see cref="ClientConfigs"/>. Java's serializers share the settings of their Kafka client.
    /// Other libraries refuse settings that are not their own, so they get a comment.
    /// </summary>
    /// <param name="regions">In the order in which clients try them.</param>
    public static string Of(string kind, IssuedCredential c, IEnumerable<string> regions, string caFile)
    {
        var urls = string.Join(',', regions.Select(region => c.Registries?.GetValueOrDefault(region)).OfType<string>());
        if (urls.Length == 0)
        {
            return c.Standby is null ? "" : ClientConfigs.Comment(kind, "schema registry: list the URLs of both regions");
        }

        // Clients try their next address only after a timeout.
        var (user, ca) = ($"basic.auth.user.info={c.Username}:{c.Password}", AuthorityOf(c));
        if (kind == "java")
        {
            return $"""
                schema.registry.url={urls}
                basic.auth.credentials.source=USER_INFO
                {user}
                http.connect.timeout.ms=2000
                http.read.timeout.ms=5000

                """ + (ca is null ? "" : $"""
                schema.registry.ssl.truststore.type=PEM
                schema.registry.ssl.truststore.certificates={ca.ReplaceLineEndings("\\n")}

                """);
        }

        var trust = ca is null ? "" : $" {(kind == "dotnet" ? "schema.registry." : "")}ssl.ca.location={caFile}";
        var settings = kind == "dotnet" ? $"schema.registry.{user} schema.registry.request.timeout.ms=5000{trust}"
            : $"{user}{trust} (with a timeout of 5 s for each address)";
        return ClientConfigs.Comment(kind, $"schema registry: schema.registry.url={urls} {settings}");
    }

    /// <summary>The CA certificates that the registry's clients have to trust; null if they need none.</summary>
    public static string? AuthorityOf(IssuedCredential c) =>
        c.Registries?.Values.Any(static url => url?.StartsWith("https:", StringComparison.Ordinal) == true) == true ? c.Ca : null;
}
