using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text.Json.Serialization;
using Federation.Core.ApacheKafka;
using Federation.Core.Clients;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Core.Grants;

/// <summary>
/// Shows the replacement of a copy on Apache Kafka as a truncation (rule N5). Kafka begins both logs with the same leader epoch. So the
/// readers' epochs rise, which makes their consumers check their positions, and gateways answer from the ledger. Pure and immutable.
/// </summary>
/// <param name="Cut">See <see cref="SharedCopy.Cut"/>.</param>
/// <param name="UntilMs">See <see cref="SharedCopy.CutUntilMs"/>.</param>
internal sealed record ReplacedCopy(ReplicaCut Cut, long UntilMs)
{
    /// <summary>Twice the time after which an idle client refreshes its metadata by default.</summary>
    private const long NoticeMs = 600_000;

    /// <summary>What gateways give the batches of the new copy, to tell its consumers from those of the old one.</summary>
    [JsonIgnore]
    public int Epoch => FailoverEpochs.Of(Cut.FencingEpoch);

    public static ReplacedCopy? Of(SharedCopy? copy) => copy?.Cut is { } cut ? new(cut, copy.CutUntilMs ?? long.MaxValue) : null;

    /// <summary>The last replacement of a copy or replica from which a reader has read in a region; null if there was none.</summary>
    public static ReplacedCopy? Of(FederationImage image, TopicGrant grant, RegionId region)
    {
        var ofCopy = Of(LastCopyOf(image, grant, region));
        if (image.Topics.GetValueOrDefault(grant.ClusterName)?.ReplacementIn(region) is not { Cut.FencingEpoch: var epoch } ofOwner
            || epoch <= ofCopy?.Cut.FencingEpoch)
        {
            return ofCopy;
        }

        // A copy on our brokers is truncated after the owner's replica was replaced, and gets Kafka's epochs again.
        var cluster = image.PlacementOf(region, grant.Reader);
        var hasNewRecords = cluster == image.PlacementOf(region, grant.Owner)
            || (image.CopyOn(cluster, grant.ClusterName) is { IsOnKafka: false } copy && copy.FencingEpoch >= epoch);
        return hasNewRecords ? ofOwner : ofCopy;
    }

    /// <summary>The copy when its replacement begins. Consumers may not have noticed an earlier one yet.</summary>
    public static SharedCopy Begin(
        FederationImage image, SharedCopy copy, FederatedTopic topic, RegionId region, List<OffsetRange> removed, long nowMs)
    {
        var earlier = ReadersOf(image, copy, region).Select(grant => Of(image, grant, region)).Append(Of(copy));
        var offsets = FirstRemoved(topic.Partitions, removed, earlier, nowMs);
        return copy with { State = SharedCopyState.Deleting, Cut = new(region, topic.FencingEpoch, offsets), CutUntilMs = null };
    }

    /// <summary>A replacement that consumers can notice from now on.</summary>
    public static ReplacedCopy Ready(RegionId region, long fencingEpoch, List<OffsetRange> removed, ReplacedCopy? earlier, long nowMs) =>
        new(new(region, fencingEpoch, FirstRemoved(partitions: 0, removed, [earlier], nowMs)), nowMs + NoticeMs);

    /// <summary>The copy when readers may use it.</summary>
    public static SharedCopy Open(SharedCopy copy, long nowMs) =>
        copy with { State = SharedCopyState.Ready, CutUntilMs = copy.Cut is null ? null : copy.CutUntilMs ?? (nowMs + NoticeMs) };

    /// <summary>When an owner or a reader gets another cluster, keeps the replaced copies that readers lose in their grants.</summary>
    /// <param name="nowMs">Null if the record has no time. A replacement that has not ended is then forgotten.</param>
    public static FederationImage Keep(FederationImage before, FederationImage after, RegionId region, string tenant, long? nowMs)
    {
        foreach (var grant in after.AllGrants().Where(one => one.Alias is not null && (one.Owner == tenant || one.Reader == tenant)))
        {
            var copy = LastCopyOf(before, grant, region);
            if (copy?.Cut is not null && (grant.Reader == tenant || after.CopyOn(copy.Cluster, copy.Topic) is null)
                && (copy.CutUntilMs ?? (nowMs + NoticeMs)) is { } untilMs)
            {
                after = WithFormerCopy(after, grant, region, copy with { Offsets = [], CutUntilMs = untilMs });
            }
        }

        return after;
    }

    /// <summary>The image when the replacement of a copy has begun. Its cut includes those of its readers' former copies.</summary>
    public static FederationImage ForgetFormerCopies(FederationImage image, SharedCopy copy, RegionId region) =>
        ReadersOf(image, copy, region).Where(static grant => grant.FormerCopies is not null)
            .Aggregate(image, (next, grant) => WithFormerCopy(next, grant, region, copy: null));

