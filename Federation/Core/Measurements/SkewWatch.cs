using Kernel.Ids;

namespace Federation.Core.Measurements;

/// <summary>The keys of a partition's newest records. It has no key itself, because keys are the tenant's data.</summary>
/// <param name="TopRecords">The number of records with the most frequent key.</param>
/// <param name="TopOffset">The offset of the last of them.</param>
public sealed record KeySample(int Records, int WithoutKey, int TopRecords, long TopOffset)
{
    public static KeySample Of(IReadOnlyList<(long Offset, byte[]? Key)> records)
    {
        var top = records.Where(static record => record.Key is not null).GroupBy(static record => Convert.ToBase64String(record.Key!), static record => record.Offset)
            .MaxBy(static same => same.Count());
        return new(records.Count, records.Count(static record => record.Key is null), top?.Count() ?? 0, top?.Last() ?? -1);
    }
}

/// <summary>A partition that gets much more than the others of its topic.</summary>
/// <param name="IsBytes">Whether the rates are bytes per second, and not records.</param>
/// <param name="OthersRate">The mean of the topic's other partitions.</param>
/// <param name="Lasted">For how long it has been hot.</param>
public sealed record HotPartition(TopicPartition Partition, bool IsBytes, double Rate, double OthersRate, TimeSpan Lasted)
{
    /// <summary>The number of the topic's partitions that are hot. This is the hottest.</summary>
    public int Count { get; init; } = 1;

    /// <summary>Null until its records were read.</summary>
    public KeySample? Keys { get; init; }

    internal int Periods { get; init; }
}

/// <summary>Finds hot partitions by how their logs grow. So it also sees writes that other regions forward, and those that bypass the gateways. Not thread-safe.</summary>
public sealed class SkewWatch
{
    private const double Factor = 3;
    private const double MinRecordsPerSecond = 10;
    private const double MinBytesPerSecond = 100_000;

    /// <summary>A partition has to be hot in so many periods in a row. Producers without keys write to one partition for a while, and then change to another.</summary>
    private const int MinPeriods = 3;

    private static readonly TimeSpan Period = TimeSpan.FromSeconds(30);

    private ClusterSample? _before;
    private Dictionary<TopicPartition, HotPartition> _hot = [];

    /// <summary>The hottest partition of each topic that has one.</summary>
    public IReadOnlyList<HotPartition> Hot =>
    [
        .. _hot.Values.Where(static hot => hot.Periods >= MinPeriods).GroupBy(static hot => hot.Partition.Topic)
            .Select(static topic => topic.MaxBy(static hot => (!hot.IsBytes, hot.Rate))! with { Count = topic.Count() }),
    ];

    /// <summary>Adds a sample. Returns whether a period has ended, so that <see cref="Hot"/> may have changed.</summary>
    /// <param name="isJudged">Whether clients write to the topic with this name on this cluster.</param>
    public bool Observe(ClusterSample cluster, Func<string, bool> isJudged)
    {
        _before ??= cluster;
        var span = cluster.At - _before.At;
        if (span < Period)
        {
            return false;
        }

        var found = new Dictionary<TopicPartition, HotPartition>();
        foreach (var topic in cluster.Topics.Values.Where(topic => topic.Partitions.Count > 1 && isJudged(topic.Name)))
        {
            if (_before.Topics.GetValueOrDefault(topic.Name) is not { } earlier || earlier.Id != topic.Id || earlier.Partitions.Count != topic.Partitions.Count)
            {
                continue;
            }

            foreach (var hot in Find(earlier, topic, span, isBytes: false).Concat(Find(earlier, topic, span, isBytes: true)))
            {
                var known = _hot.GetValueOrDefault(hot.Partition);
                found.TryAdd(hot.Partition, hot with { Lasted = span + (known?.Lasted ?? default), Periods = 1 + (known?.Periods ?? 0), Keys = known?.Keys });
            }
        }

        (_before, _hot) = (cluster, found);
        return true;
    }

    /// <summary>Notes the keys of one of <see cref="Hot"/>.</summary>
    public void NoteKeys(TopicPartition partition, KeySample keys) => _hot[partition] = _hot[partition] with { Keys = keys };

    private static IEnumerable<HotPartition> Find(TopicSample earlier, TopicSample later, TimeSpan span, bool isBytes)
    {
        var rates = later.Partitions.Zip(earlier.Partitions, (now, then) => (isBytes ? now.SizeBytes - then.SizeBytes : now.Log?.End - then.Log?.End) / span.TotalSeconds).ToList();

        // If a partition is unknown, or retention has made it smaller, the others only seem to get more.
        if (rates.Exists(static rate => rate is null or < 0))
        {
            yield break;
        }

        var sum = rates.Sum()!.Value;
        for (var at = 0; at < rates.Count; at++)
        {
            var rate = rates[at]!.Value;
            var others = Math.Max(0, sum - rate) / (rates.Count - 1);
            if (rate >= (isBytes ? MinBytesPerSecond : MinRecordsPerSecond) && rate >= Factor * others)
            {
                yield return new(new(later.Name, later.Partitions[at].Index), isBytes, rate, others, span);
            }
        }
    }
}
