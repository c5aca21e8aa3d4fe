using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>A registered broker.</summary>
/// <param name="IsFenced">It is down or starting.</param>
public sealed record BrokerFacts(int Id, string Address, bool IsFenced);

/// <summary>A partition as its cluster describes it.</summary>
/// <param name="Topic">The topic's name on the cluster.</param>
/// <param name="Leader">-1 if there is none.</param>
/// <param name="MinInSync">The topic's min.insync.replicas.</param>
public sealed record PartitionFacts(string Topic, int Index, int Leader, IReadOnlyList<int> Replicas, IReadOnlyList<int> InSync, int MinInSync)
{
    /// <summary>The brokers to which a replica is being moved. They are among <see cref="Replicas"/>.</summary>
    public IReadOnlyList<int> Adding { get; init; } = [];

    /// <summary>It accepts no reads or writes.</summary>
    public bool IsOffline => Leader < 0;

    /// <summary>It refuses writes with acks=all, and consumers see no new records.</summary>
    public bool IsUnderMinIsr => InSync.Count < Math.Min(MinInSync, Replicas.Count);

    public bool IsUnderReplicated => InSync.Count < Replicas.Count;
}

/// <summary>Judges a region's cluster, which may be Apache Kafka: one finding for each broker that is down, and one for each topic and kind of problem.</summary>
public static class ClusterChecks
{
    /// <param name="isMirror">Whether the topic with this name on the cluster is a mirror; null if none is.</param>
    public static IEnumerable<Finding> Of(IReadOnlyList<BrokerFacts> brokers, IReadOnlyList<PartitionFacts> partitions, Func<string, bool>? isMirror = null)
    {
        var running = brokers.Where(static broker => !broker.IsFenced).Select(static broker => broker.Id).ToHashSet();

        // A cluster may have forgotten a broker that still has replicas. One without replicas was removed, or will be.
        foreach (var down in partitions.SelectMany(static partition => partition.Replicas).Where(id => !running.Contains(id)).CountBy(static id => id))
        {
            var address = brokers.FirstOrDefault(broker => broker.Id == down.Key) is { } known ? $" at {known.Address}" : "";
            yield return FindingKind.BrokerDown.About(
                FindingSubject.Broker(down.Key),
                $"broker {down.Key}{address} is down or starting, and has replicas of {Count(down.Value, "partition")}",
                $"Start broker {down.Key} with its data folder. If it does not start, follow its log, and keep the folder: it may have the only copy of records. "
                + $"If its machine is lost and no partition is offline, start a new one with an empty folder, "
                + $"or move its replicas with `fed cluster balance --without {down.Key}`.") with { Partitions = down.Value };
        }

        foreach (var same in partitions.GroupBy(partition => (partition.Topic, Kind: KindOf(partition, running))).Where(static same => same.Key.Kind is not null))
        {
            var (kind, first, count) = (same.Key.Kind!, same.First(), same.Count());
            var missing = string.Join(", ", same.SelectMany(static partition => partition.IsOffline ? partition.Replicas : partition.Replicas.Except(partition.InSync)).Distinct().Order());
            var effect = isMirror?.Invoke(first.Topic) == true ? "this mirror shows no new records" : "writes with acks=all are refused";
            var problem = kind == FindingKind.PartitionsOffline ? "no leader, so clients can neither read nor write; brokers with replicas"
                : kind == FindingKind.PartitionsUnderMinIsr ? $"fewer than {first.MinInSync} replicas in sync, so {effect}; brokers that are not in sync"
                : "not all replicas in sync; brokers that are not in sync";
            yield return kind.About(FindingSubject.Topic(first.Topic), $"{Count(count, "partition")} of {first.Topic} {(count == 1 ? "has" : "have")} {problem}: {missing}")
                with { Partitions = count };
        }
    }

    /// <summary>The only finding of a cluster without a controller. Its metadata does not change, so it still shows lost brokers as leaders and in sync.</summary>
    /// <param name="silent">The brokers that do not answer.</param>
    public static Finding WithoutController(IReadOnlyCollection<int> silent) => FindingKind.ClusterWithoutController.About(
        FindingSubject.OwnRegion,
        "the cluster has no controller, so partitions get no new leaders, writes with acks=all fail if a replica is lost, and topics cannot be changed"
        + (silent.Count == 0 ? "" : $"; brokers that do not answer: {string.Join(", ", silent.Order())}"));

    /// <summary>The partition's worst problem. Replicas on a broker that is down are in the broker's finding, and new replicas are expected to lag.</summary>
    private static FindingKind? KindOf(PartitionFacts partition, HashSet<int> running) =>
        partition.IsOffline ? FindingKind.PartitionsOffline
        : partition.IsUnderMinIsr ? FindingKind.PartitionsUnderMinIsr
        : partition.IsUnderReplicated && partition.Replicas.Except(partition.InSync).Except(partition.Adding).Any(running.Contains) ? FindingKind.ReplicasOutOfSync
        : null;
}
