namespace Federation.Core.Measurements;

/// <summary>Rates in consecutive steps of time, the oldest first.</summary>
/// <param name="StartMs">When the first step begins, in milliseconds since the Unix epoch.</param>
public sealed record RateSamples(long StartMs, int StepSeconds, Rates[] Steps);

/// <summary>
/// Traffic in a fixed number of steps of time. Steps begin at multiples of their length since the Unix epoch, so the series of different regions can be added. Times are in
/// milliseconds since then. Not thread-safe.
/// </summary>
public sealed class TrafficSeries(int stepSeconds, int steps)
{
    /// <summary>How often gateways report.</summary>
    public static readonly TimeSpan ReportInterval = TimeSpan.FromSeconds(5);

    /// <summary>A step is shown this long after its end, when all gateways have reported it.</summary>
    private const long SettleMs = 6_000;

    /// <summary>The present step, and one that may not have settled.</summary>
    private const int OpenSteps = 2;

    // Floats are exact enough for charts, and need half the memory.
    private readonly (float BytesIn, float RecordsIn, float BytesOut)[] _ring = new (float, float, float)[steps + OpenSteps];
    private long _newest;

    private long StepMs => stepSeconds * 1000L;

    /// <summary>Spreads traffic evenly over the time in which it was counted. Otherwise a step would show one report more or less than its neighbours.</summary>
    public void Add(Traffic traffic, long fromMs, long toMs)
    {
        fromMs = Math.Clamp(fromMs, 0, toMs - 1);
        var last = (toMs - 1) / StepMs;
        for (var step = Math.Max(_newest, last - _ring.Length) + 1; step <= last; step++)
        {
            _ring[step % _ring.Length] = default;
        }

        _newest = Math.Max(_newest, last);
        for (var step = Math.Max(fromMs / StepMs, _newest - _ring.Length + 1); step <= last; step++)
        {
            var share = (float)(Math.Min(toMs, (step + 1) * StepMs) - Math.Max(fromMs, step * StepMs)) / (toMs - fromMs);
            ref var sum = ref _ring[step % _ring.Length];
            sum = (sum.BytesIn + (traffic.BytesIn * share), sum.RecordsIn + (traffic.RecordsIn * share), sum.BytesOut + (traffic.BytesOut * share));
        }
    }

    /// <summary>The average of the last settled steps.</summary>
    public Rates Average(int count, long nowMs)
    {
        var (last, sum) = (LastSettled(nowMs), default(Rates));
        for (var step = last - count + 1; step <= last; step++)
        {
            sum += RatesIn(step);
        }

        return new(sum.BytesIn / count, sum.RecordsIn / count, sum.BytesOut / count);
    }

    /// <summary>Samples without traffic for all settled steps since a time.</summary>
    public RateSamples NewSamples(long sinceMs, long nowMs)
    {
        var last = LastSettled(nowMs);
        var first = Math.Max(sinceMs / StepMs, last - steps + 1);
        return new(first * StepMs, stepSeconds, new Rates[Math.Max(0, last - first + 1)]);
    }

    /// <summary>Adds this series to samples with the same length of steps.</summary>
    public void AddTo(RateSamples samples)
    {
        for (var at = 0; at < samples.Steps.Length; at++)
        {
            samples.Steps[at] += RatesIn((samples.StartMs / StepMs) + at);
        }
    }

    private long LastSettled(long nowMs) => ((nowMs - SettleMs) / StepMs) - 1;

    private Rates RatesIn(long step)
    {
        var sum = step >= 0 && step <= _newest && step > _newest - _ring.Length ? _ring[step % _ring.Length] : default;
        return new((double)sum.BytesIn / stepSeconds, (double)sum.RecordsIn / stepSeconds, (double)sum.BytesOut / stepSeconds);
    }
}
