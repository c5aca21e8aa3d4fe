using Broker.Core.Append;

namespace Broker.Node.Storage;

/// <summary>
/// The producer snapshot files of one log. As in Kafka, each new segment begins with a snapshot. There are more at checkpoints, so that a
/// restart reads less of the log; only the last two of these are kept. The files need no sync: they have checksums, and if one is damaged,
/// the one before is used. Thread-safe.
/// </summary>
/// <param name="activeBaseOffset">Where the log's last segment begins. A snapshot there or before it stays: tiered storage needs those at the starts of segments.</param>
internal sealed class ProducerSnapshots(IStorage storage, string folder, long newestOffset, long activeBaseOffset)
{
    private static readonly byte[] Empty = new ProducerStates(TimeSpan.Zero).ToSnapshot();
    private readonly Lock _lock = new();
    private readonly List<long> _floating = newestOffset > activeBaseOffset ? [newestOffset] : [];
    private long _activeBaseOffset = activeBaseOffset;

    /// <summary>The offset of the newest snapshot; -1 if there is none.</summary>
    public long NewestOffset { get; private set; } = newestOffset;

    /// <summary>Returns the content of a snapshot file with the states of these producers.</summary>
    /// <param name="states">Null if the log has no batches of idempotent producers.</param>
    public static byte[] Take(ProducerStates? states) => states is null ? Empty : states.ToSnapshot();

    /// <summary>Deletes a log's snapshots, and the aborted transactions that they name. Throws <see cref="IOException"/>.</summary>
    /// <param name="except">The offset of a snapshot that stays; -1 for none.</param>
    public static void DeleteAll(IStorage storage, string folder, long except)
    {
        foreach (var file in storage.ListFiles(folder)
            .Where(file => (LogNames.TryParse(file.Name, LogNames.SnapshotSuffix, out var offset) && offset != except) || AbortedFiles.Owns(file.Name)))
        {
            storage.DeleteFile(Path.Combine(folder, file.Name));
        }
    }

    /// <summary>Writes a snapshot. Throws <see cref="IOException"/>.</summary>
    /// <param name="staysWithSegment">Whether a segment begins at this offset. Then the snapshot is deleted together with the segment.</param>
    public void Write(long offset, byte[] snapshot, bool staysWithSegment)
    {
        lock (_lock)
        {
            // A segment was begun after this checkpoint was taken, and has a snapshot of its own.
            if (!staysWithSegment && offset <= _activeBaseOffset && offset <= NewestOffset)
            {
                return;
            }

            storage.ReplaceAll(PathOf(offset), snapshot, durable: false);
            NewestOffset = Math.Max(NewestOffset, offset);
            _floating.Remove(offset);
            if (staysWithSegment)
            {
                _activeBaseOffset = offset;
            }
            else if (offset > _activeBaseOffset)
            {
                _floating.Add(offset);
            }

            while (_floating.Count > 2)
            {
                storage.DeleteFile(PathOf(_floating[0]));
                _floating.RemoveAt(0);
            }
        }
    }

    /// <summary>Deletes the snapshot of a deleted segment.</summary>
    public void DeleteAt(long offset) => storage.DeleteFile(PathOf(offset));

    private string PathOf(long offset) => LogNames.File(folder, offset, LogNames.SnapshotSuffix);
}
