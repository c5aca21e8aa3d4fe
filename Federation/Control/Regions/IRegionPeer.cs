using System.Collections.ObjectModel;
using Federation.Core.Connections;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.Verification;
using Kernel.Ids;
using Protocol.Contracts.Control;
using Protocol.Contracts.Quotas;
using Protocol.Wire;

namespace Federation.Control.Regions;

/// <summary>A region's report on itself.</summary>
/// <param name="Mirrors">The region's mirrors of other regions' topics.</param>
/// <param name="Unready">
/// Topics, by their names on the clusters, that the region as their home still has to create, or still has to remove. The value is the problem, or null if
/// there is none.
/// </param>
/// <param name="Findings">The problems that the control node's process knows without asking; empty when there are none.</param>
public sealed record RegionReport(IReadOnlyList<PartitionMirrorStatus> Mirrors, IReadOnlyDictionary<string, string?> Unready, IReadOnlyList<Finding> Findings)
{
    /// <summary>The findings that need an operator, as sentences.</summary>
    public IReadOnlyList<string> Troubles => Finding.ToSentences(FindingSummary.Of(Findings));

    /// <summary>Since when the region has not answered, in milliseconds since the Unix epoch; null when it does.</summary>
    public long? SilentSinceMs { get; init; }

    /// <summary>The bytes that tenants with a quota for storage store in the region; a tenant is missing while that is unknown.</summary>
    public IReadOnlyDictionary<string, long> Stored { get; init; } = ReadOnlyDictionary<string, long>.Empty;

    /// <summary>The clients of the region's gateways.</summary>
    public IReadOnlyList<ConnectedClients> Clients { get; init; } = [];

    /// <summary>What the region's gateways know about homes in other regions; null if the region does not answer.</summary>
    public GatewayReport? Gateways { get; init; }

    /// <summary>The report on a region that cannot be reached.</summary>
    public static RegionReport Unreachable(string why) => new([], new Dictionary<string, string?>(), [FindingKind.RegionUnreachable.About(FindingSubject.OwnRegion, why)]);
}

/// <summary>A cluster's answer to whether it would create a topic. UNSUPPORTED_VERSION: it cannot have a replica of such a topic.</summary>
/// <param name="Partitions">With TOPIC_ALREADY_EXISTS, the number of partitions of the existing topic; else 0.</param>
public sealed record TopicVerdict(ErrorCode Error, string? Message, int Partitions)
{
    /// <summary>With TOPIC_ALREADY_EXISTS, the id of the existing topic; null if the region does not say.</summary>
    public Guid? TopicId { get; init; }
}

/// <summary>A cluster's answer to a change of a topic's settings.</summary>
/// <param name="Configs">The topic's own settings, without the cluster's defaults; empty with an error.</param>
public sealed record SettingsAnswer(ErrorCode Error, string? Message, IReadOnlyDictionary<string, string> Configs)
{
    /// <summary>If the change sets min.insync.replicas: the lowest number of replicas among the topic's partitions. Otherwise 0.</summary>
    public int Replicas { get; init; }

    internal static SettingsAnswer Refused(ErrorCode error, string? message) => new(error, message, ReadOnlyDictionary<string, string>.Empty);
}

/// <summary>A region as the control nodes of all regions see it. It runs in this process or on another machine. Every call has a time limit. Thread-safe.</summary>
public interface IRegionPeer
{
    RegionId Region { get; }

    /// <summary>The region's present state. Does not throw: if the region does not answer, the report has that as a finding.</summary>
    ValueTask<RegionReport> ReportAsync(CancellationToken cancel);

    /// <summary>The last known report, without waiting. For a region in this process, it is the present state.</summary>
    RegionReport Latest { get; }

    /// <summary>
    /// The findings that the report lacks: those about the region's cluster, which is asked now, and about its other processes. Throws <see cref="IOException"/> when the
    /// region does not answer.
    /// </summary>
    Task<IReadOnlyList<Finding>> ExamineAsync(CancellationToken cancel) => Task.FromResult<IReadOnlyList<Finding>>([]);

