using System.Collections.Immutable;
using Kernel.Ids;

namespace Federation.Core.Bundles;

/// <summary>
/// Topics, groups and transactional ids of a tenant that have one home and move together. Its members are the federated topics that it <see cref="Covers"/>. One of them is
/// its commit log, whose home, mirrors and failover mode are those of the bundle. Immutable.
/// </summary>
/// <param name="Prefix">The bundle has all topics, groups and transactional ids whose names begin with it.</param>
/// <param name="Topics">Further topics, by the tenant's names. They need not exist.</param>
public sealed record FederatedBundle(TenantId Tenant, string Name, string Prefix, ImmutableArray<string> Topics)
{
    /// <summary>How the names of commit logs begin.</summary>
    public const string LogPrefix = "__bundle_commits.";

    /// <summary>When it was created, or got other named topics, in milliseconds since the Unix epoch. Its commit log may lack earlier transactions.</summary>
    public long ChangedMs { get; init; }

    /// <summary>The tenant's name for the commit log. It ends with the prefix, so that brokers find the log of a transactional id. Clients cannot use that topic.</summary>
    public string LogName => LogPrefix + Prefix;

    /// <summary>The commit log's name on the clusters.</summary>
    public string LogClusterName => QualifiedName.Of(Tenant, LogName);

    /// <summary>Whether a tenant's name for a topic is reserved for a commit log.</summary>
    public static bool IsLog(ReadOnlySpan<char> topic) => topic.StartsWith(LogPrefix, StringComparison.Ordinal);

    /// <summary>Whether a topic with this name belongs to the bundle. The topics that keep forks do not, although their names have the prefix.</summary>
    public bool Covers(string topic) => IsLog(topic) ? topic.AsSpan(LogPrefix.Length).SequenceEqual(Prefix)
        : (topic.StartsWith(Prefix, StringComparison.Ordinal) && !Homes.TopicFork.IsNameOfFork(topic)) || Topics.Contains(topic);

    /// <summary>The settings with which a commit log is created. Retention must not delete commits that a failover needs.</summary>
    internal static IReadOnlyDictionary<string, string> LogConfigs() => new Dictionary<string, string>
    {
        ["cleanup.policy"] = "delete", ["retention.ms"] = "-1", ["retention.bytes"] = "-1", ["segment.bytes"] = "16777216", ["max.message.bytes"] = "8388608",
    };

    /// <summary>How operators name the bundle in a command.</summary>
    internal string Arguments => Tenant == TenantId.Development ? Name : $"{Name} --tenant {Tenant}";

    /// <summary>Whether a group or a transactional id belongs to it, by the tenant's name.</summary>
    internal bool HasId(string id) => id.StartsWith(Prefix, StringComparison.Ordinal);
}
