using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Mirroring;

/// <summary>Decides which leader epochs a mirror gives the batches of a home that is, or has been, on Apache Kafka. Pure.</summary>
/// <param name="Added">See <see cref="RebuiltBatches.FirstEpochOf"/>.</param>
/// <param name="Start">The first offset that the home has written itself.</param>
/// <param name="Lowest">The lowest epoch of the home's range.</param>
/// <param name="AfterFork">
/// The lowest epoch of the fencing epoch in which a region has last removed records from the partition. Consumers notice that only if the
/// records that replace them have a higher epoch, and the home may have them with the same one.
/// </param>
internal readonly record struct HomeEpochRule(int Added, long Start = long.MaxValue, int Lowest = 0, int AfterFork = 0)
{
    public static HomeEpochRule Of(FederatedTopic topic, int partition) => new(
        RebuiltBatches.FirstEpochOf(topic),
        partition < topic.HomeStart.Length ? topic.HomeStart[partition] : 0,
        HomeEpochs.FirstLeaderEpochOf(topic.LastMove?.FencingEpoch ?? 0),
        HomeEpochs.FirstLeaderEpochOf(LastForkOf(topic, partition)));

    /// <summary>
    /// A tenant that leaves Apache Kafka takes Kafka's epochs along. If the home's own records continued the mirror's last epoch, followers
    /// and consumers could not tell them from the records that a failover has lost at the same offsets.
    /// </summary>
    public int InMirror(long offset, int epoch) => Math.Max(
        AfterFork,
        Added > 0 ? Added + Math.Clamp(epoch, 0, RebuiltBatches.EpochsPerHome - 1) : offset >= Start ? Math.Max(epoch, Lowest) : epoch);

    private static long LastForkOf(FederatedTopic topic, int partition) => topic.Forks.IsEmpty ? 0
        : topic.Forks.Max(fork => fork.Ranges.Any(range => range.Partition == partition) ? fork.FencingEpoch : 0);
}
