using System.Text.Json;
using System.Text.Json.Serialization;

namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/topics`: creates a federated topic.</summary>
public sealed record CreateTopicBody
{
    /// <summary>The tenant's name for the topic.</summary>
    public string? Name { get; init; }

    /// <summary>1 to 10,000. Absent: 1.</summary>
    public int? Partitions { get; init; }

    /// <summary>The region that accepts writes. Absent: the region that is asked.</summary>
    public string? Home { get; init; }

    /// <summary>Regions with a read-only copy at identical offsets.</summary>
    public string[]? Mirrors { get; init; }

    /// <summary>Regions that each write to their own topic with this name and replicate the others' topics. Use it instead of <see cref="Home"/>.</summary>
    public string[]? ActiveActive { get; init; }

    /// <summary>Whose topic it is. Absent: demo, the tenant of the development ports.</summary>
    public string? Tenant { get; init; }

    /// <summary>Topic settings by Kafka's names.</summary>
    public Dictionary<string, string>? Configs { get; init; }

    /// <summary>manual or auto: who decides that the home is lost, an operator or the control nodes. Absent: manual.</summary>
    public string? Failover { get; init; }

    /// <summary>Accept that an automatic failover to Apache Kafka may store a producer's last batches again.</summary>
    public bool? AcceptDuplicates { get; init; }

    /// <summary>Take over a topic that the home's cluster has already, with its records; its own number of partitions counts. 404 if there is none.</summary>
    public bool Adopt { get; init; }

    /// <summary>With <see cref="Adopt"/>: only check the request. The answer has the state "planned".</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool DryRun { get; init; }
}

/// <summary>Body of `PATCH /v1/topics/NAME`: changes to a topic.</summary>
public sealed record AlterTopicBody
{
    /// <summary>The value that returns a setting to the cluster's default.</summary>
    public const string DefaultValue = "default";

    /// <summary>Topic settings by Kafka's names, each with its new value or <see cref="DefaultValue"/>. Other settings stay.</summary>
    public Dictionary<string, string>? Configs { get; init; }

    /// <summary>The new number of partitions, more than now.</summary>
    public int? Partitions { get; init; }

    /// <summary>manual or auto: who decides that the home is lost, an operator or the control nodes.</summary>
    public string? Failover { get; init; }

    /// <summary>Accept that Apache Kafka may store records twice: after an automatic failover, or when the topic grows.</summary>
    public bool? AcceptDuplicates { get; init; }

    /// <summary>Regions that get a mirror of the topic. Other mirrors stay.</summary>
    public string[]? Mirrors { get; init; }

    /// <summary>Regions that also write to an active-active topic. The regions that write already continue.</summary>
    public string[]? ActiveActive { get; init; }
}

/// <summary>A topic, as all regions see it.</summary>
public sealed record TopicResource
{
    public required string Tenant { get; init; }
    public required string Name { get; init; }
    public required int Partitions { get; init; }
    public required string Home { get; init; }
    public required string[] Mirrors { get; init; }

    /// <summary>Rises whenever the home moves.</summary>
    public required long FencingEpoch { get; init; }
    public required Dictionary<string, string> Configs { get; init; }

    /// <summary>
    /// auto: if the home is lost, the control nodes give the topic another home. pending: they will do so once the home has confirmed this mode. Absent: only an
    /// operator can give it another home.
    /// </summary>
    public string? Failover { get; init; }

    /// <summary>
    /// "creating" until the home serves the topic and every mirror is open, then "ready"; "catching-up" while a mirror lacks older records; "failed" with a reason;
    /// "degraded" while the region of a mirror does not answer; "deleting" and "deleted" after a deletion.
    /// "local": a client has created it, and only its region has it. "shared": it belongs to another tenant.
    /// </summary>
    public required string State { get; init; }

    /// <summary>Why the state is what it is; absent when ready.</summary>
    public string? Reason { get; init; }

    /// <summary>OWNER/TOPIC, if this is the tenant's alias for a topic of another tenant.</summary>
    public string? SharedFrom { get; init; }

    /// <summary>The partitions in one region's cluster, from `GET /v1/topics/NAME/partitions`. `fed topic describe` adds them to its output.</summary>
    public PartitionResource[]? Layout { get; init; }

    /// <summary>If the request names an active-active topic: the topics of all its regions, including this one.</summary>
    public TopicResource[]? RegionalTopics { get; init; }

    /// <summary>Parts of the request that have no effect, or of the answer that may be out of date; absent if there are none.</summary>
    public string[]? Warnings { get; init; }
}

/// <summary>Answer of `GET /v1/topics`.</summary>
/// <param name="Topics">The federated topics. With `?shared=true`, also those that tenants have attached.</param>
public sealed record TopicList(TopicResource[] Topics)
{
    /// <summary>With `?local=true`: the topics that Kafka clients created, in all regions that have answered.</summary>
    public LocalTopicResource[]? Local { get; init; }

    /// <summary>With `?local=true`: the regions whose topics are missing in <see cref="Local"/>.</summary>
    public UnreachableRegion[]? Unreachable { get; init; }

    /// <summary>With `?groups=true`: the groups of those topics in this answer that have some.</summary>
    public TopicGroups[]? Groups { get; init; }

    /// <summary>With `?sort=size`: the topics of this answer, the largest first.</summary>
    public TopicSize[]? Sizes { get; init; }

    /// <summary>With `limit`. Federated and local topics share one order, by tenant and name.</summary>
    public PageResource? Page { get; init; }
}

/// <summary>A topic's size: that on the brokers or that in tiered storage, whichever is larger; absent if not measured.</summary>
public sealed record TopicSize(string Tenant, string Name, string Region, long? Bytes);

/// <summary>The consumer groups that read a topic. `GET /v1/groups?topic=NAME` lists them.</summary>
/// <param name="Groups">How many there are.</param>
/// <param name="LagRecords">The highest lag that one of them has in this topic; absent if none is known.</param>
/// <param name="LagSeconds">The same in seconds.</param>
public sealed record TopicGroups(string Tenant, string Topic, int Groups, long? LagRecords, double? LagSeconds);

/// <summary>A topic that is not federated: only one region's cluster has it. Other regions may have other topics with the same name.</summary>
public sealed record LocalTopicResource(string Tenant, string Name, int Partitions, string Region);

/// <summary>A region that has not answered.</summary>
public sealed record UnreachableRegion(string Region, string Reason);

/// <summary>One mirrored partition. Offsets are exclusive ends; -1: not known.</summary>
public sealed record MirrorResource
{
    public required string Tenant { get; init; }
    public required string Topic { get; init; }
    public required int Partition { get; init; }
    public required string Source { get; init; }
    public required string Region { get; init; }

    /// <summary>connecting, catching-up, following or failed.</summary>
    public required string State { get; init; }
    public required long SourceLogEnd { get; init; }
    public required long CopyLogEnd { get; init; }
    public required long LagRecords { get; init; }
    public required long LagMs { get; init; }

    /// <summary>Why it does not go on; absent when nothing is wrong.</summary>
    public string? Error { get; init; }
}

/// <summary>Answer of `GET /v1/mirrors`.</summary>
public sealed record MirrorList(MirrorResource[] Mirrors)
{
    /// <inheritdoc cref="PageResource"/>
    public PageResource? Page { get; init; }
}

/// <summary>All partitions that one region mirrors from another one.</summary>
/// <param name="Connecting">How many of them do not reach their home.</param>
/// <param name="Failed">How many have stopped.</param>
/// <param name="LagRecords">The sum of the known lags.</param>
/// <param name="LagMs">The highest lag; -1 if none is known.</param>
public sealed record MirrorLink(string Source, string Region, int Partitions, int Connecting, int Failed, long LagRecords, long LagMs);

/// <summary>Answer of `GET /v1/mirrors/links`.</summary>
/// <param name="Unknown">The regions that do not answer. The links to them are missing.</param>
public sealed record MirrorLinkList(MirrorLink[] Links, string[] Unknown);

/// <summary>The addresses of a region.</summary>
public sealed record RegionResource(string Name, string Kafka, string Broker, string Http, bool Ready);

/// <summary>Answer of `GET /v1/regions`.</summary>
public sealed record RegionList(RegionResource[] Regions);

/// <summary>A process of a region.</summary>
/// <param name="Name">The setting `node` of the process.</param>
/// <param name="Addresses">What the process has announced: its addresses, and what clients need to use them, by name.</param>
public sealed record NodeResource(string Region, string Name, Dictionary<string, string> Addresses)
{
    /// <summary>Those of the roles control, registry and http for which the process is the active one of its region.</summary>
    public string[]? Active { get; init; }
}

/// <summary>Answer of `GET /v1/nodes`.</summary>
public sealed record NodeList(NodeResource[] Nodes);

/// <summary>Answer of `GET /health`: degraded with the reasons in words, also while the status is 200.</summary>
public sealed record HealthResource(string Status, string Region, string[] Reasons);

/// <summary>An error, as RFC 9457 (application/problem+json).</summary>
/// <param name="Title">What kind of error.</param>
/// <param name="Detail">What is wrong, and what would be right.</param>
public sealed record Problem(string Title, int Status, string? Detail);

/// <summary>The JSON of the control API: camelCase, nulls left out.</summary>
[JsonSourceGenerationOptions(
    JsonSerializerDefaults.Web,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow)]
[JsonSerializable(typeof(CreateTopicBody))]
[JsonSerializable(typeof(AlterTopicBody))]
[JsonSerializable(typeof(TopicResource))]
[JsonSerializable(typeof(TopicList))]
[JsonSerializable(typeof(DeleteRecordsBody))]
[JsonSerializable(typeof(RecordDeletion))]
[JsonSerializable(typeof(SettingList))]
[JsonSerializable(typeof(MirrorList))]
[JsonSerializable(typeof(MirrorLinkList))]
[JsonSerializable(typeof(RegionList))]
[JsonSerializable(typeof(NodeList))]
[JsonSerializable(typeof(HealthResource))]
[JsonSerializable(typeof(Problem))]
[JsonSerializable(typeof(SetQuotasBody))]
[JsonSerializable(typeof(QuotaList))]
[JsonSerializable(typeof(QuotaUsageList))]
public sealed partial class ControlJson : JsonSerializerContext;
