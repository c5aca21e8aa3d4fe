using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.Tenancy.Policies;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>What some regions know about their mirrors and about the homes of these, and what follows from it for the choice of a new home. Immutable. Pure.</summary>
public sealed class MirrorReports
{
    private readonly Dictionary<RegionId, IndexedMirrors> _reported;

    // The mirrors whose ends their clusters have told. They count instead of the reported ones.
    private readonly Dictionary<(RegionId Region, string Topic), IReadOnlyList<PartitionMirrorStatus>> _completed = [];

    /// <param name="regions">Each region with what its links and its gateways report. The latter is null if the region did not answer.</param>
    public MirrorReports(IReadOnlyList<(RegionId Region, IReadOnlyList<PartitionMirrorStatus> Mirrors, GatewayReport? Gateways)> regions)
        : this(
            regions.ToDictionary(static region => region.Region, static region => region.Mirrors as IndexedMirrors ?? new(region.Mirrors)),
            new GatewayReports(regions.Select(static region => (region.Region, region.Gateways))))
    {
    }

    private MirrorReports(Dictionary<RegionId, IndexedMirrors> reported, GatewayReports gateways) =>
        (_reported, Gateways) = (reported, gateways);

    /// <summary>What the regions' gateways know.</summary>
    public GatewayReports Gateways { get; }

    private FederationImage Image { get; init; } = FederationImage.Empty;

    /// <summary>
    /// The procedure that asks the regions with mirrors of some topics. A link knows where a mirror ends only after it has reached the home. So if a region has started again
    /// since the home was lost, its cluster is asked.
    /// </summary>
    /// <param name="image">Has the tenants' clusters. Each is asked by itself, so that one that is down does not hide the others.</param>
    public static IEnumerable<RegionCall> Read(FederationImage image, IReadOnlyList<FederatedTopic> topics, Action<MirrorReports> result)
    {
        var read = new ReadReports([.. topics.SelectMany(static topic => topic.Mirrors).Distinct()]);
        yield return read;
        var unknown = topics.Where(static topic => topic.HomeId is not null && topic.Bug != PlantedBug.MirrorsNotGathered)
            .SelectMany(static topic => topic.Mirrors.Where(region => topic.CutOf(region) is null).Select(region => (Region: region, Topic: topic)))
            .Where(replica => read.Result.Of(replica.Topic, replica.Region) is var mirrors && (mirrors.Count == 0 || mirrors.Any(static mirror => mirror.CopyLogEnd < 0)))
            .GroupBy(replica => (replica.Region, image.PlacementOf(replica.Region, replica.Topic.Tenant.Name)), static replica => replica.Topic)
            .Select(static some => (Topics: some, Ask: new ReadReplicas(some.Key.Region, [.. some.Select(static topic => topic.HomeId!.Value)]) { MayFail = true })).ToList();
        yield return All.Calls(unknown.Select(static region => region.Ask));
        var all = new MirrorReports(read.Result._reported, read.Result.Gateways) { Image = image };
        foreach (var (some, ask) in unknown.Where(static region => region.Ask is { Failure: null, Result: not null }))
        {
            foreach (var (topic, replica) in some.Join(ask.Result!, static topic => topic.HomeId!.Value, static replica => replica.TopicId, static (topic, replica) => (topic, replica)))
            {
                var known = read.Result.Of(topic, some.Key.Region).ToDictionary(static mirror => mirror.Partition);
                foreach (var (partition, end) in replica.Ends.Index())
                {
                    var mirror = known.GetValueOrDefault(partition) ?? new(topic.ClusterName, partition, topic.Home.Name, some.Key.Region.Name, MirrorState.Connecting, -1, -1, -1, null);
                    known[partition] = mirror with { CopyLogEnd = Math.Max(mirror.CopyLogEnd, end) };
                }

                all._completed[(some.Key.Region, topic.ClusterName)] = [.. known.Values.OrderBy(static mirror => mirror.Partition)];
            }
        }

        result(all);
    }

    /// <summary>The partitions of a region's mirror of a topic; empty if the region reports none.</summary>
    public IReadOnlyList<PartitionMirrorStatus> Of(FederatedTopic topic, RegionId region) =>
        _completed.GetValueOrDefault((region, topic.ClusterName)) ?? _reported.GetValueOrDefault(region)?.Of(topic.ClusterName) ?? [];

    /// <summary>Whether a region reports a mirror, and does not have to remove records before it can become the home.</summary>
    public bool IsUsable(FederatedTopic topic, RegionId region) => topic.CutOf(region) is null && Of(topic, region).Count > 0;

