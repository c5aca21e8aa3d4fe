using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using Kernel;
using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>
/// After a failover, a region may have records that the new home lacks. Before the region replicates the topic again, it copies these records to a separate topic and
/// removes them from its replica.
/// </summary>
/// <param name="Region">The old home, or a region whose replica was more complete than the new home's.</param>
/// <param name="FencingEpoch">Fencing epoch of the new home. The fork's name contains it.</param>
/// <param name="Offsets">For each partition, the offset from which the region's records may differ from the home's.</param>
public sealed record ReplicaCut(RegionId Region, long FencingEpoch, ImmutableArray<long> Offsets)
{
    /// <summary>The offset ranges to remove from a replica with these end offsets.</summary>
    public IReadOnlyList<OffsetRange> Beyond(IReadOnlyList<long> ends) =>
        [.. Enumerable.Range(0, ends.Count).Where(i => ends[i] > At(i)).Select(i => new OffsetRange(i, At(i), ends[i]))];

    /// <summary>The offset in a partition from which the region's records may differ. The new home may lack the newest partitions: then all their records are removed.</summary>
    public long At(int partition) => partition < Offsets.Length ? Offsets[partition] : 0;
}

/// <summary>A mirror that has other records than the home.</summary>
/// <param name="Partitions">The topic's number of partitions.</param>
/// <param name="Ranges">The mirror's records from the first difference on.</param>
public sealed record DivergedMirror(string Region, int Partitions, IReadOnlyList<OffsetRange> Ranges);

/// <summary>What happens to a fork's records. They are in the fork's topic until an operator discards them.</summary>
public enum ForkState
{
    /// <summary>They are only in the fork's topic.</summary>
    Kept,

    /// <summary>The home appends them to the topic.</summary>
    Reconciling,

    /// <summary>They are in the topic, too.</summary>
    Reconciled,

    /// <summary>The region that keeps them deletes the fork's topic.</summary>
    Discarding,

    /// <summary>The fork's topic is deleted.</summary>
    Discarded,
}

/// <summary>A partition of a fork whose records were appended to the topic.</summary>
/// <param name="Appended">How many records the topic lacked.</param>
/// <param name="Present">
/// How many it already had, because their producers had sent them again. In a compacted topic: their keys have later records.
/// </param>
public sealed record ReconciledRange(int Partition, long Appended, long Present);

/// <summary>Records of a region that are in no other region's log of the topic. Immutable.</summary>
/// <param name="FencingEpoch">Fencing epoch of the home that lacks them.</param>
/// <param name="Topic">The tenant's name for the read-only topic in the region that keeps them, at the same offsets.</param>
/// <param name="Ranges">The offsets; empty if the region had no records that the home lacks.</param>
public sealed record TopicFork(RegionId Region, long FencingEpoch, string Topic, IReadOnlyList<OffsetRange> Ranges)
{
    /// <summary>What operators have decided about the records.</summary>
    public ForkState State { get; init; }

    /// <summary>The partitions whose records are reconciled.</summary>
    public IReadOnlyList<ReconciledRange> Reconciled { get; init; } = [];

    /// <summary>The <see cref="FederatedCluster.Incarnation"/> with which the region's cluster has returned.</summary>
    public int Incarnation { get; init; }

    /// <summary>The ends of <see cref="Ranges"/> that the region has lost since, before they were reconciled.</summary>
    public IReadOnlyList<OffsetRange> Missing { get; init; } = [];

    /// <summary>An operator has accepted the loss of <see cref="Missing"/>.</summary>
    public bool IsLossClosed { get; init; }

    /// <summary>
    /// The tenant's name for the topic that has the records, if that is the region's replica itself: Apache Kafka cannot remove them from it. <see cref="Topic"/> then only
    /// names the fork. Otherwise null.
    /// </summary>
    public string? InTopic { get; init; }

    /// <summary>
    /// The new home of a bundle has removed these records itself, because they follow a transaction of which it lacks a part. So the fork
    /// says nothing about the lost home, and its transactions may be incomplete.
    /// </summary>
    public bool IsBeyondCut { get; init; }

