using System.Globalization;
using Federation.Cli.Clusters;
using Kernel;
using Protocol.Contracts.Control;

namespace Federation.Cli.Machines;

/// <summary>The part of a machine's configuration that names its region's Apache Kafka, with the files that it needs.</summary>
internal sealed class KafkaSection
{
    private static readonly string[] Mechanisms =
        ["PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", TokenSettings.OAuthBearer, TokenSettings.MskIam];

    private readonly List<string> _lines = ["# The region has no brokers of its own.", "cluster: kafka", "kafka:"];
    private readonly string _region;

    private KafkaSection(string region, AddClusterBody client)
    {
        _region = region;
        var security = client.SecurityProtocol switch
        {
            null or "PLAINTEXT" => "open",
            "SSL" => "tls",
            "SASL_SSL" => "sasl",
            "SASL_PLAINTEXT" => "sasl-plaintext",
            _ => throw Refused("security.protocol is PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL"),
        };
        var tokens = TokenSettings.Read((client.Tokens ?? []).GetValueOrDefault).For(client.SaslMechanism, client.Bootstrap);
        Check(client, tokens, security);
        _lines.Add($"  bootstrap: [{string.Join(", ", client.Bootstrap!.Select(Quoted))}]");
        Add("security", security);
        Add("mechanism", client.SaslMechanism);
        Add("user", client.Username);
        Add("password", client.Password);
        foreach (var (name, value) in (tokens with { Authority = null }).ToDictionary())
        {
            Add(name, value);
        }

        AddFile(TokenSettings.AuthorityName, tokens.Authority);
        AddFile("authority", client.Authority);
        AddFile("certificate", client.Certificate);
        AddFile("key", client.Key);
    }

    /// <summary>The texts of the files, by their names.</summary>
    public Dictionary<string, string> Files { get; } = [];

    /// <summary>The sections of the regions on Apache Kafka, by region. Throws <see cref="CliException"/> for invalid options.</summary>
    /// <param name="brokers">The values of --kafka.</param>
    /// <param name="files">The values of --command-config.</param>
    public static Dictionary<string, KafkaSection> Read(FederationLayout layout, string[] brokers, string[] files, Action<string> warn)
    {
        var addresses = ByRegion(layout, "--kafka", "HOST:PORT,HOST:PORT", brokers);
        var paths = ByRegion(layout, "--command-config", "FILE", files);
        return addresses.Keys.Union(paths.Keys).ToDictionary(static region => region, region =>
        {
            var client = paths.TryGetValue(region, out var path) ? ClientProperties.Read(path, warn) : new();
            var bootstrap = ClientProperties.Addresses(addresses.GetValueOrDefault(region)) ?? client.Bootstrap;
            return new KafkaSection(region, client with { Bootstrap = bootstrap });
        });
    }

    public override string ToString() => string.Join('\n', _lines);

    private static Dictionary<string, string> ByRegion(FederationLayout layout, string option, string form, string[] texts)
    {
        var (names, values) = (layout.Regions.Select(static region => region.Name).ToList(), new Dictionary<string, string>());
        foreach (var text in texts)
        {
            var named = names is [var only] && !text.Contains('=', StringComparison.Ordinal) ? $"{only}={text}" : text;
            if (named.Split('=', 2) is not [var name, var value] || !names.Contains(name, StringComparer.OrdinalIgnoreCase)
                || !values.TryAdd(name.ToLowerInvariant(), value))
            {
                throw new CliException(
                    $"{option} {text}: write REGION={form}, at most once for each of {string.Join(", ", names)}", ExitCode.Usage);
            }
        }

        return values;
    }

    private static bool IsAddress(string text) => text.LastIndexOf(':') is > 0 and var colon
        && ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0
        && Uri.CheckHostName(text[..colon]) is var kind and not UriHostNameType.Unknown && (kind != UriHostNameType.IPv6 || text[0] == '[');

    private void Check(AddClusterBody client, TokenSettings tokens, string security)
    {
        if (client.Bootstrap is not { Length: > 0 } || !Array.TrueForAll(client.Bootstrap, IsAddress))
        {
            throw Refused($"name its brokers, as --kafka {_region}=kafka-1.example:9093,kafka-2.example:9093");
        }

        var hasSasl = security.StartsWith("sasl", StringComparison.Ordinal);
        if (hasSasl && !Mechanisms.Contains(client.SaslMechanism))
        {
            throw Refused($"sasl.mechanism is one of {string.Join(", ", Mechanisms)}");
        }

        if (hasSasl && client.SaslMechanism != TokenSettings.MskIam && (client.Username is null || client.Password is null))
        {
            throw Refused($"{client.SaslMechanism} needs a user name and a password");
        }

        if ((client.Certificate is null) != (client.Key is null))
        {
            throw Refused("a client certificate needs both the certificate and its key");
        }

        if (tokens.FindMistake(client.SaslMechanism, hasTls: security is "tls" or "sasl") is var (setting, reason))
        {
            throw Refused($"{setting} {reason}");
        }
    }

    private void Add(string name, string? value)
    {
        if (value is not null)
        {
            _lines.Add($"  {name}: {Quoted(value)}");
        }
    }

    private void AddFile(string name, string? text)
    {
        if (text is not null)
        {
            Files[$"kafka-{name}.pem"] = text;
            Add(name, $"kafka-{name}.pem");
        }
    }

    private string Quoted(string value) => value.Any(static c => char.IsControl(c) || c is '\u2028' or '\u2029')
        ? throw Refused("a setting has a line break or another control character")
        : $"'{value.Replace("'", "''", StringComparison.Ordinal)}'";

    private CliException Refused(string reason) => new($"the Apache Kafka of {_region}: {reason}", ExitCode.Usage);
}
