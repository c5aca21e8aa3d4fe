using Federation.Core.LogCopies;
using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// Before the new home of a failover accepts writes, it copies the records that it lacks from the other mirrors, partition by partition. So it does not matter which region
/// was chosen, and a home that has lost its disk gets its records back in the same way. Such a home begins with its bucket, and copies only what that lacks.
/// Create one for each failover.
/// </summary>
internal sealed class Gathering(RegionMachine machine, FederatedTopic topic)
{
    /// <summary>How long producers wait for a mirror that does not answer. If it returns later, the records that only it has become a fork.</summary>
    private TimeSpan MirrorLimit => Regions.RoundTrip.Longest(machine.Image).Scale(TimeSpan.FromSeconds(3));

    /// <summary>The same if the topic has rpo.max, or if the home has lost records: then that mirror may have the only copy of an acknowledged record.</summary>
    private static readonly TimeSpan OnlyCopyLimit = TimeSpan.FromSeconds(15);

    private static readonly TimeSpan AskAgainAfter = TimeSpan.FromMilliseconds(50);

    private const int PartitionsAtOnce = 8;
    private const int MaxLoggedEnds = 100;

    private readonly RestoreHandOver _handOver = new(machine, topic);

    // When the first attempt began, or records last arrived.
    private Instant _since = machine.Now;
    private bool _hasTriedBucket;
    private bool _hasLostReplica;

    // The mirror with the most records, among those that could become the home.
    private RegionId? _fullest;

    /// <summary>Whether the replica may have other end offsets now.</summary>
    public bool HasChangedLog { get; private set; }

    private bool IsWaiting => machine.Now - _since < (topic.Move!.IsRestore || RpoRules.Applies(topic.Configs) ? OnlyCopyLimit : MirrorLimit);

