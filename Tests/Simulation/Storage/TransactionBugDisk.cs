using System.Buffers.Binary;
using Broker.Node.Storage;
using Kernel;

namespace Tests.Simulation.Storage;

/// <summary>Bugs of a broker that stores the state of transactions.</summary>
internal enum TransactionStorageBug
{
    None,

    /// <summary>Producer snapshots do not say which transactions are open.</summary>
    OpenTransactionsNotStored,

    /// <summary>Producer snapshots lack the transactions whose markers are above the high watermark.</summary>
    UncommittedMarkersNotStored,

    /// <summary>Producer snapshots lack the aborted transactions that are in no file yet.</summary>
    RecentAbortsNotStored,

    /// <summary>Producer snapshots do not name the files with aborted transactions.</summary>
    AbortedFilesNotNamed,

    /// <summary>A truncation leaves the snapshots of the records that it removes.</summary>
    SnapshotsSurviveTruncation,
}

/// <summary>Imitates a <see cref="TransactionStorageBug"/> by changing what the production code writes.</summary>
internal sealed class TransactionBugDisk(IStorage disk, TransactionStorageBug bug) : IStorage
{
    public void ReplaceAll(string path, ReadOnlySpan<byte> content, bool durable) => disk.ReplaceAll(path, IsSnapshot(path) ? Change(content.ToArray()) : content, durable);

    public void DeleteFile(string path)
    {
        if (bug != TransactionStorageBug.SnapshotsSurviveTruncation || !IsSnapshot(path))
        {
            disk.DeleteFile(path);
        }
    }

    public void CreateDirectory(string path) => disk.CreateDirectory(path);

    public IReadOnlyList<string> ListDirectories(string path) => disk.ListDirectories(path);

    public IReadOnlyList<StoredFile> ListFiles(string path) => disk.ListFiles(path);

    public IStorageFile Open(string path, bool create) => disk.Open(path, create);

    public byte[]? TryReadAll(string path) => disk.TryReadAll(path);

    public void Rename(string from, string to) => disk.Rename(from, to);

    public void DeleteDirectory(string path) => disk.DeleteDirectory(path);

    public void SyncDirectory(string path) => disk.SyncDirectory(path);

    public void SyncAll(string path) => disk.SyncAll(path);

    private static bool IsSnapshot(string path) => path.EndsWith(LogNames.SnapshotSuffix, StringComparison.Ordinal);

    /// <summary>Empties one of the three lists in a snapshot's last part: ended transactions, files, and recent aborted transactions.</summary>
    private static byte[] Without(byte[] snapshot, int list)
    {
        var part = snapshot.AsSpan().LastIndexOf("txns"u8);
        if (part < 0)
        {
            return snapshot;
        }

        int[] entryBytes = [16, 32, 24];
        var lengths = entryBytes.Select((bytes, i) => bytes * BinaryPrimitives.ReadInt32BigEndian(snapshot.AsSpan(part + 6 + (4 * i)))).ToArray();
        var from = part + 18 + lengths.Take(list).Sum();
        snapshot.AsSpan(part + 6 + (4 * list), 4).Clear();
        return [.. snapshot[..from], .. snapshot[(from + lengths[list])..]];
    }

    private byte[] Change(byte[] snapshot)
    {
        for (var i = 0; bug == TransactionStorageBug.OpenTransactionsNotStored && i < BinaryPrimitives.ReadInt32BigEndian(snapshot.AsSpan(6)); i++)
        {
            BinaryPrimitives.WriteInt64BigEndian(snapshot.AsSpan(10 + (46 * i) + 38), -1);
        }

        snapshot = bug switch
        {
            TransactionStorageBug.UncommittedMarkersNotStored => Without(snapshot, 0),
            TransactionStorageBug.AbortedFilesNotNamed => Without(snapshot, 1),
            TransactionStorageBug.RecentAbortsNotStored => Without(snapshot, 2),
            _ => snapshot,
        };
        BinaryPrimitives.WriteUInt32BigEndian(snapshot.AsSpan(2), Crc32C.Compute(snapshot.AsSpan(6)));
        return snapshot;
    }
}
