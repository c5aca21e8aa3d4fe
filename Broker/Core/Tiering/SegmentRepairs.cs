using Kernel.Machines;

namespace Broker.Core.Tiering;

/// <summary>The remote segments of one partition that were found damaged or missing, and when to try to repair each. Owned by a <see cref="TierMachine"/>.</summary>
internal sealed class SegmentRepairs
{
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(30);

    // By offset, because the repair of an index needs the index before it.
    private readonly SortedList<long, Damage> _damaged = [];

    /// <summary>How many segments could not be repaired at the first attempt.</summary>
    public int FailedCount => _damaged.Values.Count(static damage => damage.Attempts > 0);

    /// <summary>The oldest of them, with the reason.</summary>
    public (SegmentName Name, string Why)? FirstFailed => _damaged.Values.FirstOrDefault(static damage => damage.Attempts > 0) is { } first ? (first.Name, first.Why) : null;

    /// <summary>When the next attempt is due; null if nothing is damaged.</summary>
    public Instant? Deadline => _damaged.Count == 0 ? null : _damaged.Values.Min(static damage => damage.At);

    /// <summary>Returns false if the segment is known to be damaged.</summary>
    public bool Add(SegmentName name, Instant now)
    {
        if (_damaged.GetValueOrDefault(name.BaseOffset)?.Name == name)
        {
            return false;
        }

        _damaged[name.BaseOffset] = new(name, 0, now, "", IsLost: false);
        return true;
    }

    /// <summary>Whether the last attempt has found that no intact copy of the segment can be had.</summary>
    public bool IsLost(SegmentName name) => _damaged.GetValueOrDefault(name.BaseOffset) is { IsLost: true } damage && damage.Name == name;

    /// <summary>Forgets the segments that the log does not have any more, and returns the next repair that is due.</summary>
    public TierAction.Repair? Next(RemoteManifest manifest, long logStart, Instant now)
    {
        foreach (var gone in _damaged.Values.Where(damage => manifest.Find(damage.Name) is not { } segment || segment.EndOffset <= logStart).ToList())
        {
            _damaged.Remove(gone.Name.BaseOffset);
        }

        return _damaged.Values.FirstOrDefault(damage => damage.At <= now) is { } due ? new(manifest, manifest.Find(due.Name)!, due.Attempts) : null;
    }

    /// <param name="why">Null if the segment is intact now.</param>
    public void Ended(TierAction.Repair repair, string? why, bool isLost, Instant now)
    {
        if (why is null)
        {
            _damaged.Remove(repair.Segment.BaseOffset);
            return;
        }

        var pause = TimeSpan.FromSeconds(Math.Min(LongestPause.TotalSeconds, Math.Pow(2, repair.Attempt) / 2));
        _damaged[repair.Segment.BaseOffset] = new(repair.Segment.Name, repair.Attempt + 1, now + pause, why, isLost);
    }

    private sealed record Damage(SegmentName Name, int Attempts, Instant At, string Why, bool IsLost);
}
