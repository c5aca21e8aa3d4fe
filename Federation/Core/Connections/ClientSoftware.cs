using System.Globalization;

namespace Federation.Core.Connections;

/// <summary>The library with which a client connects, as the client names it (KIP-511). Both are empty for older clients, which do not name it. Immutable.</summary>
public sealed record ClientSoftware(string Name, string Version)
{
    /// <summary>A client that does not name its library.</summary>
    public static ClientSoftware Unknown { get; } = new("", "");

    /// <summary>
    /// Whether the client works with several brokers at one address. Others do not: older versions of librdkafka take them for one broker whose id keeps changing, and
    /// librdkafka and KafkaJS would list each consumer group once for each of them.
    /// </summary>
    public bool AcceptsAliases => Name is "apache-kafka-java" or "sarama";

    /// <summary>Whether it is the gateway's own client, with which it serves HTTP and gRPC. That cannot change regions.</summary>
    internal bool IsOwn() => Name is "federation-http" or "federation-grpc";

    /// <summary>Whether the client is librdkafka or is built on it. Such libraries say so in their name or their version.</summary>
    public bool IsLibrdkafka() => Name.StartsWith("confluent-kafka-", StringComparison.Ordinal)
        || Name.Contains("rdkafka", StringComparison.Ordinal) || Version.Contains("rdkafka", StringComparison.Ordinal);

    /// <summary>
    /// Whether the client, with its default settings, has to be restarted when all brokers that it knows are lost. Otherwise it connects to its bootstrap servers
    /// again. Null: not known.
    /// </summary>
    public bool? NeedsRestart
    {
        get
        {
            if (Release() is not { } release)
            {
                return null;
            }

            // KIP-1102 made this the default. librdkafka has it since 2.11, as do the libraries that are built on it.
            if (Name == "apache-kafka-java")
            {
                return release.Major < 4;
            }

            var hasSameVersions = Name == "librdkafka" || Name.StartsWith("confluent-kafka-", StringComparison.Ordinal);
            return hasSameVersions && release.CompareTo((2, 11)) >= 0 ? false : null;
        }
    }

    /// <summary>Whether, by default, it keeps only its bootstrap servers after five minutes without metadata (KIP-1102).</summary>
    internal bool ForgetsBrokers()
    {
        // A library with its own version numbers adds that of librdkafka.
        const string marker = "rdkafka-";
        var at = Version.LastIndexOf(marker, StringComparison.Ordinal);
        var core = at < 0 ? this : this with { Version = Version[(at + marker.Length)..] };
        return Name == "apache-kafka-java" ? Release()?.Major >= 4 : IsLibrdkafka() && core.Release()?.CompareTo((2, 16)) >= 0;
    }

    private (int Major, int Minor)? Release() => Version.Split('.', '-') is [var first, var second, ..]
        && int.TryParse(first, NumberStyles.None, CultureInfo.InvariantCulture, out var major)
        && int.TryParse(second, NumberStyles.None, CultureInfo.InvariantCulture, out var minor) ? (major, minor) : null;
}

/// <summary>Clients that are connected to a region's gateways.</summary>
/// <param name="Connections">How many connections they have.</param>
public sealed record ConnectedClients(string Tenant, ClientSoftware Software, int Connections)
{
    // The processes of all regions send these names to each other, so together they must stay small.
    private const int MaxPrincipals = 10_000;
    private const int MaxNameChars = 100;

    /// <summary>The principals of these clients, as ACLs name them. Empty if they are not known.</summary>
    public IReadOnlyList<string> Principals { get; init; } = [];

    /// <summary>The same clients with these principals. Very long names are left out.</summary>
    public ConnectedClients WithPrincipals(IEnumerable<string> principals) =>
        this with { Principals = [.. principals.Where(static name => name.Length <= MaxNameChars).Distinct().Order(StringComparer.Ordinal)] };

    /// <summary>The clients of all tenants. If they have too many principals together, the last ones are without.</summary>
    public static IReadOnlyList<ConnectedClients> Limit(IEnumerable<ConnectedClients> all)
    {
        var left = MaxPrincipals;
        return [.. all.Select(clients => (left -= clients.Principals.Count) >= 0 ? clients : clients with { Principals = [] })];
    }
}
