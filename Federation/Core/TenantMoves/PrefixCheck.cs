using System.Globalization;
using Federation.Core.ApacheKafka;
using Federation.Core.ClusterCalls;
using Federation.Core.RegionControl;
using Federation.Core.Verification;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Messages;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.TenantMoves;

/// <summary>
/// The procedure that finds out whether an old topic becomes equal to the tenant's topic if the later records are appended to it. It
/// changes nothing. Create one for each question. Pure.
/// </summary>
/// <param name="source">The tenant's topic, with its settings.</param>
/// <param name="old">The old topic, with its settings.</param>
internal sealed class PrefixCheck(
    RegionMachine machine, (string Cluster, SampledTopic Topic) source, (string Cluster, SampledTopic Topic) old)
{
    private const int TailOffsets = 1_000;
    private const short ListOffsetsVersion = 7;

    // Transaction markers look like gaps too. Each pass is much shorter than the one before.
    private const int MaxLaterPasses = 8;

    private readonly TopicLogs _sourceLogs = new(machine, source.Topic.Name);
    private readonly TopicLogs _oldLogs = new(machine, old.Topic.Name);

    /// <summary>Why the old topic cannot be continued; null if it can. Valid once the procedure has ended.</summary>
    public string? WhyNot { get; private set; }

    /// <summary>After a failover, logs can differ although their last records are equal. So all records are compared.</summary>
    public bool HasFailedOver { get; init; }

    /// <summary>The procedure fails as soon as this is false.</summary>
    public Func<bool> MayContinue { get; init; } = static () => true;

    /// <summary>Limits the memory. If more keys have different values at one offset, the keys are compared in several passes.</summary>
    public int MaxOpenKeys { get; init; } = 500_000;

    public IEnumerable<RegionCall> Run()
    {
        WhyNot = old.Topic.Logs.Length > source.Topic.Logs.Length ? "it has more partitions than the tenant's topic" : null;
        for (var partition = 0; WhyNot is null && partition < old.Topic.Logs.Length; partition++)
        {
            yield return All.One(CheckBounds(partition));
            if (WhyNot is null)
            {
                yield return All.One(source.Topic.IsCompacted || old.Topic.IsCompacted ? CompareKeys(partition) : Compare(partition));
            }

            WhyNot = WhyNot is null ? null : $"partition {partition} {WhyNot}";
        }
    }

    private string SettingOf(string name) =>
        source.Topic.Settings.GetValueOrDefault(name) ?? source.Topic.Defaults.GetValueOrDefault(name, "");

    private bool HasRetention() => !source.Topic.IsCompacted || SettingOf("cleanup.policy").Contains("delete", StringComparison.Ordinal);

    private IEnumerable<RegionCall> CheckBounds(int partition)
    {
        var (log, copy) = (source.Topic.Logs[partition], old.Topic.Logs[partition]);
        if (copy.Stable < copy.End)
        {
            WhyNot = $"has an open transaction at offset {copy.Stable}";
        }
        else if (copy.End > log.Stable)
        {
            WhyNot = $"has records from offset {log.Stable} on that the tenant lacks";
        }
        else if (log.Start - copy.End > Limits.MaxKafkaGap)
        {
            WhyNot = $"ends {log.Start - copy.End} offsets before the tenant's first record";
        }
        else if (copy.Start > log.Start)
        {
            var retained = log.Start;
            yield return All.One(FindRetained(partition, offset => retained = offset)) with { Cluster = source.Cluster };
            WhyNot = retained < copy.Start ? $"has lost the records before offset {copy.Start}, which the tenant still has" : null;
        }
    }

    /// <summary>Finds the first record that has not expired. Clusters delete whole segments, so one may have more expired ones.</summary>
    private IEnumerable<RegionCall> FindRetained(int partition, Action<long> result)
    {
        if (!HasRetention() || !long.TryParse(SettingOf("retention.ms"), NumberStyles.None, CultureInfo.InvariantCulture, out var ms))
        {
            return [];
        }

        var request = new ListOffsetsRequest { ReplicaId = -1, Topics = [new() { Name = source.Topic.Name }] };
        request.Topics[0].Partitions.Add(new() { PartitionIndex = partition, Timestamp = Math.Max(0, machine.WallMs - ms) });
        return _sourceLogs.Call<ListOffsetsRequest, ListOffsetsResponse>(partition, request, ListOffsetsVersion, answer =>
        {
            var found = answer.Topics[0].Partitions[0];
            if (found.ErrorCode != 0)
            {
                throw new IOException($"{source.Cluster} does not search {source.Topic.Name} by time: {(ErrorCode)found.ErrorCode}");
            }

            result(found.Offset < 0 ? long.MaxValue : found.Offset);
        });
    }

    /// <summary>The logs were equal at the switch. If the tenant's cluster has lost records since, the last ones differ.</summary>
    private IEnumerable<RegionCall> Compare(int partition)
    {
        var (log, copy) = (source.Topic.Logs[partition], old.Topic.Logs[partition]);
        var next = Math.Max(Math.Max(log.Start, copy.Start), HasFailedOver ? 0 : copy.End - TailOffsets);
        while (WhyNot is null && next < copy.End)
        {
            yield return All.One(ReadBoth(partition, next, (ours, theirs, to) =>
                (next, WhyNot) = (to, Describe(KeyComparison.FirstDifference(ours, theirs, to)))));
        }
    }

    /// <summary>If compaction has removed a tombstone of the tenant, the old topic would bring the deleted key back.</summary>
    private IEnumerable<RegionCall> CompareKeys(int partition, ulong shares = 1, ulong share = 0)
    {
        // The lowest bit of a key's hash is always set.
        List<RecordDigest> Own(IEnumerable<RecordDigest> records) => [.. records.Where(one => (one.Key >> 1) % shares == share)];

        var (log, copy, keys) = (source.Topic.Logs[partition], old.Topic.Logs[partition], new KeyComparison());
        var next = HasRetention() ? Math.Max(log.Start, copy.Start) : copy.Start;
        while (WhyNot is null && next < copy.End)
        {
            yield return All.One(ReadBoth(partition, next, (ours, theirs, to) =>
                (next, WhyNot) = (to, Describe(keys.Add(Own(ours), Own(theirs), to, out _)))));
            if (keys.OpenKeys > MaxOpenKeys)
            {
                keys = new();
                yield return new All([CompareKeys(partition, 2 * shares, share), CompareKeys(partition, 2 * shares, share + shares)], 1);
                yield break;
            }
        }

        yield return All.One(WhyNot is null ? ReadLater(partition, next, keys) : []);
        WhyNot ??= keys.FirstOpen is { Kind: DifferenceKind.MissingInHome } stale
            ? $"has {keys.OpenKeys} or more keys that the tenant has deleted, the first at offset {stale.Offset}, and their tombstones "
                + "are gone. The topic can be continued after a client has deleted these keys again"
            : Describe(keys.FirstOpen);
    }

    /// <summary>
    /// Looks for the open keys in the tenant's later records. Meanwhile, compaction may remove these for even later ones. So this also
    /// reads what has been written since, until no offset in that is missing.
    /// </summary>
    private IEnumerable<RegionCall> ReadLater(int partition, long next, KeyComparison keys)
    {
        for (var (pass, hasGaps) = (0, true); keys.OpenKeys > 0 && hasGaps && pass < MaxLaterPasses; pass++)
        {
            var end = next;
            yield return All.One(_sourceLogs.ReadOffset(partition, LogPlace.Stable, at => end = at)) with { Cluster = source.Cluster };
            hasGaps = false;
            while (keys.OpenKeys > 0 && next < end)
            {
                yield return Read(isOld: false, partition, next, end, (later, to) =>
                {
                    keys.AddLater(later);
                    (hasGaps, next) = (hasGaps || later.Count < to - next, to);
                });
            }
        }
    }

    private static string? Describe(LogDifference? difference) =>
        difference is null ? null : $"differs from the tenant's log at offset {difference.Offset}";

    /// <param name="result">Gets the tenant's records, the old ones, and the offset before which both lists are complete.</param>
    private IEnumerable<RegionCall> ReadBoth(
        int partition, long from, Action<IReadOnlyList<RecordDigest>, IReadOnlyList<RecordDigest>, long> result)
    {
        (IReadOnlyList<RecordDigest> Records, long To) copy = ([], from);
        yield return Read(isOld: true, partition, from, old.Topic.Logs[partition].End, (records, to) => copy = (records, to));
        yield return Read(isOld: false, partition, from, copy.To, (records, to) => result(records, copy.Records, to));
    }

    private RegionCall Read(bool isOld, int partition, long from, long to, Action<IReadOnlyList<RecordDigest>, long> result)
    {
        var (side, logs) = isOld ? (old, _oldLogs) : (source, _sourceLogs);
        var first = Math.Clamp(side.Topic.Logs[partition].Start, from, to);
        return MayContinue() ? All.One(logs.ReadDigests(partition, first, to, result)) with { Cluster = side.Cluster }
            : new Fail($"the comparison of {old.Topic.Name} has not ended");
    }
}
