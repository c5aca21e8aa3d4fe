using Federation.Core.Connections;

namespace Federation.Core.Measurements;

/// <summary>The traffic of one topic and its partitions in a region. <see cref="TrafficWatch"/> owns it. Times are in milliseconds since the Unix epoch.</summary>
public sealed class TopicWatch
{
    // Longer steps than those of tenants, because there are many more topics.
    private readonly TrafficSeries _hour = new(stepSeconds: 30, steps: 120);
    private readonly Dictionary<int, (Traffic Total, TrafficSeries Recent)> _partitions = [];

    /// <summary>All traffic since the region began to watch.</summary>
    public Traffic Total { get; private set; }

    /// <summary>The partitions that have had traffic.</summary>
    public IEnumerable<int> Partitions => _partitions.Keys;

    /// <summary>When its producers without idempotence last wrote.</summary>
    internal Dictionary<(string Principal, ClientLibrary Library, short Acks), (CountedProducer Producer, long LastMs)> Producers { get; } = [];

    /// <summary>Like <see cref="Total"/>.</summary>
    public Traffic TotalOf(int partition) => _partitions.GetValueOrDefault(partition).Total;

    /// <summary>The rates of the last 30 seconds.</summary>
    public Rates RatesOf(int partition, long nowMs) => _partitions.GetValueOrDefault(partition).Recent?.Average(TrafficWatch.RecentSteps, nowMs) ?? default;

    /// <summary>The same for all partitions.</summary>
    public Rates RatesAt(long nowMs) => _partitions.Keys.Aggregate(default(Rates), (sum, partition) => sum + RatesOf(partition, nowMs));

    /// <summary>The last hour, but nothing from before a time.</summary>
    public RateSamples SamplesAt(long sinceMs, long nowMs)
    {
        var samples = _hour.NewSamples(sinceMs, nowMs);
        _hour.AddTo(samples);
        return samples;
    }

    internal void Add(int partition, Traffic traffic, long fromMs, long toMs)
    {
        var (total, recent) = _partitions.TryGetValue(partition, out var known) ? known : (default, new(TrafficWatch.StepSeconds, TrafficWatch.RecentSteps));
        (Total, _partitions[partition]) = (Total + traffic, (total + traffic, recent));
        recent.Add(traffic, fromMs, toMs);
        _hour.Add(traffic, fromMs, toMs);
    }
}
