using System.Collections.Immutable;
using Kernel;
using Kernel.Ids;

namespace Federation.Core.Tenancy;

/// <summary>
/// Translates between a tenant's names and the names on the cluster: topic "orders" of tenant "acme" is "acme.orders" there. One instance per tenant and
/// connection; thread-safe. The names "", "." and ".." get no prefix, because the broker must refuse them, and with a prefix
/// they would be legal.
/// </summary>
public sealed class TenantNames
{
    // Kafka's own topics. A tenant has no topic of such a name: its clients would take it for the cluster's.
    private static readonly string[] InternalTopics = [OffsetsTopic, "__transaction_state", "__share_group_state"];

    // No topic's name has this character. So a client that names a commit log gets the cluster's answer for a topic that does not exist.
    private const string NoTopic = "#";

    // Follows an alias whose topic is not served, so that the alias does not mean an own topic with the same name.
    private const string Unserved = NoTopic + "shared";

    private readonly string _prefix;

    // The instance whose _asked applies.
    private readonly TenantNames _connection;
    private readonly Func<string, string?>? _regional;
    private ImmutableDictionary<string, string> _asked = ImmutableDictionary<string, string>.Empty;

    /// <param name="regional">
    /// Returns this region's regional topic for the plain name of an active-active topic (<see cref="Homes.ActiveActiveTopic"/>); null for any other name.
    /// </param>
    public TenantNames(TenantId tenant, Func<string, string?>? regional = null)
    {
        Tenant = tenant;
        _prefix = QualifiedName.PrefixOf(tenant);
        _regional = regional;
        _connection = this;
    }

    private TenantNames(TenantNames own, AttachedTopics attached)
        : this(own.Tenant, own._regional) => (_connection, Attached) = (own._connection, attached);

    /// <summary>The topics of other tenants that these names include.</summary>
    internal AttachedTopics Attached { get; } = AttachedTopics.None;

    /// <summary>The same connection's names, in which aliases mean the attached topics. Only for requests that change no topic.</summary>
    internal TenantNames With(AttachedTopics attached) => new(this, attached);

    /// <summary>
    /// Creates an instance for one connection. It remembers which active-active topics the client requested by plain name, and uses these names in responses.
    /// </summary>
    public TenantNames ForConnection() => _regional is null ? this : new(Tenant, _regional);

    /// <summary>The name of Kafka's metadata log, which is no topic but may not be made either.</summary>
    public const string MetadataTopic = "__cluster_metadata";

    internal const string OffsetsTopic = "__consumer_offsets";

    /// <summary>Whose names these are.</summary>
    public TenantId Tenant { get; }

    /// <summary>What stands before all names of the tenant on the clusters.</summary>
    public string Prefix => _prefix;

    /// <summary>The longest topic name that the tenant may choose, in characters: the cluster's limit without the prefix.</summary>
    public int MaxTopicChars => Limits.MaxTopicNameChars - _prefix.Length;

    /// <summary>Whether Kafka keeps a topic of this name for itself, or the name is that of a bundle's commit log.</summary>
    public static bool IsInternalTopic(string name) =>
        name.StartsWith("__", StringComparison.Ordinal) && (InternalTopics.Contains(name, StringComparer.Ordinal) || Bundles.FederatedBundle.IsLog(name));

    /// <summary>Whether the name is that of an internal topic or of the metadata log.</summary>
    public static bool IsKafkasOwn(string name) => name == MetadataTopic || IsInternalTopic(name);

    /// <summary>The tenant's topic as the cluster knows it.</summary>
    public string TopicToCluster(string name)
    {
        if (Attached.ByAlias(name) is { } shared)
        {
            return shared.IsServed ? shared.ClusterName : _prefix + name + Unserved;
        }

        if (Bundles.FederatedBundle.IsLog(name))
        {
            return _prefix + name + NoTopic;
        }

        if (IsNeverLegal(name) || _regional?.Invoke(name) is not { } regional)
        {
            return IsNeverLegal(name) ? name : _prefix + name;
        }

        var clusterName = _prefix + regional;
        ImmutableInterlocked.TryAdd(ref _connection._asked, clusterName, name);
        return clusterName;
    }