    /// <summary>Reads a range of a federated topic on the region's cluster, and returns its digest. Throws <see cref="IOException"/> when that is not possible.</summary>
    Task<LogDigest> DigestAsync(DigestRequest request, CancellationToken cancel) => Task.FromException<LogDigest>(new IOException("it computes no digests"));

    /// <summary>The digests of what <see cref="ReadForkAsync"/> returns for an offset. Only they cross the network.</summary>
    internal async Task<LogProbe> ProbeAsync(string topic, int partition, long offset, bool withRecord, CancellationToken cancel)
    {
        var (records, from) = await ReadForkAsync(topic, partition, offset, cancel).ConfigureAwait(false);
        return LogProbe.Of(records, from, withRecord);
    }

    /// <summary>Tells the region the findings of another of its processes. Throws <see cref="IOException"/> when the region does not answer.</summary>
    /// <param name="node">The name of the process in the ledger.</param>
    Task NoteFindingsAsync(string node, IReadOnlyList<Finding> findings, CancellationToken cancel) => Task.CompletedTask;

    /// <summary>
    /// Asks the region's cluster whether it would create a topic or, if the topic's home is another region, whether it can have a mirror. Throws
    /// <see cref="IOException"/> when the region or its cluster cannot be reached.
    /// </summary>
    Task<TopicVerdict> TryTopicAsync(FederatedTopic topic, CancellationToken cancel);

    /// <summary>
    /// Changes settings of a federated topic whose home is this region, and returns the topic's settings. Throws <see cref="IOException"/> when the region or its
    /// cluster does not answer.
    /// </summary>
    /// <param name="changes">New values by name; null returns a setting to the cluster's default.</param>
    /// <param name="validateOnly">Only check the changes. Then the topic need not be federated yet.</param>
    Task<SettingsAnswer> AlterSettingsAsync(string clusterName, IReadOnlyDictionary<string, string?> changes, bool validateOnly, CancellationToken cancel) =>
        Task.FromException<SettingsAnswer>(new IOException("it does not change settings"));

    /// <summary>
    /// The own settings of those of some topics that the region's cluster has, by their names there. Throws <see cref="IOException"/> when the region or its cluster does
    /// not answer.
    /// </summary>
    Task<IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>> ReadSettingsAsync(IReadOnlyList<string> clusterNames, CancellationToken cancel) =>
        Task.FromException<IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>>(new IOException("it does not read settings"));

    /// <summary>
    /// The numbers of partitions of all topics of the region's clusters, by their names there. Throws <see cref="IOException"/> when the region or a cluster does not answer.
    /// </summary>
    Task<IReadOnlyDictionary<string, int>> ListTopicsAsync(CancellationToken cancel) =>
        Task.FromException<IReadOnlyDictionary<string, int>>(new IOException("it does not list its topics"));

    /// <summary>The same for one cluster of the region. It has only the topics of the tenants that live there.</summary>
    Task<IReadOnlyDictionary<string, int>> ListTopicsAsync(string cluster, CancellationToken cancel) => ListTopicsAsync(cancel);

    /// <summary>
    /// Passes another region's request for its shares of the quotas to the allocator in this region. Throws <see cref="IOException"/> when there is none.
    /// </summary>
    Task<byte[]> ShareQuotasAsync(byte[] request, CancellationToken cancel);

    /// <summary>What a tenant uses of its limits in the region. Throws <see cref="IOException"/> when the region or its quota service does not answer.</summary>
    Task<IReadOnlyList<BucketUsage>> ReadUsageAsync(string tenant, CancellationToken cancel);

