using System.Text.Json.Serialization;
using Federation.Control.Clusters;
using Federation.Control.Topics.Inventory;
using Federation.Core.Consumers;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Measurements;
using Federation.Core.Settings;
using Federation.Core.TenantMoves;
using Federation.Core.Usage;
using Protocol.Contracts.Control;

namespace Federation.Control.Measurements;

/// <summary>
/// A request to a region's active control node about its measurements or its stored usage. A closed hierarchy. It is sent to other processes as JSON, so kinds and members are
/// added, never changed.
/// </summary>
[JsonPolymorphic(TypeDiscriminatorPropertyName = "kind")]
[JsonDerivedType(typeof(NoteTraffic), "noteTraffic")]
[JsonDerivedType(typeof(NoteApplications), "noteApplications")]
[JsonDerivedType(typeof(ReadApplications), "readApplications")]
[JsonDerivedType(typeof(ReadRegion), "readRegion")]
[JsonDerivedType(typeof(ReadTenants), "readTenants")]
[JsonDerivedType(typeof(ReadBusiest), "readBusiest")]
[JsonDerivedType(typeof(ReadTopics), "readTopics")]
[JsonDerivedType(typeof(ReadTopic), "readTopic")]
[JsonDerivedType(typeof(ReadBrokers), "readBrokers")]
[JsonDerivedType(typeof(Examine), "examine")]
[JsonDerivedType(typeof(ListSheets), "listSheets")]
[JsonDerivedType(typeof(ReadSheets), "readSheets")]
[JsonDerivedType(typeof(WriteSheets), "writeSheets")]
[JsonDerivedType(typeof(ReadClusters), "readClusters")]
[JsonDerivedType(typeof(CheckCluster), "checkCluster")]
[JsonDerivedType(typeof(ReadTenant), "readTenant")]
[JsonDerivedType(typeof(ReadContents), "readContents")]
[JsonDerivedType(typeof(ReadPassedClients), "readPassedClients")]
[JsonDerivedType(typeof(FindDirectClients), "findDirectClients")]
[JsonDerivedType(typeof(FindOldFormats), "findOldFormats")]
[JsonDerivedType(typeof(PlanTenantMove), "planTenantMove")]
[JsonDerivedType(typeof(ReadTenantMoves), "readTenantMoves")]
[JsonDerivedType(typeof(CheckOffsetLimits), "checkOffsetLimits")]
[JsonDerivedType(typeof(UnmarkCommits), "unmarkCommits")]
[JsonDerivedType(typeof(PlanTakeOver), "planTakeOver")]
[JsonDerivedType(typeof(ReadSettings), "readSettings")]
[JsonDerivedType(typeof(CheckStore), "checkStore")]
[JsonDerivedType(typeof(ReadInventory), "readInventory")]
[JsonDerivedType(typeof(Administer), "administer")]
public abstract record MeasureCall
{
    private MeasureCall()
    {
    }

    /// <summary>Adds what the gateways of a process have counted.</summary>
    public sealed record NoteTraffic(TrafficReport Report) : MeasureCall;

    /// <summary>Replaces the applications that a process has reported for some tenants, or with null for all.</summary>
    public sealed record NoteApplications(string Node, IReadOnlyList<string>? Tenants, Core.Clients.RegionClients Clients) : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.Clients"/>: those of a tenant, or with null of all.</summary>
    public sealed record ReadApplications(string? Tenant) : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.Region"/> and <see cref="MeasureAnswer.Links"/>.</summary>
    public sealed record ReadRegion(Audience Audience, bool WithSamples) : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.Tenants"/>.</summary>
    public sealed record ReadTenants(Audience Audience) : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.Topics"/>: the busiest, and then the largest.</summary>
    public sealed record ReadBusiest(Audience Audience, int Limit) : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.Topics"/>: those of some topics that the region knows.</summary>
    public sealed record ReadTopics(IReadOnlyList<string> ClusterNames) : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.Topic"/>. The plain name of an active-active topic means the region's own part.</summary>
    public sealed record ReadTopic(string Tenant, string Name) : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.Inventory"/>: what the node remembers of a cluster in any region.</summary>
    public sealed record ReadInventory(string Cluster) : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.Brokers"/>.</summary>
    public sealed record ReadBrokers : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.Findings"/> and <see cref="MeasureAnswer.Readings"/>.</summary>
    public sealed record Examine(Audience Audience) : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.Versions"/>: the sheets of these days, including both.</summary>
    public sealed record ListSheets(DateOnly From, DateOnly To) : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.Sheets"/>: those that can be read.</summary>
    public sealed record ReadSheets(IReadOnlyList<SheetId> Ids) : MeasureCall;

    /// <summary>Stores the sheets that are newer than the node's own.</summary>
    public sealed record WriteSheets(IReadOnlyList<UsageSheet> Sheets) : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.Clusters"/>. The brokers are asked now.</summary>
    public abstract record OfClusters : MeasureCall;

    /// <summary>Asks the region's clusters.</summary>
    /// <param name="Name">Null for all of them.</param>
    /// <param name="IsPing">Only find out whether the named cluster answers, which is cheap for a large one too.</param>
    public sealed record ReadClusters(string? Name, bool IsPing = false) : OfClusters;

    /// <summary>Returns <see cref="MeasureAnswer.Tenant"/> instead.</summary>
    public sealed record ReadTenant(string Tenant) : OfClusters;

