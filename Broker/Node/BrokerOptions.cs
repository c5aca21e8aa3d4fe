using Broker.Node.Cluster;
using Broker.Node.Listening;
using Broker.Node.Tiering;
using Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace Broker.Node;

/// <summary>When the broker acknowledges a record.</summary>
public enum FlushMode
{
    /// <summary>Once it is on disk (fdatasync, shared by many appends). After a power failure, all acknowledged records are still there. The default.</summary>
    Batch,

    /// <summary>
    /// Once the operating system has it, as in Apache Kafka by default. Acknowledged records survive if the process crashes, but may be
    /// lost if the machine does.
    /// </summary>
    Os,
}

/// <summary>The options with which a broker is started.</summary>
public sealed record BrokerOptions
{
    /// <summary>The folder for all of the broker's data. Only one process at a time can use it.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>The broker's id within its cluster.</summary>
    public int NodeId { get; init; } = 1;

    /// <summary>The cluster's id. Null: the id in the data directory, or a new one.</summary>
    public string? ClusterId { get; init; }

    /// <summary>
    /// Whether a single broker with another cluster id may grow into this cluster. Its clients then continue to see that id, and <see cref="ClusterId"/> only identifies the
    /// nodes to each other. So new nodes need not know the id that the single broker has chosen. It must be the same on all nodes.
    /// </summary>
    public bool KeepsEarlierClusterId { get; init; }

    /// <summary>This node does not raise the feature level of existing metadata, so that the previous version can still read it.</summary>
    public bool HoldsFeatureLevel { get; init; }

    /// <summary>
    /// The brokers that vote on the cluster's metadata, usually including this one. The list must be the same on all brokers. Empty: this is the cluster's only
    /// broker. An odd number is best; with three, the cluster survives the loss of any one.
    /// </summary>
    public IReadOnlyList<NodeAddress> Controllers { get; init; } = [];

    /// <summary>Whether the node only votes on the cluster's metadata: it is one of the controllers, but stores no partitions and serves no clients.</summary>
    public bool IsOnlyController { get; init; }

    /// <summary>
    /// The number of the region, from 0 on. It is a part of the producer ids, which must differ between regions, because mirrored batches
    /// keep them.
    /// </summary>
    public int RegionSlot { get; init; }

    /// <summary>The broker's rack (broker.rack); null: none.</summary>
    public string? Rack { get; init; }

    /// <summary>Whether <see cref="Rack"/> is a zone whose gateways read from this broker's follower replicas.</summary>
    public bool HasZone { get; init; }

    /// <summary>
    /// Returns the federation's secret. With it, the broker accepts mirrors only from machines that know the secret too (<see cref="Protocol.Transport.LinkProof"/>). If this is
    /// null or the secret is empty, it accepts them from every client that can connect. Called for each request.
    /// </summary>
    public Func<ReadOnlyMemory<byte>>? FederationSecret { get; init; }

    /// <summary>
    /// Returns whether producers must wait for the topic with this id, because the broker's disk may be older than the topic's mirrors. They get a retriable error. Called
    /// for each write.
    /// </summary>
    public Func<Guid, bool>? HoldsWrites { get; init; }

    /// <summary>
    /// Returns whether no mirror of the topic with this id has been compared with the broker's disk yet. Then producers must wait if the topic has rpo.max=0: their records
    /// could not be acknowledged, but could take the offsets of acknowledged ones. Called for each write to such a topic.
    /// </summary>
    public Func<Guid, bool>? IsUncompared { get; init; }

    /// <summary>
    /// Returns when the cluster has last returned with old disks, in milliseconds since the Unix epoch; 0 for never. Members of groups from
    /// before that may have read lost records, so they have to join again. Groups wait while it returns null.
    /// </summary>
    public Func<long?> ReturnedMs { get; init; } = static () => 0;

    /// <inheritdoc cref="Core.Groups.GroupCluster.AwaitsOffsets"/>
    public Func<string, bool> AwaitsOffsets { get; init; } = static _ => false;

    /// <summary>
    /// Returns the highest offset of a group that is imported now, by topic id, partition and the region that it comes from. A higher one
    /// may be for records that the broker has lost. The link offers it again.
    /// </summary>
    public Func<Guid, int, string, long> ImportableEnd { get; init; } = static (_, _, _) => long.MaxValue;

    /// <summary>
    /// Returns the offset up to which a partition, given by topic id and index, still gets records from other regions; -1 for none, and long.MaxValue while that is unknown.
    /// The broker's disk may be old, so consumers may have read that far already. They wait there instead of getting OFFSET_OUT_OF_RANGE.
    /// </summary>
    public Func<Guid, int, long>? ExpectedEnd { get; init; }

    /// <summary>
    /// Returns the offset below which a partition, given by topic id, topic name and index, may be compacted, because all of its regions have these records for good;
    /// long.MaxValue if no other region has the topic. The cleaner calls this in each round. It must not block.
    /// </summary>
    public Func<Guid, string, int, long>? CleanableEnd { get; init; }

    /// <summary>The object store for topics with remote.storage.enable; null: the broker has no tiered storage.</summary>
    public TieringOptions? Tiering { get; init; }

    /// <summary>The listeners. The line that the broker prints when it is ready has the first one.</summary>
    public required IReadOnlyList<Listener> Listeners { get; init; }

    /// <summary>When the broker acknowledges a record (log.flush).</summary>
    public FlushMode Flush { get; init; } = FlushMode.Batch;

    /// <summary>The broker's threads, files and sessions. Kafka's properties override those for which Kafka has one.</summary>
    public Kernel.ProcessSize Size { get; init; } = Kernel.ProcessSize.Small;

    /// <summary>Tests replace the disk of the logs; null: the real one.</summary>
    internal Storage.IStorage? Storage { get; init; }

    /// <summary>Where the node's log lines go.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>The clock of the node.</summary>
    public Clock Clock { get; init; } = Clock.System;

    /// <summary>Kafka's broker properties, as `--set name=value`. Unknown names and bad values are refused at the start.</summary>
    public IReadOnlyDictionary<string, string> Properties { get; init; } = new Dictionary<string, string>();
}