    /// <summary>
    /// Returns whole batches of a fork that the region keeps, from an offset on, and this offset. If the records there were deleted, returns no batches, and the higher
    /// offset at which the fork starts now. Throws <see cref="IOException"/> when the region does not answer or has no such fork.
    /// </summary>
    /// <param name="fork">
    /// The name of the fork's topic on the region's cluster; or that of a federated topic. Its home returns only the batch with the offset, for a comparison. Its
    /// mirrors return more, for a home that lacks their records.
    /// </param>
    Task<(byte[] Records, long From)> ReadForkAsync(string fork, int partition, long offset, CancellationToken cancel);

    /// <summary>Like <see cref="ReadForkAsync"/>, but a topic's home also returns more than one batch.</summary>
    Task<(byte[] Records, long From)> ReadRecordsAsync(string topic, int partition, long offset, CancellationToken cancel) => ReadForkAsync(topic, partition, offset, cancel);

    /// <summary>
    /// The states of those of some topics that the region's cluster has; null if it cannot tell, because it is Apache Kafka. Throws
    /// <see cref="IOException"/> when the region or its cluster does not answer. If the topics are on several clusters, each of them can cause that.
    /// </summary>
    Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(IReadOnlyList<Guid> topics, CancellationToken cancel) => Task.FromResult<IReadOnlyList<ReplicaState>?>(null);

    /// <summary>
    /// Reads consumer groups from the region's cluster, with this region alone. Throws <see cref="IOException"/> when the region or its cluster does not answer.
    /// </summary>
    /// <param name="tenant">The tenant whose groups to read; null for all tenants.</param>
    /// <param name="name">The tenant's name for one group; null for all groups.</param>
    Task<GroupList> ReadGroupsAsync(string? tenant, string? name, CancellationToken cancel);

    /// <summary>Carries out a step of a command about groups or dead letters on the region's cluster. Throws <see cref="IOException"/> when the region does not answer.</summary>
    Task<Groups.GroupAnswer> CallGroupsAsync(Groups.GroupCall call, CancellationToken cancel) => Task.FromException<Groups.GroupAnswer>(new IOException("it does not change groups"));

    /// <summary>Reads the region's measurements or stored usage, or adds to them. Throws <see cref="IOException"/> when the region does not answer.</summary>
    Task<Measurements.MeasureAnswer> MeasureAsync(Measurements.MeasureCall call, CancellationToken cancel) =>
        Task.FromException<Measurements.MeasureAnswer>(new IOException("it has no measurements"));

    /// <summary>Tells the region what the gateways of another of its processes know. Throws <see cref="IOException"/> when the region does not answer.</summary>
    /// <param name="node">The name of the process in the ledger.</param>
    /// <param name="clients">The clients that are connected to these gateways.</param>
    /// <param name="acknowledged">What homes in other regions have acknowledged to them.</param>
    Task NoteGatewaysAsync(string node, IReadOnlyList<ConnectedClients> clients, IReadOnlyList<AcknowledgedEnd> acknowledged, CancellationToken cancel);

    /// <summary>
    /// Waits until the region's processes that clients connect to have a version of the ledger, and returns the names of those that have not confirmed it in time. Throws
    /// <see cref="IOException"/> when the region does not answer.
    /// </summary>
    Task<IReadOnlyList<string>> AwaitLedgerAsync(long version, CancellationToken cancel) =>
        Task.FromException<IReadOnlyList<string>>(new IOException("it does not confirm versions of the ledger"));

    /// <summary>Tells the region which version of the ledger another of its processes has. Throws <see cref="IOException"/> when the region does not answer.</summary>
    Task NoteLedgerAsync(string node, long version, CancellationToken cancel) => Task.CompletedTask;

    /// <summary>
    /// Returns when the region's mirror of the topic is open. Throws <see cref="MirrorFailedException"/> when that needs an operator, and
    /// <see cref="IOException"/> when the region does not answer.
    /// </summary>
    Task WaitUntilMirroredAsync(FederatedTopic topic, CancellationToken cancel);
}