    /// <summary>One attempt.</summary>
    /// <param name="ends">The end offsets of the region's replica, which refuses writes; empty if the region has none.</param>
    public IEnumerable<RegionCall> Run(IReadOnlyList<long> ends)
    {
        // A failover does not wait for the home that it has given up, nor for regions that have not returned since an earlier one.
        var move = topic.Move!;
        var replicas = topic.Replicas().Where(region => !machine.Image.RemovedRegions.ContainsKey(region.Name)).ToList();
        var mirrors = replicas.FindAll(region => move.IsRestore || !(HasCut(region) || (region == move.From && move.AtRisk is not null)));
        List<ReadReplicas> asked;
        while (true)
        {
            asked = mirrors.ConvertAll(region => new ReadReplicas(region, [topic.HomeId!.Value]) { MayFail = true });
            yield return All.Calls(asked);

            // With rpo.max, the old home acknowledges records as long as a mirror that has not learned of the failover copies them.
            if (!IsWaiting || !RpoRules.Applies(topic.Configs) || !asked.Exists(ask => ask is { Failure: null, Result: [var replica] } && replica.FencingEpoch < topic.FencingEpoch))
            {
                break;
            }

            yield return new Pause(AskAgainAfter);
        }

        foreach (var silent in asked.Where(ask => !HasCut(ask.Region!.Value) && (ask.Failure is not null || ask.Result is [{ IsComplete: false }])))
        {
            // A home that knows that it has lost records does not continue without any answer.
            if (IsWaiting || (move.IsRestore && asked.TrueForAll(static ask => ask.Failure is not null)))
            {
                yield return new Fail($"{silent.Region} may have records that {topic.Home} lacks: {silent.Failure?.Message ?? "a partition has no leader there"}");
            }
        }

        // The operator has given up the old home's last records, but not all of them. So it is asked if this region has lost its replica.
        _hasLostReplica |= ends.Count == 0;
        if (_hasLostReplica && replicas.Except(mirrors).Contains(move.From) && !HasCut(move.From))
        {
            asked.Add(new(move.From, [topic.HomeId!.Value]) { MayFail = true, Limit = MirrorLimit });
            yield return asked[^1];
        }

        var sources = asked.Where(ask => ask is { Failure: null, Result: [_] } && topic.Bug != PlantedBug.MirrorsNotGathered)
            .Select(static ask => (Region: ask.Region!.Value, Replica: ask.Result![0])).ToList();
        _fullest = sources.Where(source => topic.Mirrors.Contains(source.Region) && !HasCut(source.Region) && source.Replica.IsComplete)
            .Where(source => !topic.IsOnKafka(source.Region))
            .OrderByDescending(static source => source.Replica.Ends.Sum())
            .Select(static source => (RegionId?)source.Region).FirstOrDefault();

        // A partition without a log continues after its bucket's records when it is promoted, so the ledger's start has to include them.
        var staysEmpty = !topic.IsOnKafka(topic.Home) && Enumerable.Range(0, topic.Partitions)
            .Any(i => ends.ElementAtOrDefault(i) == 0 && sources.TrueForAll(source => source.Replica.Ends.ElementAtOrDefault(i) <= 0));
        if ((move.IsRestore || staysEmpty) && !_hasTriedBucket && TieredTopics.MayHaveRemoteRecords(topic))
        {
            // Mirrors have the same records. So with one of them, producers do not wait long for a store that fails.
            var restore = move.IsRestore ? new RestoreLogs(topic) { MayFail = !IsWaiting && sources.Count > 0 }
                : new RestoreLogs(topic) { MayFail = true, Limit = MirrorLimit };
            yield return restore;
            (_hasTriedBucket, HasChangedLog) = (true, true);
            if (restore is { Failure: null, Result: { Count: > 0 } restored })
            {
                ends = restored;
                var at = string.Join(", ", ends.Take(MaxLoggedEnds));
                yield return new Log(
                    $"{topic.ClusterName}: {topic.Home} continues after the records in its bucket, at the offsets {at}", IsWarning: true);
            }
            else if (restore.Failure is { } failure)
            {
                // Some of its logs may have continued after the bucket's records. The next attempt knows their ends.
                yield return new Fail($"{topic.Home} copies all records from the mirrors, because its bucket cannot be used: {failure.Message}");
            }
        }

        var partitions = sources.Select(static source => source.Replica.Ends.Count).Append(ends.Count == 0 ? topic.Partitions : ends.Count).Max();
        var hasOlderSettings = false;
        if (move.IsRestore && topic.SettingsVersion is { } known)
        {
            var own = new ReadReplicas(null, [topic.HomeId!.Value]);
            yield return own;
            hasOlderSettings = own.Result is [var replica] && replica.SettingsNumber < known.Number;
        }

        // This also gives the replica the ledger's settings.
        if (partitions > ends.Count || hasOlderSettings)
        {
            HasChangedLog = true;
            var open = new OpenReplica(topic, partitions);
            yield return open;
            if (open.Result is { } refusal)
            {
                yield return new Fail($"the cluster of {topic.Home} refuses the topic's partitions: {refusal}");
            }
        }

        yield return new All(Enumerable.Range(0, partitions).Select(partition => Fill(partition, ends.ElementAtOrDefault(partition), sources)), PartitionsAtOnce);
    }

    /// <summary>
    /// Before the new home accepts writes: reports the records that it has got after the ledger noted its start. A process that has missed
    /// that note gathers again, and other mirrors may answer then. Loss reports would count these records as lost.
    /// </summary>
    /// <param name="ends">Where the records of earlier homes end in the region's replica.</param>
    public static IEnumerable<RegionCall> RaiseStart(FederatedTopic topic, IReadOnlyList<long> ends)
    {
        if (topic.StartsBefore(ends))
        {
            var note = new FederationCommand.NoteFenced(topic.Tenant.Name, topic.Name, topic.FencingEpoch, ends) { IsFailover = true };

            // Producers must not wait for a report that only errs on the safe side.
            yield return new Execute(note.About(topic)) { MayFail = true };
        }
    }

    private bool HasCut(RegionId region) => topic.CutOf(region) is not null;

    /// <summary>Copies from the longest replica first. The others matter only if that one has diverged, or stops answering.</summary>
    private IEnumerable<RegionCall> Fill(int partition, long present, List<(RegionId Region, ReplicaState Replica)> sources)
    {
        var log = new Progress { End = present };
        var reaches = sources.Select(source => (source.Region, End: source.Replica.UsableEnd(topic.CutOf(source.Region), partition)));
        foreach (var (region, end) in reaches.OrderBy(source => HasCut(source.Region)).ThenByDescending(static source => source.End))
        {
            var before = log.End;
            if (end > before)
            {
                HasChangedLog = true;
                yield return All.One(Copy(partition, region, end, log));
            }

            if (log.End > before)
            {
                yield return new Log($"{topic.ClusterName}-{partition}: {topic.Home} has copied the offsets {before} to {log.End - 1} from {region}");
            }
        }
    }