    /// <summary>The records that are neither reconciled, nor discarded, nor lost.</summary>
    public IReadOnlyList<OffsetRange> Waiting() =>
        State is ForkState.Kept or ForkState.Reconciling ? [.. Unreconciled.Select(Remaining).Where(static range => range.To > range.From)] : [];

    /// <summary>If the fork is discarded: the records that were never appended to the topic.</summary>
    internal IReadOnlyList<OffsetRange> GivenUp() => State is ForkState.Discarding or ForkState.Discarded
        ? [.. Unreconciled, .. Missing.Where(lost => Reconciled.Any(done => done.Partition == lost.Partition))]
        : [];

    /// <summary>Whether records are lost, and no operator has discarded the fork.</summary>
    internal bool HasLostRecords => Missing.Count > 0 && State is not (ForkState.Discarding or ForkState.Discarded);

    internal IEnumerable<OffsetRange> Unreconciled => Ranges.Where(range => Reconciled.All(done => done.Partition != range.Partition));

    /// <summary>The part of one of the ranges that is not lost.</summary>
    internal OffsetRange Remaining(OffsetRange range) => range with { To = Missing.FirstOrDefault(lost => lost.Partition == range.Partition)?.From ?? range.To };

    /// <summary>
    /// The id of the fork's topic on the cluster. Older versions left the region out of the name. A copy that they have begun has another id than the one that replaces it.
    /// </summary>
    public Guid IdOf(FederatedTopic topic)
    {
        var name = Topic.EndsWith($"-{Region}", StringComparison.Ordinal) ? $"/{Topic}" : "";
        return new(SHA256.HashData(Encoding.UTF8.GetBytes($"{topic.HomeId}/{Region}/{FencingEpoch}{name}")).AsSpan(0, 16));
    }

    /// <summary>The name of the fork's topic on its cluster.</summary>
    public string ClusterNameOf(TenantId tenant) => QualifiedName.Of(tenant, InTopic ?? Topic);

    /// <summary>
    /// The tenant's name for the fork's topic. A fork that the ledger has keeps its name. A new one's contains the start of the topic's id, because older versions
    /// left forks behind when their topic was deleted, and another topic can get its name. It ends with the region, because one failover can leave forks in several regions.
    /// A ledger from a backup may have forgotten a fork of an earlier epoch, so the name then has the reserved epoch.
    /// </summary>
    public static string NameOf(FederatedTopic topic, RegionId region, long fencingEpoch) =>
        topic.Forks.FirstOrDefault(fork => fork.Region == region && fork.FencingEpoch == fencingEpoch)?.Topic
        ?? Named(topic, $".fork-{Math.Max(fencingEpoch, topic.ReservedEpoch)}{EndOfName(topic, region)}");

    /// <summary>Whether a topic's name looks like one that <see cref="NameOf"/> returns.</summary>
    public static bool IsNameOfFork(string name) => name.LastIndexOf(".fork-", StringComparison.Ordinal) is >= 0 and var at && name.AsSpan(at + ".fork-".Length) is [>= '0' and <= '9', ..];

    /// <summary>What the names of a topic's forks in a region have after the fencing epoch.</summary>
    internal static string EndOfName(FederatedTopic topic, RegionId region) =>
        $"-{topic.HomeId.GetValueOrDefault().ToString("N")[..8]}-{region}";

    /// <summary>The name that older versions gave to a fork. Their records in the ledger do not contain it.</summary>
    internal static string OldNameOf(FederatedTopic topic, long fencingEpoch) => Named(topic, $".fork-{fencingEpoch}");

    /// <summary>If the topic's name is too long for the suffix, it is shortened.</summary>
    internal static string Named(FederatedTopic topic, string suffix)
    {
        var room = Limits.MaxTopicNameChars - topic.Tenant.Name.Length - 1 - suffix.Length;
        return topic.Name[..Math.Min(topic.Name.Length, room)] + suffix;
    }
}
