using Federation.Core.Mirroring;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Measurements;

/// <summary>The mirrors that a region has of one other region.</summary>
/// <param name="State">That of the worst partition.</param>
/// <param name="LagMs">That of the worst partition; null if that of one is unknown.</param>
public sealed record LinkState(string Source, MirrorState State, int Partitions, long? LagMs, long LagRecords)
{
    /// <summary>The links of some mirrors.</summary>
    public static IEnumerable<LinkState> Of(IEnumerable<PartitionMirrorStatus> mirrors) => mirrors.GroupBy(static mirror => mirror.SourceRegion).Select(static link => new LinkState(
        link.Key,
        link.MaxBy(static mirror => mirror.State switch { MirrorState.Failed => 3, MirrorState.Connecting => 2, MirrorState.CatchingUp => 1, _ => 0 })!.State,
        link.Count(),
        link.Any(static mirror => mirror.LagMs < 0 || mirror.State == MirrorState.Connecting) ? null : link.Max(static mirror => mirror.LagMs),
        link.Sum(static mirror => Math.Max(0, mirror.LagRecords))));
}

/// <summary>A link at one time.</summary>
/// <param name="BytesPerSecond">Since the point before.</param>
public readonly record struct LinkPoint(long TimeMs, double BytesPerSecond, long? LagMs, long LagRecords);

/// <summary>Keeps the last hour of the links over which a region receives records. Not thread-safe.</summary>
public sealed class LinkWatch
{
    /// <summary>The time between samples.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(TrafficWatch.StepSeconds);

    private const long WindowMs = 60 * 60 * 1000;

    private readonly Dictionary<string, List<LinkPoint>> _points = new(StringComparer.Ordinal);
    private (Instant At, IReadOnlyDictionary<RegionId, long> Bytes)? _before;

    /// <summary>Adds a sample.</summary>
    /// <param name="bytes">All bytes that were mirrored so far, by source.</param>
    public void Observe(IEnumerable<PartitionMirrorStatus> mirrors, IReadOnlyDictionary<RegionId, long> bytes, Now now)
    {
        if (_before is { } before && now.Monotonic > before.At)
        {
            foreach (var link in LinkState.Of(mirrors))
            {
                var added = Math.Max(0, bytes.GetValueOrDefault(new(link.Source)) - before.Bytes.GetValueOrDefault(new(link.Source)));
                (_points.GetValueOrDefault(link.Source) ?? (_points[link.Source] = []))
                    .Add(new(now.WallMs, added / (now.Monotonic - before.At).TotalSeconds, link.LagMs, link.LagRecords));
            }
        }

        _before = (now.Monotonic, bytes);
        foreach (var points in _points.Values)
        {
            points.RemoveAll(point => now.WallMs - point.TimeMs is < 0 or > WindowMs);
        }
    }

    /// <summary>The last hour of a link, the oldest first.</summary>
    public IReadOnlyList<LinkPoint> PointsOf(string source) => _points.GetValueOrDefault(source) ?? [];

    /// <summary>The average of the last 30 seconds.</summary>
    public double BytesPerSecondOf(string source) => PointsOf(source).TakeLast(TrafficWatch.RecentSteps).DefaultIfEmpty().Average(static point => point.BytesPerSecond);
}
