using System.Buffers;
using Broker.Node.Journaling;
using Broker.Node.Storage;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Tests.Simulation.Storage;

/// <summary>Bugs of a broker that writes to disk. The simulated disk imitates them, and the tests must find them.</summary>
internal enum StorageBug
{
    None,

    /// <summary>The broker acknowledges records without syncing the log file.</summary>
    LogNotSynced,

    /// <summary>The broker does not sync folders, so files that it created may be gone after a power cut.</summary>
    FoldersNotSynced,

    /// <summary>The broker replaces a checkpoint file without syncing the new content.</summary>
    CheckpointsNotSynced,

    /// <summary>The broker accepts batches at the end of the log without looking at their checksums.</summary>
    TornBatchesAccepted,

    /// <summary>The broker acknowledges records without syncing the journal.</summary>
    JournalNotSynced,

    /// <summary>The broker deletes the journal at its start without a replay.</summary>
    JournalNotReplayed,

    /// <summary>The broker also replays the entries from before a truncation.</summary>
    CancelledEntriesReplayed,
}

/// <summary>
/// A disk in memory. It records every operation of the process. From these, <see cref="CrashPoint"/> builds the disks that a power cut may leave behind.
/// As on journaling file systems, the names in a folder become durable in order. Bytes of a file become durable in any order.
/// </summary>
internal sealed class CrashingDisk : IStorage
{
    /// <summary>The only folder that a new disk has.</summary>
    public const string Root = "/logs";

    /// <summary>The message of the errors that the disk simulates.</summary>
    public const string Failure = "simulated disk error";

    private const int BlockBytes = 4096;

    private readonly List<DiskOperation> _operations = [];

    public CrashingDisk(StorageBug bug = StorageBug.None, DiskNode? root = null)
    {
        (Bug, Tree) = (bug, root ?? new DiskNode(isFolder: true));
        foreach (var node in All(Tree))
        {
            node.Begin();
        }

        if (bug == StorageBug.TornBatchesAccepted)
        {
            AcceptTornBatches();
        }
    }

    /// <summary>The folder at <see cref="Root"/>.</summary>
    public DiskNode Tree { get; }

    public StorageBug Bug { get; }

    /// <summary>What the process has done since the disk was made.</summary>
    public IReadOnlyList<DiskOperation> Operations => _operations;

    /// <summary>The disk has no free block. It refuses new files, and files that need another block.</summary>
    public bool IsFull { get; set; }

    /// <summary>Called once, while the next sync runs. The sync does not cover what happens in the call.</summary>
    public Action? DuringSync { get; set; }

    /// <summary>The next sync of a file fails. As on Linux, the bytes that it should have written are lost, and later syncs succeed without them.</summary>
    public bool FailsNextSync { get; set; }

    /// <summary>Imitates a broker that does not sync the files with this suffix.</summary>
    public string? UnsyncedSuffix { get; set; }

    public void CreateDirectory(string path) => Make(path, isFolder: true);

    public IReadOnlyList<string> ListDirectories(string path) => [.. NamesIn(path).Where(static name => name.Value.Names is not null).Select(static name => name.Key)];

    public IReadOnlyList<StoredFile> ListFiles(string path) =>
        [.. NamesIn(path).Where(static name => name.Value.Names is null).Select(static name => new StoredFile(name.Key, name.Value.Length, 0))];

    public IStorageFile Open(string path, bool create) =>
        new OpenNode(this, create ? Make(path, isFolder: false) : Find(path) ?? throw new FileNotFoundException(path), path);

    public byte[]? TryReadAll(string path)
    {
        var bytes = Find(path)?.Bytes.ToArray();
        var isJournal = LogNames.TryParse(Path.GetFileName(path), LogNames.JournalSuffix, out var id);
        return Bug switch
        {
            StorageBug.JournalNotReplayed when isJournal => [],
            StorageBug.CancelledEntriesReplayed when isJournal => WithoutCancellations(bytes, id),
            _ => bytes,
        };
    }

    public void ReplaceAll(string path, ReadOnlySpan<byte> content, bool durable)
    {
        using (var file = Open(path + ".tmp", create: true))
        {
            file.SetLength(0);
            file.Write(content, 0);
            if (durable && Bug != StorageBug.CheckpointsNotSynced)
            {
                file.Sync();
            }
        }

        Rename(path + ".tmp", path);
        if (durable)
        {
            SyncDirectory(Path.GetDirectoryName(path)!);
        }
    }

    public void Rename(string from, string to)
    {
        if (Find(from) is null)
        {
            throw new FileNotFoundException(from);
        }

        Do(new DiskOperation(FolderOf(from), DiskAction.Rename, Name: Path.GetFileName(from), NewName: Path.GetFileName(to)));
    }

    public void DeleteFile(string path) => DeleteDirectory(path);

    public void DeleteDirectory(string path)
    {
        if (Find(path) is not null)
        {
            Do(new DiskOperation(FolderOf(path), DiskAction.Remove, Name: Path.GetFileName(path)));
        }
    }

    public void SyncDirectory(string path)
    {
        var folder = Find(path) ?? throw new DirectoryNotFoundException(path);
        if (Bug != StorageBug.FoldersNotSynced)
        {
            Sync(folder);
        }
    }

    public void SyncAll(string path)
    {
        foreach (var node in All(Find(path)!))
        {
            Sync(node);
        }
    }