    /// <summary>Returns <see cref="MeasureAnswer.Admin"/> instead.</summary>
    internal sealed record Administer(string Cluster, AdminCall Call) : OfClusters;

    /// <summary>Checks a cluster that is to be added. Its credentials are encrypted, as in the ledger.</summary>
    public sealed record CheckCluster(FederatedCluster Cluster) : OfClusters;

    /// <summary>Returns <see cref="MeasureAnswer.Contents"/> instead: what a cluster has that is to become a tenant.</summary>
    public sealed record ReadContents(FederatedCluster Cluster, string Tenant) : OfClusters;

    /// <summary>Returns <see cref="MeasureAnswer.Passed"/>.</summary>
    public sealed record ReadPassedClients(string Tenant) : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.DirectClients"/>: the cluster's clients without those of all regions' gateways.</summary>
    public sealed record FindDirectClients(string Tenant, string Cluster, Core.Importing.PassedClients Passed) : OfTenantMoves;

    /// <summary>Returns <see cref="MeasureAnswer.HasOldFormats"/> for a topic's qualified name.</summary>
    public sealed record FindOldFormats(string Topic, string Cluster) : OfTenantMoves;

    /// <summary>About the moves of tenants between the region's clusters.</summary>
    public abstract record OfTenantMoves : MeasureCall;

    /// <summary>Returns <see cref="MeasureAnswer.Outlook"/>, or the problem if a cluster does not answer.</summary>
    public sealed record PlanTenantMove(string Tenant, string Cluster) : OfTenantMoves
    {
        public TenantMoveOptions? Options { get; init; }
    }

    /// <summary>Returns <see cref="MeasureAnswer.Objection"/> if Apache Kafka cannot take the offsets of one of these topics.</summary>
    public sealed record CheckOffsetLimits(string Tenant, IReadOnlyList<string> ClusterNames) : OfTenantMoves;

    /// <summary>Takes the times out of copied commits. Returns <see cref="MeasureAnswer.Objection"/> if groups keep them.</summary>
    /// <param name="Version">A version of the ledger in which the cluster is released.</param>
    public sealed record UnmarkCommits(string Cluster, long Version) : OfTenantMoves;

    /// <summary>Returns <see cref="MeasureAnswer.Moves"/> and <see cref="MeasureAnswer.OldCopies"/>.</summary>
    public sealed record ReadTenantMoves : OfTenantMoves;

    /// <summary>Returns <see cref="MeasureAnswer.Outlook"/>, or the problem if that cluster does not answer.</summary>
    public sealed record PlanTakeOver(string Tenant, string Cluster) : OfTenantMoves;

    /// <summary>Returns <see cref="MeasureAnswer.Settings"/>: those of all groups, and of these topics.</summary>
    public sealed record ReadSettings(IReadOnlyList<string> ClusterNames) : OfTenantMoves;

    /// <summary>Returns <see cref="MeasureAnswer.Objection"/> for a <see cref="Core.Removal.StoreCheck"/>.</summary>
    internal sealed record CheckStore(string Tenant, Guid TopicId) : OfTenantMoves;
}

/// <summary>A region's answer to a <see cref="MeasureCall"/>, which says which members are set.</summary>
public sealed record MeasureAnswer
{
    /// <summary>Why the answer is incomplete; null if it is complete.</summary>
    public string? Problem { get; init; }

    [JsonInclude]
    internal AdminAnswer? Admin { get; init; }

    public RegionTraffic? Region { get; init; }

    public IReadOnlyList<LinkTraffic> Links { get; init; } = [];

    public IReadOnlyList<TenantTraffic> Tenants { get; init; } = [];

    public IReadOnlyList<TopicTraffic> Topics { get; init; } = [];

    /// <summary>Null if the region does not know the topic.</summary>
    public TopicInRegion? Topic { get; init; }

    public IReadOnlyList<BrokerResource> Brokers { get; init; } = [];

    public IReadOnlyList<UnmirroredTopic> Inventory { get; init; } = [];

    public IReadOnlyList<ClusterFacts> Clusters { get; init; } = [];

    public Core.Clients.RegionClients? Clients { get; init; }

    public Core.Clients.TenantFacts? Tenant { get; init; }

    public Core.Importing.ClusterContents? Contents { get; init; }

    public Core.Importing.PassedClients? Passed { get; init; }

    public IReadOnlyList<DirectClient>? DirectClients { get; init; }

    /// <summary>Whether records in the formats before Kafka 0.11 were found.</summary>
    public bool HasOldFormats { get; init; }

    public RegionSettings? Settings { get; init; }

    public MoveOutlook? Outlook { get; init; }

    /// <summary>What a check has found; null for nothing.</summary>
    public string? Objection { get; init; }

    public IReadOnlyList<MoveProgress> Moves { get; init; } = [];

    public IReadOnlyList<OldCopyProblem> OldCopies { get; init; } = [];

    public IReadOnlyList<Finding> Findings { get; init; } = [];

    /// <summary>The mirrored topics that groups outside bundles read in the region.</summary>
    public IReadOnlyList<GroupReading> Readings { get; init; } = [];

    public IReadOnlyList<SheetVersion> Versions { get; init; } = [];

    public IReadOnlyList<UsageSheet> Sheets { get; init; } = [];
}
