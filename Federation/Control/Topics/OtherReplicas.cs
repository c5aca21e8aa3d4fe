using Federation.Control.Regions;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Transport.Clusters;

namespace Federation.Control.Topics;

/// <summary>Reads a topic's records from its other regions, for a broker that repairs an object of tiered storage. Thread-safe; keeps no state.</summary>
/// <param name="peerOf">Returns another region; null if no process of it is known.</param>
public sealed class OtherReplicas(RegionId region, IFederationView ledger, Func<RegionId, IRegionPeer?> peerOf)
{
    /// <summary>Whole batches from the one with the offset on; none if no region has it. Throws <see cref="IOException"/> if one that may have it does not answer.</summary>
    /// <param name="name">The topic's name on the clusters.</param>
    /// <param name="attempt">Decides which region is asked first.</param>
    public async Task<ReadOnlyMemory<byte>> ReadAsync(Guid topicId, string name, int partition, long offset, int attempt, CancellationToken cancel)
    {
        var others = RepairSources();
        IOException? failure = null;
        foreach (var other in others.Select((_, i) => others[(int)((uint)(attempt + i) % (uint)others.Count)]))
        {
            try
            {
                var peer = peerOf(other) ?? throw new IOException("no process of it is known");
                var (records, _) = await peer.ReadRecordsAsync(name, partition, offset, cancel).ConfigureAwait(false);

                // There may have been a failover meanwhile.
                if (records.Length > 0 && RepairSources().Contains(other))
                {
                    return records;
                }
            }
            catch (Exception e) when (BrokerFailure.Is(e))
            {
                failure ??= new($"{other} does not send the records: {e.Message}", e);
            }
        }

        return failure is null ? ReadOnlyMemory<byte>.Empty : throw failure;

        IReadOnlyList<RegionId> RepairSources() =>
            ledger.Image.Topics.GetValueOrDefault(name) is { } topic && topic.HomeId == topicId ? TieredTopics.RepairSources(topic, region) : [];
    }
}
