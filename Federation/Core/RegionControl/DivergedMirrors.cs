using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.Verification;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Finds the region's mirrors that have other records than their homes. The link stops a mirror whose last batch differs from the home's.
/// It also stops for other reasons, so the logs are compared. Pure.
/// </summary>
internal sealed class DivergedMirrors(RegionMachine machine)
{
    private const int TopicsAtOnce = 4;

    private HashSet<Guid> _longerThanHome = [];
    private long _rounds;

    /// <summary>Tells the ledger if the home has other records than the region's replica.</summary>
    public static IEnumerable<RegionCall> NoteIfDiverged(FederatedTopic topic, RegionId region, IReadOnlyList<long> ends)
    {
        var compare = new Compare(topic, new(region, topic.FencingEpoch, [.. ends]), ends);
        yield return compare;
        var diverged = new List<OffsetRange>();
        foreach (var range in compare.Result.Beyond(ends))
        {
            // If the home has no records there, it is behind, and copies them back when it finds out. It copies none from Apache Kafka.
            var probe = new ProbeLog(topic.Home, topic, range.Partition, range.From);
            yield return probe;
            if (probe.Result.Batch is not null || topic.IsOnKafka(region))
            {
                diverged.Add(range);
            }
        }

        if (diverged.Count > 0)
        {
            yield return new Execute(new FederationCommand.NoteDiverged(
                topic.Tenant.Name, topic.Name, topic.HomeId!.Value, topic.FencingEpoch, region, ends.Count, diverged));
        }
    }

    /// <summary>Further records on Apache Kafka may be a client's. But if the link has written them, the home has lost them.</summary>
    /// <param name="region">The mirror's region.</param>
    /// <param name="found">Gets the cause of the home's restore, if it needs one.</param>
    /// <param name="mayFail">Whether to leave out the partitions that cannot be read.</param>
    public static IEnumerable<RegionCall> FindLostByHome(
        FederatedTopic topic, RegionId region, IReadOnlyList<long> homeEnds, IReadOnlyList<long> ends, Action<string> found, bool mayFail)
    {
        foreach (var (partition, end) in homeEnds.Index().Where(end => end.Item >= 0 && ends.ElementAtOrDefault(end.Index) > end.Item))
        {
            var probe = new ProbeLog(region, topic, partition, end) { MayFail = mayFail };
            yield return probe;
            if (probe.Failure is null && probe.Result.Batch is { } batch && GapMarkers.IsOfLink(batch.Origin.ProducerId))
            {
                found($"{topic.Home} had fewer records than its mirror in {region}");
                yield break;
            }
        }
    }

    /// <summary>One round.</summary>
    /// <param name="replicas">What the region's cluster has of the topics, by id.</param>
    public IEnumerable<RegionCall> Find(List<FederatedTopic> topics, Dictionary<Guid, ReplicaState> replicas)
    {
        // The report has the mirrors of the whole region. So its clusters take turns, and the work does not grow with their number.
        var (region, clusters) = (machine.Region, machine.Image.ClustersOf(machine.Region));
        if (clusters[(int)(_rounds++ % clusters.Count)].Name != machine.Image.ViewedCluster(region))
        {
            yield break;
        }

        var mirrored = topics.FindAll(topic =>
            topic.Mirrors.Contains(region) && !topic.IsCutDue(region) && topic.Bug != PlantedBug.DivergedMirrorStays);
        if (mirrored.Count == 0)
        {
            yield break;
        }

        var links = new ReadReports([region]);
        yield return links;

        // A home that starts gets one round's time to copy the records back.
        var longer = _longerThanHome;
        _longerThanHome = [];
        yield return new All(mirrored.Select(topic => NoteIfLonger(topic, links.Result)), TopicsAtOnce);
        longer.IntersectWith(_longerThanHome);

        // A link that has found a client's write on Apache Kafka opens the mirror again, and fails no more until the home gets a record.
        var suspects = mirrored.Where(topic => longer.Contains(topic.HomeId!.Value) || links.Result.Of(topic, region)
            .Any(mirror => mirror.State == MirrorState.Failed || (mirror.Fault == MirrorFault.Diverged && topic.IsOnKafka(region))));
        yield return new All(suspects.Select(topic => Check(topic, replicas.GetValueOrDefault(topic.HomeId!.Value))), TopicsAtOnce);
    }

    private IEnumerable<RegionCall> Check(FederatedTopic topic, ReplicaState? own)
    {
        if (own is { IsComplete: true } && ReferenceEquals(machine.Image.Topics.GetValueOrDefault(topic.ClusterName), topic))
        {
            yield return All.One(NoteIfDiverged(topic, machine.Region, own.Ends)) with { MayFail = true };
        }
    }

    /// <summary>
    /// The link resumes at a mirror's last offset, so it gets no error from an idle home that lacks only that one. The home itself notices
    /// this of a mirror on Federation's brokers. Links know only high watermarks, which go back after elections, so the home is asked.
    /// </summary>
    private IEnumerable<RegionCall> NoteIfLonger(FederatedTopic topic, MirrorReports links)
    {
        var region = machine.Region;
        if (topic.IsOnKafka(region) && topic.Move is null && topic.CutOf(region) is null
            && links.Of(topic, region).FirstOrDefault(static one => one.SourceLogEnd >= 0 && one.CopyLogEnd > one.SourceLogEnd) is { } own)
        {
            var home = new ReadReplicas(topic.Home, [topic.HomeId!.Value]) { MayFail = true };
            yield return home;
            if (home is { Failure: null, Result: [{ IsComplete: true } log] }
                && log.Ends.ElementAtOrDefault(own.Partition) < own.CopyLogEnd)
            {
                _longerThanHome.Add(log.TopicId);
            }
        }
    }
}