    /// <summary>
    /// The region whose mirror has the most records, so that it has to copy the fewest from the others. Each partition that was opened counts one more: an empty mirror is
    /// better than one that may not exist.
    /// </summary>
    public RegionId? MostComplete(FederatedTopic topic) => MostComplete([topic]);

    /// <summary>The same for topics that move together. The first one stands for all, and no region is chosen that has to remove records of any of them.</summary>
    public RegionId? MostComplete(IReadOnlyList<FederatedTopic> topics) => topics[0].Mirrors.IsEmpty ? null
        : Allowed(topics[0]).MaxBy(region =>
        IsUsable(topics[0], region) && topics.All(topic => topic.CutOf(region) is null) ? topics.SelectMany(topic => Of(topic, region)).Sum(static mirror => mirror.CopyLogEnd + 1) : -1);

    /// <summary>What a region would have as the new home: for each partition, the longest of all mirrors, with the highest end offset of the home that any of them knows.</summary>
    public IReadOnlyList<PartitionMirrorStatus> Gathered(FederatedTopic topic, RegionId to) => !IsUsable(topic, to) ? [] :
    [
        .. Partitions(topic).OrderBy(static mirrors => mirrors.Key).Select(static mirrors =>
        {
            var (longest, homeEnd) = (mirrors.MaxBy(static mirror => mirror.CopyLogEnd)!, mirrors.Max(static mirror => mirror.SourceLogEnd));
            return longest with { SourceLogEnd = homeEnd, LagMs = longest.LagMs >= 0 ? longest.LagMs : mirrors.Max(static mirror => mirror.LagMs) };
        }),
    ];

    /// <summary>What is known about the records that the home has, and a region's mirror lacks.</summary>
    public FailoverEvidence EvidenceOf(FederatedTopic topic, RegionId to)
    {
        var mirrors = Of(topic, to);
        if (topic.Move is { Phase: MovePhase.Draining, FencedEnds: var ends })
        {
            // A mirror that reports more than the fenced home has means an earlier home's records, which it has removed since.
            var copied = mirrors.ToLookup(static mirror => mirror.Partition, static mirror => mirror.CopyLogEnd);
            return new([.. ends.Select((end, i) => Range(i, Math.Min(copied[i].FirstOrDefault(), end), end))], SilentMs: 0) { IsFenced = true };
        }

        // The last offsets that the links have seen.
        var all = Partitions(topic);
        return new(
            [.. mirrors.Select(Heard)],
            mirrors.Count == 0 || mirrors.Any(static mirror => mirror.SilentMs < 0) ? -1 : mirrors.Max(static mirror => mirror.SilentMs));

        // A report may be from before the mirror removed an earlier home's records. So after a failover, the mirror's own end does not show what this home has.
        OffsetRange Heard(PartitionMirrorStatus mirror)
        {
            var mayBeStale = topic is { LastFailover: > 0, Move: not { IsFailover: true } };
            var end = all[mirror.Partition].Append(mirror).Max(other => mayBeStale && other.SourceRegion != topic.Home.Name ? -1 : other.SourceLogEnd);
            return Range(mirror.Partition, mayBeStale ? Math.Min(mirror.CopyLogEnd, Math.Max(end, topic.HomeStart.ElementAtOrDefault(mirror.Partition))) : mirror.CopyLogEnd, end);
        }

        static OffsetRange Range(int partition, long from, long to) => new(partition, Math.Max(0, from), Math.Max(Math.Max(0, from), to));
    }

    /// <summary>How many records of the home a region's mirror lacks, as far as that is known.</summary>
    public long CountMissing(FederatedTopic topic, RegionId region) => EvidenceOf(topic, region).Ranges.Sum(static range => range.To - range.From);

    /// <summary>The mirrors that the tenant's policy allows as homes. If there is none, all: the ledger then gives the reason.</summary>
    private IEnumerable<RegionId> Allowed(FederatedTopic topic)
    {
        var allowed = topic.Mirrors.RemoveAll(region => !DataRegions.Allow(Image.Tenants.Find(topic.Tenant.Name), region.Name));
        return allowed.IsEmpty ? topic.Mirrors : allowed;
    }

    private ILookup<int, PartitionMirrorStatus> Partitions(FederatedTopic topic) => topic.Mirrors.Where(region => IsUsable(topic, region))
        .SelectMany(region => Of(topic, region)).Where(mirror => mirror.SourceRegion == topic.Home.Name).ToLookup(static mirror => mirror.Partition);
}