    private IEnumerable<RegionCall> Copy(int partition, RegionId region, long end, Progress log)
    {
        // With rpo.max, the records after a transaction may have been acknowledged because this mirror has them.
        var committed = topic.IsOnKafka(topic.Home) && RpoRules.Applies(topic.Configs) ? new CommittedRange() : null;
        if (committed is not null)
        {
            var scan = new LogReader(new(region, topic.ClusterName, partition, log.End, end), Read) { IsRemote = true };
            log.WaitsForSource = IsWaiting;
            yield return All.One(scan.Run(committed.Scan));
            end = Math.Min(end, committed.OpenFrom ?? scan.Next);
        }

        var target = new ReplicaAppends(topic, partition, end) { Committed = committed };

        // Begin with the last batch that this region has, so that its cluster compares it.
        var source = new LogReader(new(region, topic.ClusterName, partition, Math.Max(0, log.End - 1), end), Read) { IsRemote = true };
        var copy = new LogCopy(source, Append, log.End);
        log.WaitsForSource = IsWaiting;
        yield return All.One(copy.Run());
        log.End = copy.End;

        // After CORRUPT_MESSAGE, the replicas have diverged. The other one becomes a fork.
        if (copy.Refusal is { Error: not ErrorCode.CorruptMessage } || (source.IsComplete && copy.End < source.DeletedTo))
        {
            var why = copy.Refusal?.Message ?? "its log does not continue after the deleted ones";
            yield return new Fail($"the cluster of {topic.Home} refuses the records of {region}: {why}");
        }

        IEnumerable<RegionCall> Read(long offset, Action<(byte[] Records, long From)> result)
        {
            var read = new ReadRecords(region, topic, partition, offset) { MayFail = !log.WaitsForSource };
            yield return read;
            if (read.Failure is { } failure)
            {
                yield return All.One(WaitForStore(region, failure));
                yield break;
            }

            // After an election, the high watermark may be below acknowledged records for some time.
            if (read.Result.Records.Length == 0 && read.Result.From <= offset && log.WaitsForSource)
            {
                yield return new Fail($"{region} has not committed its records of partition {partition} from offset {offset} on yet");
            }

            result(read.Result);
        }

        IEnumerable<RegionCall> Append(ReadOnlyMemory<byte> batches, long logStart, long before, Action<AppendAnswer> result)
        {
            yield return All.One(_fullest is { } mirror ? _handOver.Run(mirror) : []);
            if (machine.Image.Topics.GetValueOrDefault(topic.ClusterName) is { } now && now.Home != topic.Home)
            {
                yield return new Fail($"{now.Home} is the home now, and {topic.Home} gets the remaining records as a mirror");
            }

            yield return All.One(target.Append(batches, logStart, before, answer =>
            {
                _since = answer.LogEnd > before ? machine.Now : _since;
                result(answer);
            }));
            log.WaitsForSource = IsWaiting;
        }
    }

    /// <summary>A mirror whose store is down still has the records. If the home continued without them, years of records could become a fork.</summary>
    private IEnumerable<RegionCall> WaitForStore(RegionId region, RegionFailure failure)
    {
        if (topic.Move!.IsRestore && TieredTopics.MayHaveRemoteRecords(topic) && !HasCut(region))
        {
            var ask = new ReadReplicas(region, [topic.HomeId!.Value]) { MayFail = true };
            yield return ask;
            if (ask is { Failure: null, Result: [{ IsComplete: true }] })
            {
                yield return new Fail($"{region} has records that {topic.Home} lacks, and cannot read them now: {failure.Message}");
            }
        }
    }

    private sealed class Progress
    {
        /// <summary>The end offset of this region's replica.</summary>
        public long End { get; set; }

        /// <summary>Whether the attempt fails if the next read does. Waiting for the link does not change that.</summary>
        public bool WaitsForSource { get; set; }
    }
}
