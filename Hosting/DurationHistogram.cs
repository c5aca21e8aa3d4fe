using System.Globalization;

namespace Hosting;

/// <summary>Counts durations in the buckets of a Prometheus histogram. Thread-safe. Values that are read together may differ by a duration.</summary>
/// <param name="boundsMs">The upper bounds of the buckets, rising. A quantile is exact only at a bound, so the limit of an alert has to be one.</param>
public sealed class DurationHistogram(params int[] boundsMs)
{
    private readonly long[] _counts = new long[boundsMs.Length + 1];
    private long _ticks;

    /// <summary>A histogram for requests and records, which take from a millisecond to some seconds.</summary>
    public static DurationHistogram OfLatencies() => new(1, 2, 5, 10, 20, 50, 100, 200, 500, 1000, 5000, 30_000);

    public void Add(TimeSpan duration)
    {
        var bucket = 0;
        while (bucket < boundsMs.Length && duration.Ticks > boundsMs[bucket] * TimeSpan.TicksPerMillisecond)
        {
            bucket++;
        }

        Interlocked.Increment(ref _counts[bucket]);
        Interlocked.Add(ref _ticks, Math.Max(0, duration.Ticks));
    }

    /// <summary>Writes a metric that has only this histogram.</summary>
    public void Write(MetricWriter metrics, string name, string help)
    {
        metrics.Begin(name, "histogram", help);
        WriteSamples(metrics, name);
    }

    /// <summary>Writes the samples of a metric that has begun.</summary>
    /// <param name="labels">Those that tell this histogram from the metric's others.</param>
    public void WriteSamples(MetricWriter metrics, string name, params ReadOnlySpan<(string Name, string Value)> labels)
    {
        var count = 0L;
        for (var bucket = 0; bucket < _counts.Length; bucket++)
        {
            count += Volatile.Read(ref _counts[bucket]);
            metrics.Sample($"{name}_bucket", count, [.. labels, ("le", bucket < boundsMs.Length ? (boundsMs[bucket] / 1000.0).ToString(CultureInfo.InvariantCulture) : "+Inf")]);
        }

        metrics.Sample($"{name}_sum", Math.Round(TimeSpan.FromTicks(Volatile.Read(ref _ticks)).TotalSeconds, 6), labels);
        metrics.Sample($"{name}_count", count, labels);
    }
}
