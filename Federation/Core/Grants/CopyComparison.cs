using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Federation.Core.Verification;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Grants;

/// <summary>The procedures that find the records that a copy has, and its topic lacks. They change nothing. Pure.</summary>
internal sealed class CopyComparison(RegionMachine machine, FederatedTopic topic, SharedCopy copy)
{
    private readonly TopicLogs _ownLogs = new(machine, copy.Topic);
    private readonly TopicLogs _sourceLogs = new(machine, copy.Topic);
    private readonly bool _byRecords = copy.IsOnKafka || machine.Image.IsRebuiltIn(topic, machine.Region);

    /// <summary>The owner's cluster.</summary>
    public string Cluster { get; } = machine.Image.PlacementOf(machine.Region, topic.Tenant.Name);

    /// <summary>The copy; null if its cluster lacks it.</summary>
    public SampledTopic? Own { get; private set; }

    /// <summary>The owner's replica.</summary>
    public SampledTopic Source { get; private set; } = null!;

    /// <summary>The copy's records from the first difference on.</summary>
    public List<OffsetRange> Differing { get; } = [];

    /// <summary>Records that the topic has too, from a transaction whose marker the copy will never get.</summary>
    public List<OffsetRange> Endless { get; } = [];

    private string HowToGiveUp => $"If its records are not needed, delete {copy.Topic} with a Kafka client at a broker of {copy.Cluster}";

    public All ReadOwn() => ClusterTopics.ReadNamed(
        copy.Cluster, [copy.Topic], found => Own = found.Topics.Values.FirstOrDefault(one => one.Id == copy.Id));

    /// <summary>Reads both logs. Fails unless the owner's replica exists, and has only records of the topic.</summary>
    public All Read() => All.One(ReadBoth());

    /// <summary>Compares the logs of the last reading. Fails while the owner's replica is only behind its home.</summary>
    public IEnumerable<RegionCall> Compare()
    {
        yield return new All((Own?.Logs ?? []).Select(Search), ForkPoint.PartitionsAtOnce);
        var beyond = Differing.FindAll(range => range.From >= Source.Logs.ElementAtOrDefault(range.Partition).End
            && range.From < ExpectedEnd(range.Partition));
        if (beyond.Count > 0 && topic.Home != machine.Region)
        {
            var home = new ReadReplicas(topic.Home, [copy.TopicId]);
            yield return home;
            if (home.Result is not [{ IsComplete: true } replica]
                || beyond.Exists(one => replica.UsableEnd(null, one.Partition) > one.From))
            {
                yield return new Fail($"the mirror on {Cluster} has fewer records than the copy, and has to get them from {topic.Home}");
            }
        }
    }

    /// <summary>For a region whose mirror was removed. Fails unless the home has the records of the last reading.</summary>
    public IEnumerable<RegionCall> CompareWithHome()
    {
        var home = new ReadReplicas(topic.Home, [copy.TopicId]);
        yield return home;
        if (home.Result is not [var replica]
            || Own!.Logs.Where((log, i) => log.End > Math.Min(ExpectedEnd(i), replica.UsableEnd(null, i))).Any())
        {
            yield return new Fail($"it may have records that {topic.Home} lacks. {HowToGiveUp}");
        }
    }

    /// <summary>Fails unless the topic that a move of the owner has left can be continued. It may have missed tombstones.</summary>
    public IEnumerable<RegionCall> CheckOldCopy(OldCopy old)
    {
        var why = old.IsGivenUp ? "it is being deleted" : null;
        why ??= old.Topics[copy.Topic].Id == copy.TopicId ? null : "it is another topic with this name";
        yield return All.Calls(why is null ? [Read()] : []);
        if (Own is not null)
        {
            var check = new PrefixCheck(machine, (Cluster, Source), (copy.Cluster, Own))
            {
                HasFailedOver = copy.MayDiffer(topic, machine.Region),
            };
            yield return All.One(check.Run());
            why = check.WhyNot;
        }

        if (why is not null)
        {
            yield return new Fail($"the topic that tenant {topic.Tenant} has left there cannot be continued: {why}. "
                + $"`fed tenant clean-up {topic.Tenant} --cluster {copy.Cluster}` deletes it");
        }
    }

    private IEnumerable<RegionCall> ReadBoth()
    {
        if (topic.IsPromoting || topic.IsCutDue(machine.Region) || topic.KafkaReplicaIn(machine.Region) is { IsFilling: true })
        {
            yield return new Fail($"the replica on {Cluster} does not follow the home, {topic.Home}, yet; `fed moves` says more");
        }

        // In this order, the link's appends cannot make the copy look longer.
        SampledTopic? source = null;
        yield return ReadOwn();
        yield return ClusterTopics.ReadNamed(Cluster, [copy.Topic], found => source = found.Topics.GetValueOrDefault(copy.Topic));
        if (source?.Id != topic.IdIn(machine.Region))
        {
            var advice = Own is null ? "" : $". If it is lost, {LastCopy.HowToTakeOver(topic.Tenant, copy.Cluster)} uses the copy";
            yield return new Fail($"{Cluster} does not have the topic{advice}");
        }

        Source = source!;
    }

    /// <summary>From where the ledger expects other records in the copy; long.MaxValue if it expects none.</summary>
    private long ExpectedEnd(int partition)
    {
        var forks = copy.LaterForks(topic, machine.Region).SelectMany(static fork => fork.Ranges);
        var hasFailedOver = copy.FencingEpoch > 0 && copy.FencingEpoch < topic.LastFailover;
        return forks.Where(range => range.Partition == partition).Select(static range => range.From)
            .Append(hasFailedOver ? topic.HomeStart.ElementAtOrDefault(partition) : long.MaxValue).Min();
    }

    private IEnumerable<RegionCall> Search(SampledLog log, int partition)
    {
        var other = Source.Logs.ElementAtOrDefault(partition);
        var isCompacted = Source.IsCompacted || Own!.IsCompacted;
        var search = new ForkPoint(Math.Min(other.End, ExpectedEnd(partition)), log.End, isCompacted, _byRecords);
        LogProbe own = default, source = default;
        All ProbeBoth(long offset) => All.Calls(
        [
            All.One(Probe(_ownLogs, log, partition, offset, found => own = found)) with { Cluster = copy.Cluster },
            All.One(Probe(_sourceLogs, other, partition, offset, found => source = found)) with { Cluster = Cluster },
        ]);

        while (search.Next is { } next)
        {
            yield return ProbeBoth(next);
            search.Take(own, source);
        }

        if (search.DiffersFrom < log.End)
        {
            Differing.Add(new(partition, search.DiffersFrom, log.End));
        }
        else if (_byRecords && !copy.IsOnKafka && log.Stable < log.End)
        {
            // Records that have passed through Apache Kafka are plain ones.
            yield return ProbeBoth(log.Stable);
            Endless.AddRange(own.IsInTransaction && !source.IsInTransaction ? [new(partition, log.Stable, log.End)] : []);
        }
    }

    private IEnumerable<RegionCall> Probe(TopicLogs logs, SampledLog log, int partition, long offset, Action<LogProbe> result)
    {
        (byte[] Records, long From) found = ([], offset);
        yield return All.One(offset < log.End ? logs.Read(partition, offset, read => found = read, maxBytes: 1) : []);
        if (found.Records.Length == 0 && found.From >= log.Stable && found.From < log.End)
        {
            yield return new Fail($"offset {offset} of partition {partition} is not committed yet");
        }

        result(LogProbe.Of(found.Records, found.From, _byRecords));
    }
}
