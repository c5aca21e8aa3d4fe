using Kernel.Ids;
using Protocol.Wire.Records;

namespace Protocol.Transport.Clusters;

/// <summary>
/// Translates between the federation's qualified names and those of an imported cluster, which has one tenant's names without the prefix: "legacy.orders" is "orders"
/// there. Reserved names, such as "__consumer_offsets", are not the tenant's and stay as they are. If the tenant uses such a name, it keeps its prefix on the
/// cluster, so that no two names become one. <see cref="ImportedMessages"/> applies this to requests and answers. Immutable.
/// </summary>
public sealed class ImportedNames(TenantId tenant)
{
    /// <summary>The beginning of the names of Federation's own topics, groups and transactional ids on any cluster.</summary>
    public const string OwnPrefix = "__federation";

    private readonly ExcludedNames _excluded = new(null);

    /// <summary>The only tenant of the cluster.</summary>
    public TenantId Tenant => tenant;

    /// <summary>Further reserved names, as a list of <see cref="ExcludedNames"/>; null for none.</summary>
    public string? Excluded
    {
        get;
        init => (field, _excluded) = (value, new(value));
    }

    /// <summary>The beginning of the tenant's qualified names.</summary>
    internal string Prefix { get; } = QualifiedName.PrefixOf(tenant);

    /// <summary>Further reserved names: the topics and groups of the cluster that are not the tenant's; null for none.</summary>
    internal (HashSet<string> Topics, HashSet<string> Groups)? Foreign { get; init; }

    /// <summary>Whether brokers or their tools own the topic with this name on a cluster. Kafka does not mark these as internal.</summary>
    public static bool IsOfBrokers(ReadOnlySpan<char> name) =>
        name is "__remote_log_metadata" or "__CruiseControlMetrics" or "_confluent-tier-state" or "_confluent-metrics"
            or "__amazon_msk_canary" or "__amazon_msk_canary_state"
        || name.StartsWith("__KafkaCruiseControl", StringComparison.Ordinal)
        || name.StartsWith("strimzi.cruisecontrol.", StringComparison.Ordinal);

    /// <summary>A topic's name on the cluster. Throws <see cref="IOException"/> if the name is neither the tenant's nor reserved.</summary>
    public string TopicToCluster(string name) => ToCluster(name, isTopic: true);

    /// <summary>The same for a group or a transactional id.</summary>
    public string GroupToCluster(string name) => ToCluster(name, isTopic: false);

    /// <summary>The name in the federation of one of the cluster's topics.</summary>
    public string TopicToFederation(string name) => IsReserved(name, isTopic: true) ? name : Prefix + name;

    /// <summary>The same for a group or a transactional id.</summary>
    public string GroupToFederation(string name) => IsReserved(name, isTopic: false) ? name : Prefix + name;

    private string ToCluster(string name, bool isTopic) =>
        IsReserved(name, isTopic) ? name
        : name.StartsWith(Prefix, StringComparison.Ordinal) ? name[Prefix.Length..]
        : throw new IOException($"'{name}' is not a name of tenant {tenant}, and an imported cluster has no other tenant");

    /// <summary>Whether a name is the same on both sides: it is reserved, or consists of the tenant's prefix, any number of times, and a reserved name.</summary>
    private bool IsReserved(ReadOnlySpan<char> name, bool isTopic)
    {
        while (name.StartsWith(Prefix, StringComparison.Ordinal))
        {
            name = name[Prefix.Length..];
        }

        if (Foreign is var (topics, groups) && (isTopic ? topics : groups).GetAlternateLookup<ReadOnlySpan<char>>().Contains(name))
        {
            return true;
        }

        // Brokers must refuse the names "", "." and "..". The cluster may have a topic "_schemas" of another schema registry, to which ours must not write.
        return name.IsEmpty || name.StartsWith(OwnPrefix, StringComparison.Ordinal) || _excluded.Contains(name, isTopic) || (isTopic
            && (name is "." or ".." or "__consumer_offsets" or "__transaction_state" or "__share_group_state" or "__cluster_metadata" or "_schemas"
                || name.StartsWith(CommitLog.NamePrefix, StringComparison.Ordinal) || IsOfBrokers(name)));
    }
}
