namespace Broker.Node.Storage;

/// <summary>
/// The last part of a disk, which clients' records do not get. So coordinators, transaction markers, checkpoints and retention can still
/// write, and consumers can read until there is room again. Thread-safe.
/// </summary>
internal sealed class DiskReserve(IStorage storage, string directory)
{
    /// <summary>The reserve is this part of a disk, up to <see cref="MaxBytes"/>.</summary>
    private const int PartsOfDisk = 20;

    /// <summary>Enough for the journal, and to compact a segment of __consumer_offsets.</summary>
    private const long MaxBytes = 1024 * 1024 * 1024;

    /// <summary>The disk is asked again after this many bytes, so that most appends make no further system call.</summary>
    private const long MaxUnmeasuredBytes = 1024 * 1024;

    /// <summary>Even the smallest append can take a further block.</summary>
    private const int BlockBytes = 4096;

    private long _allowedBytes;
    private volatile string? _problem;

    /// <summary>Why clients' records are refused; null if the disk had more than its reserve when it was last asked.</summary>
    public string? Problem => _problem;

    /// <summary>Why an append of clients' records is refused; null if it is not.</summary>
    /// <param name="isFollower">It may take half of the reserve. Equal disks fill together, and then followers stay in sync.</param>
    public string? WhyRefused(int bytes, bool isFollower)
    {
        if (Interlocked.Add(ref _allowedBytes, -(bytes + (long)BlockBytes)) >= 0 || Measure(bytes) is not { } space)
        {
            return null;
        }

        return space.FreeBytes - bytes < ReserveOf(space) / (isFollower ? 2 : 1) ? Describe(space) : null;
    }

    /// <summary>Call this regularly, because other programs fill and free the disk too.</summary>
    public void Refresh() => Measure(pendingBytes: 0);

    private static long ReserveOf(DiskSpace space) => Math.Min(MaxBytes, space.TotalBytes / PartsOfDisk);

    private static string Describe(DiskSpace space) =>
        $"it is full, except for a reserve of {ReserveOf(space) / (1024 * 1024)} MiB for groups, transactions and checkpoints";

    private DiskSpace? Measure(int pendingBytes)
    {
        var space = storage.SpaceOf(directory);
        var spareBytes = space is { } known ? known.FreeBytes - ReserveOf(known) : long.MaxValue;
        _problem = spareBytes < 0 ? Describe(space!.Value) : null;
        Interlocked.Exchange(ref _allowedBytes, Math.Clamp(spareBytes - pendingBytes, 0, MaxUnmeasuredBytes));
        return space;
    }
}