    /// <summary>Makes the broker refuse old leader epochs. None is too low for a new log, so it gets one that is too high.</summary>
    public static void Fence(FetchRequest.FetchTopic topic, int epochShift)
    {
        foreach (var partition in topic.Partitions.Where(one => one.CurrentLeaderEpoch >= 0 && one.CurrentLeaderEpoch < epochShift))
        {
            partition.CurrentLeaderEpoch = int.MaxValue - 1;
        }
    }

    /// <summary>Gives fetched batches <see cref="Epoch"/>, and the refusal for <see cref="Fence"/> its usual error.</summary>
    public void Show(FetchResponse.FetchableTopicResponse.PartitionData fetched)
    {
        FailoverEpochs.Raise(MemoryMarshal.AsMemory(fetched.Records.Memory).Span, Epoch);
        if (fetched.ErrorCode == (short)ErrorCode.UnknownLeaderEpoch)
        {
            fetched.ErrorCode = (short)ErrorCode.FencedLeaderEpoch;
        }
    }

    /// <summary>
    /// Lowers a committed offset to the truncation offset if its leader epoch is from the old log. A paused consumer keeps committing its
    /// old position, so the next member that gets the partition would skip the new records before that position.
    /// </summary>
    public void Lower(OffsetCommitRequest.OffsetCommitRequestTopic commit)
    {
        foreach (var partition in commit.Partitions.Where(static one => one.CommittedLeaderEpoch >= 0))
        {
            var end = EndOf(partition.PartitionIndex, partition.CommittedLeaderEpoch) ?? EpochEnds.NotTruncated;
            partition.CommittedOffset = Math.Min(partition.CommittedOffset, end);
        }
    }

    /// <summary>The records that raise the leader epochs of a copy's readers.</summary>
    public IEnumerable<FederationRecord> RaiseEpochs(FederationImage image, SharedCopy copy) =>
        ReadersOf(image, copy, Cut.Region).Select(grant => RaiseEpochs(image, grant.Reader));

    /// <summary>The record that raises a tenant's leader epochs in the region.</summary>
    public FederationRecord.ClientsRouted RaiseEpochs(FederationImage image, string tenant)
    {
        var routing = ClientRouting.Of(image, tenant);
        var shift = Math.Max(Epoch, routing.ShiftOf(Cut.Region.Name) + TenantUnit.SpareEpochs);
        return new(tenant, routing.Raise([new(Cut.Region.Name, shift)]));
    }

    /// <summary>Whether gateways show the replacement to a reader. One whose epochs were not raised has come later.</summary>
    public bool IsShown(int epochShift, long nowMs) => Epoch <= epochShift && nowMs < UntilMs;

    /// <summary>Where a consumer's last leader epoch ends; null if that is a later one than <see cref="Epoch"/>.</summary>
    public long? EndOf(int partition, int asked) =>
        asked < HomeEpochs.FirstLeaderEpochOf(Cut.FencingEpoch) ? EndOf(partition) : asked <= Epoch ? EpochEnds.NotTruncated : null;

    private static IEnumerable<TopicGrant> ReadersOf(FederationImage image, SharedCopy copy, RegionId region) =>
        image.GrantsOf(copy.Topic).Where(grant => grant.Alias is not null && image.PlacementOf(region, grant.Reader) == copy.Cluster);

    private static ImmutableArray<long> FirstRemoved(
        int partitions, List<OffsetRange> removed, IEnumerable<ReplacedCopy?> earlier, long nowMs)
    {
        var shown = earlier.OfType<ReplacedCopy>().Where(known => nowMs < known.UntilMs).ToList();
        return
        [
            .. Enumerable.Range(0, removed.Select(static range => range.Partition + 1).Append(partitions).Max())
                .Select(partition => removed.Where(range => range.Partition == partition).Select(static range => range.From)
                    .Concat(shown.Select(known => known.EndOf(partition))).Append(EpochEnds.NotTruncated).Min()),
        ];
    }

    private static SharedCopy? LastCopyOf(FederationImage image, TopicGrant grant, RegionId region) =>
        grant.FormerCopies?.FirstOrDefault(former => former.Cut?.Region == region)
        ?? image.CopyOn(image.PlacementOf(region, grant.Reader), grant.ClusterName);

    private static FederationImage WithFormerCopy(FederationImage image, TopicGrant grant, RegionId region, SharedCopy? copy)
    {
        var copies = (grant.FormerCopies ?? []).Where(former => former.Cut?.Region != region).Append(copy).OfType<SharedCopy>().ToList();
        return GrantRules.Apply(image, new(grant with { FormerCopies = copies.Count == 0 ? null : copies }));
    }

    private long EndOf(int partition) => (uint)partition < Cut.Offsets.Length ? Cut.Offsets[partition] : EpochEnds.NotTruncated;
}
