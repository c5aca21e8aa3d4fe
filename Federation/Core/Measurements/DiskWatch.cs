using Kernel.Machines;

namespace Federation.Core.Measurements;

/// <summary>A broker's disk, and when it will be full.</summary>
/// <param name="FullInSeconds">Null if it does not fill, or was not watched long enough.</param>
/// <param name="Watched">The time on which the forecast is based.</param>
public sealed record DiskForecast(int Broker, DiskSample Disk, double? FullInSeconds, TimeSpan Watched);

/// <summary>Forecasts when disks will be full, from their free space in the last hour. Not thread-safe.</summary>
public sealed class DiskWatch
{
    /// <summary>There is no forecast for a disk that was watched for a shorter time.</summary>
    internal static readonly TimeSpan MinWatched = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan Window = TimeSpan.FromHours(1);

    private readonly Dictionary<(int Broker, string Directory), List<Point>> _disks = [];

    /// <summary>Adds a sample, and returns its disks.</summary>
    public IReadOnlyList<DiskForecast> Observe(ClusterSample cluster)
    {
        foreach (var (key, points) in _disks)
        {
            if (points.RemoveAll(point => cluster.At - point.At > Window) > 0 && points.Count == 0)
            {
                _disks.Remove(key);
            }
        }

        return [.. cluster.Brokers.SelectMany(broker => broker.Disks.Select(disk => Observe(broker.Id, disk, cluster.At)))];
    }

    private DiskForecast Observe(int broker, DiskSample disk, Instant now)
    {
        var points = _disks.GetValueOrDefault((broker, disk.Directory)) ?? (_disks[(broker, disk.Directory)] = []);

        // The used bytes stay the same when an operator enlarges the disk.
        points.Add(new(now, disk.TotalBytes - disk.FreeBytes));
        var watched = now - points[0].At;
        return new(broker, disk, disk.FreeBytes == 0 ? 0 : watched >= MinWatched && GrowthOf(points) is >= 1 and var growth ? disk.FreeBytes / growth : null, watched);
    }

    /// <summary>Bytes per second, by least squares. Retention deletes whole segments, so the first and the last point alone would mislead.</summary>
    private static double GrowthOf(List<Point> points)
    {
        var relative = points.ConvertAll(point => (Time: (point.At - points[0].At).TotalSeconds, Used: (double)(point.UsedBytes - points[0].UsedBytes)));
        var (time, used) = (relative.Average(static point => point.Time), relative.Average(static point => point.Used));
        return relative.Sum(point => (point.Time - time) * (point.Used - used)) / relative.Sum(point => (point.Time - time) * (point.Time - time));
    }

    private readonly record struct Point(Instant At, long UsedBytes);
}