    /// <summary>The node and everything below it.</summary>
    private static IEnumerable<DiskNode> All(DiskNode node) => node.Names is null ? [node] : node.Names.Values.ToArray().SelectMany(All).Prepend(node);

    private static byte[] WithoutCancellations(ReadOnlyMemory<byte> journal, long id)
    {
        var entries = new ArrayBufferWriter<byte>();
        foreach (var entry in JournalFormat.Read(journal, id).Where(static entry => !entry.Bytes.IsEmpty))
        {
            JournalFormat.WriteEntry(entries, entry);
        }

        var block = new byte[JournalFormat.BlockHeaderBytes + entries.WrittenCount];
        JournalFormat.WriteBlock(block, id, entries.WrittenSpan);
        return block;
    }

    private void Do(DiskOperation operation)
    {
        _operations.Add(operation);
        operation.Node.Apply(operation);
    }

    private void SyncFile(DiskNode file)
    {
        if (FailsNextSync)
        {
            FailsNextSync = false;
            LoseUnsynced(file);
            throw new IOException(Failure);
        }

        Sync(file);
    }

    private void LoseUnsynced(DiskNode file)
    {
        for (var i = _operations.Count - 1; i >= 0 && (_operations[i].Node != file || _operations[i].Action != DiskAction.Sync); i--)
        {
            if (_operations[i].Node == file && _operations[i].Action == DiskAction.Write)
            {
                _operations[i] = _operations[i] with { IsLost = true };
            }
        }
    }

    private void Sync(DiskNode node)
    {
        var covered = _operations.Count;
        var during = DuringSync;
        DuringSync = null;
        during?.Invoke();
        Do(new DiskOperation(node, DiskAction.Sync, covered));
    }

    private DiskNode? Find(string path)
    {
        if (path == Root)
        {
            return Tree;
        }

        return Path.GetDirectoryName(path) is { Length: > 1 } folder && Find(folder)?.Names is { } names ? names.GetValueOrDefault(Path.GetFileName(path)) : null;
    }

    private DiskNode FolderOf(string path) => Find(Path.GetDirectoryName(path)!) ?? throw new DirectoryNotFoundException(path);

    private IEnumerable<KeyValuePair<string, DiskNode>> NamesIn(string path) => Find(path)?.Names ?? [];

    private DiskNode Make(string path, bool isFolder)
    {
        if (Find(path) is { } present)
        {
            return present;
        }

        if (IsFull)
        {
            throw new IOException($"{Failure}: no space left");
        }

        var made = new DiskNode(isFolder);
        Do(new DiskOperation(FolderOf(path), DiskAction.Create, Name: Path.GetFileName(path), Child: made));
        return made;
    }

    /// <summary>The length up to which a file can be written now.</summary>
    private long Room(DiskNode file) => IsFull ? (file.Length + BlockBytes - 1) / BlockBytes * BlockBytes : long.MaxValue;

    /// <summary>Writes correct checksums into damaged batches. Then the production code accepts them, as if it did not check.</summary>
    private void AcceptTornBatches()
    {
        foreach (var (_, log) in All(Tree).SelectMany(static node => node.Names ?? []).Where(static name => name.Key.EndsWith(".log", StringComparison.Ordinal)))
        {
            var batches = new RecordBatchReader(log.Bytes);
            while (batches.MoveNext())
            {
                if (!RecordBatch.HasValidCrc(batches.Current))
                {
                    RecordBatch.WriteCrc(log.Bytes.Slice(batches.PositionBytes, batches.Current.Length));
                }
            }
        }
    }

    private sealed class OpenNode(CrashingDisk disk, DiskNode node, string path) : IStorageFile
    {
        public long LengthBytes => node.Length;

        public void Write(ReadOnlySpan<byte> bytes, long position)
        {
            var written = (int)Math.Clamp(disk.Room(node) - position, 0, bytes.Length);
            if (written > 0 || bytes.IsEmpty)
            {
                disk.Do(new DiskOperation(node, DiskAction.Write, position, bytes[..written].ToArray()));
            }

            if (written < bytes.Length)
            {
                throw new IOException($"{Failure}: no space left");
            }
        }

        public int Read(Span<byte> destination, long position)
        {
            var count = (int)Math.Clamp(node.Length - position, 0, destination.Length);
            if (count > 0)
            {
                node.Bytes.Slice((int)position, count).CopyTo(destination);
            }

            return count;
        }

        public void Sync()
        {
            var unsynced = disk.Bug switch
            {
                StorageBug.LogNotSynced => LogNames.LogSuffix,
                StorageBug.JournalNotSynced => LogNames.JournalSuffix,
                _ => disk.UnsyncedSuffix,
            };
            if (unsynced is null || !path.EndsWith(unsynced, StringComparison.Ordinal))
            {
                disk.SyncFile(node);
            }
        }

        public void SetLength(long lengthBytes) => disk.Do(new DiskOperation(node, DiskAction.SetLength, lengthBytes));

        public IExternalBytes Slice(long position, int lengthBytes, IDisposable lease) => new FileRange(this, position, lengthBytes, lease);

        public void Dispose()
        {
        }
    }

    private sealed class FileRange(OpenNode file, long position, int lengthBytes, IDisposable lease) : IExternalBytes
    {
        public int LengthBytes => lengthBytes;

        public int CopyTo(int offset, Span<byte> destination) => file.Read(destination[..Math.Min(destination.Length, lengthBytes - offset)], position + offset);

        public void Dispose() => lease.Dispose();
    }
}
