using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Wire.Records;

namespace Federation.Core.Clients;

/// <summary>
/// Tells the consumers that have read a topic on Apache Kafka since its failover from those that still arrive. Kafka's leader epochs from
/// before and after a failover are alike, and a consumer names only the epoch of its last batch. So while clients arrive, gateways give
/// batches an epoch that names the failover. Pure and immutable.
/// </summary>
internal sealed class FailoverEpochs
{
    private const int EpochsPerHome = RebuiltBatches.EpochsPerHome;

    /// <summary>No home has so many elections that it uses the middle of its range.</summary>
    private const int Middle = EpochsPerHome / 2;

    private readonly Dictionary<string, int> _byName = [];
    private readonly Dictionary<Guid, int> _byId = [];

    public FailoverEpochs(FederationImage image, string tenant, RegionId region)
    {
        Image = image;

        // A tenant that has moved has brought its epochs along, and they may be those of Apache Kafka.
        var hasMoved = image.MovedTenants.GetValueOrDefault(MovedTenant.KeyOf(region, tenant)) is { Arrival.EpochShift: > 0 };
        foreach (var topic in image.OwnAndSharedTopics(tenant))
        {
            if ((hasMoved || topic.IsOnKafka(region)) && topic.IdIn(region) is { } id && Of(topic, region) is { } epoch)
            {
                _byName[topic.ClusterName] = _byId[id] = epoch;
            }
        }
    }

    public FederationImage Image { get; }

    /// <summary>Whether an epoch is from a gateway, so that no log has it.</summary>
    public static bool Includes(int epoch) => epoch > EpochsPerHome && epoch % EpochsPerHome == Middle;

    /// <summary>The epoch for a topic's last failover; null if it has had none, or the region's log may still differ.</summary>
    public static int? Of(FederatedTopic? topic, RegionId region) =>
        topic is { LastFailover: > 0 } && !topic.IsCutDue(region) && ClientEpochs.HasForeignEpochs(topic)
        && Of(topic.LastFailover) is var epoch && epoch < HomeEpochs.FirstLeaderEpochOf(topic.LastFailover + 1) ? epoch : null;

    /// <summary>The epoch that names a fencing epoch.</summary>
    public static int Of(long fencingEpoch) => HomeEpochs.FirstLeaderEpochOf(fencingEpoch) + Middle;

    /// <summary>Gives fetched batches the epoch of their topic's failover.</summary>
    /// <param name="topic">The cluster's name, or its id.</param>
    /// <param name="shift">What the client's metadata adds to epochs. The Java client would wait for a leader with a higher one.</param>
    public void Apply((string Name, Guid Id) topic, int shift, Span<byte> batches)
    {
        var isKnown = topic.Id == Guid.Empty ? _byName.TryGetValue(topic.Name, out var epoch) : _byId.TryGetValue(topic.Id, out epoch);
        if (isKnown && epoch <= shift)
        {
            Raise(batches, epoch);
        }
    }

    /// <summary>Raises the epochs of batches. Checksums do not cover them.</summary>
    public static void Raise(Span<byte> batches, int epoch)
    {
        var walk = new RecordBatchReader(batches);
        while (walk.MoveNext())
        {
            // Older formats have their checksum in that place.
            if (walk.Header.Magic == RecordBatchHeader.CurrentMagic && walk.Header.PartitionLeaderEpoch < epoch)
            {
                RecordBatch.PatchOffsets(batches[walk.PositionBytes..], walk.Header.BaseOffset, epoch);
            }
        }
    }
}