    /// <summary>The tenant's name for a topic of the cluster; see <see cref="ToTenant"/>.</summary>
    public string TopicToTenant(string clusterName) => AliasOf(clusterName) ?? PlainNameOf(clusterName)
        ?? (clusterName.EndsWith(NoTopic, StringComparison.Ordinal) && IsLog(clusterName) ? clusterName[_prefix.Length..^NoTopic.Length] : ToTenant(clusterName));

    /// <summary>Whether clients see a topic of the cluster: an attached one, or an own one other than a bundle's commit log.</summary>
    public bool Shows(string clusterName) => Owns(clusterName)
        ? !IsBehindAlias(clusterName) && (!IsLog(clusterName) || clusterName.EndsWith(NoTopic, StringComparison.Ordinal))
        : Attached.ByClusterName(clusterName) is not null;

    /// <summary>The plain name of an active-active topic, if this connection has asked for the cluster's topic by it; else null.</summary>
    public string? PlainNameOf(string clusterName) => _connection._asked.GetValueOrDefault(clusterName);

    /// <summary>
    /// The tenant's group as the cluster knows it. The empty group is legal where positions are merely stored, so it gets the prefix
    /// too, or all tenants would share it; calls in which Kafka refuses it use <see cref="MemberGroupToCluster"/>.
    /// </summary>
    public string GroupToCluster(string group) => _prefix + group;

    /// <summary>As <see cref="GroupToCluster"/> for the calls of group members, which Kafka refuses for the empty group.</summary>
    public string MemberGroupToCluster(string group) => group.Length == 0 ? group : _prefix + group;

    /// <summary>The tenant's transactional id as the cluster knows it; the empty one stays illegal.</summary>
    public string TransactionalIdToCluster(string id) => id.Length == 0 ? id : _prefix + id;

    /// <summary>Whether a name of the cluster (topic, group or transactional id) is this tenant's.</summary>
    public bool Owns(string clusterName) => clusterName.StartsWith(_prefix, StringComparison.Ordinal);

    /// <summary>
    /// The tenant's own name for a name of the cluster. Names that went there without a prefix because they are never legal come back as
    /// they are. Throws <see cref="ForeignNameException"/> for any other: ask <see cref="Owns"/> first where such names are expected.
    /// </summary>
    public string ToTenant(string clusterName) =>
        Owns(clusterName) ? clusterName[_prefix.Length..]
        : IsNeverLegal(clusterName) ? clusterName
        : throw new ForeignNameException($"the cluster answered tenant {Tenant} with '{clusterName}'");

    /// <summary>Whether a name stands on the cluster for an alias whose topic is not served.</summary>
    internal static bool IsUnserved(string? clusterName) => clusterName?.EndsWith(Unserved, StringComparison.Ordinal) == true;

    /// <summary>Whether <see cref="TopicToTenant"/> accepts a name.</summary>
    internal bool CanTranslate(string clusterName) => Owns(clusterName) || IsNeverLegal(clusterName) || AliasOf(clusterName) is not null;

    /// <summary>Whether an own topic has the name of an alias. Clients see it again when the sharing ends.</summary>
    internal bool IsBehindAlias(string clusterName) =>
        Owns(clusterName) && Attached.ByAlias(clusterName.AsSpan(_prefix.Length)) is not null;

    private string? AliasOf(string clusterName) => IsUnserved(clusterName) && Owns(clusterName)
        ? clusterName[_prefix.Length..^Unserved.Length]
        : Attached.ByClusterName(clusterName)?.Alias;

    private bool IsLog(string clusterName) => Owns(clusterName) && Bundles.FederatedBundle.IsLog(clusterName.AsSpan(_prefix.Length));

    private static bool IsNeverLegal(string name) => name is "" or "." or "..";
}
