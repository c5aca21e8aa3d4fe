using System.Buffers;
using System.Security.Cryptography;
using Broker.Node.Partitions;
using Broker.Node.Storage;
using Kernel.Machines;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Journaling;

/// <summary>
/// The journal of a log directory: copies of appends whose segment files are not synced yet (docs/decisions/0052-journal.md). It has two
/// files. Blocks go to the current one. A checkpoint syncs the logs that still need the older one, and then reuses it. Whenever the journal
/// is full or has failed, logs sync their own files. Thread-safe.
/// </summary>
internal sealed class Journal : IDisposable
{
    /// <summary>Each log has a checkpoint of its own within this time. So under a light load, none is left to sync.</summary>
    private static readonly TimeSpan CheckpointInterval = TimeSpan.FromMinutes(2);

    // Held while a block is synced. Take the locks of partitions before this one.
    private readonly Lock _writing = new();
    private readonly IStorage _storage;
    private readonly PartitionTableOptions _options;
    private readonly FlushQueue _rounds;
    private readonly FlushQueue _checkpoints;
    private JournalFile? _current;
    private JournalFile? _older;
    private Instant _checkpointedAt;
    private bool _isCheckpointQueued;
    private volatile bool _hasFiles;
    private volatile bool _hasFailed;
    private volatile bool _isFull;
    private volatile bool _isClosed;

    /// <summary>Does not use the disk: the first block creates the files.</summary>
    /// <param name="maxLogs">How many logs may depend on the journal at a time.</param>
    public Journal(IStorage storage, PartitionTableOptions options, int maxLogs)
    {
        (_storage, _options) = (storage, options);
        _rounds = new(options.FlusherThreads, "journal");
        _checkpoints = new(Math.Min(1, options.FlusherThreads), "checkpoint");
        Contents = new(maxLogs);
        Queue = new(this, _rounds);
    }

    public JournalQueue Queue { get; }

    public JournalContents Contents { get; }

    public bool AcceptsEntries => !_hasFailed && !_isFull && !_isClosed;

    /// <summary>Whether the next start would find something to replay.</summary>
    public bool HasFiles => _hasFiles;

    private string Directory => _options.LogDirectory;

    /// <summary>Writes and syncs entries. Returns whether they are durable. The caller holds the flush locks of their logs.</summary>
    public bool TryAppend(ReadOnlySpan<byte> entries, List<IJournaledLog> logs)
    {
        lock (_writing)
        {
            if (!AcceptsEntries)
            {
                return false;
            }

            try
            {
                var file = _current ?? Create();
                Contents.Add(logs, file.Id);
                file.Append(entries);
                _isFull = file.UsedBytes >= _options.JournalFileBytes;
                if (file.UsedBytes >= _options.JournalFileBytes / 2)
                {
                    QueueCheckpoint();
                }

                return true;
            }
            catch (Exception failure)
            {
                // Catch all, because the caller must unlock the logs.
                Fail(failure);
                return false;
            }
        }
    }

    /// <summary>
    /// Durably cancels a log's entries, so that a replay does not write them over other records. The log must not need them, and must get
    /// no new ones meanwhile. Throws <see cref="IOException"/>; then the caller may try again.
    /// </summary>
    public void Cancel(LogKey log)
    {
        if (!Contents.HasEntries(log))
        {
            return;
        }

        var entry = new ArrayBufferWriter<byte>();
        JournalFormat.WriteEntry(entry, new(log, 0, 0, default));
        lock (_writing)
        {
            if (_isClosed && _hasFiles)
            {
                throw new IOException("the broker is stopping");
            }

            try
            {
                // A full or failed journal takes this too, because a failed log keeps the journal in that state until the next start.
                _current?.Append(entry.WrittenSpan);
                Contents.Remove(log);
            }
            catch (IOException failure)
            {
                Fail(failure);
                throw;
            }
        }
    }

    /// <summary>Call this every few seconds. Begins a checkpoint if one is due, and tries the journal again after a failure.</summary>
    public void Tick()
    {
        lock (_writing)
        {
            var isDue = _options.Clock.Monotonic - _checkpointedAt >= CheckpointInterval;
            if (!_hasFiles)
            {
                _hasFailed &= !isDue;
            }
            else if (!AcceptsEntries || (isDue && !Contents.IsEmpty))
            {
                QueueCheckpoint();
            }
        }
    }

    /// <inheritdoc cref="FlushQueue.RunQueued"/>
    public void RunQueued()
    {
        _checkpoints.RunQueued();
        _rounds.RunQueued();
    }

    /// <summary>Syncs the logs that need the journal, and deletes it. If that fails, the next start replays it.</summary>
    public void Dispose()
    {
        lock (_writing)
        {
            _isClosed = true;
        }

        _rounds.Dispose();
        _checkpoints.Dispose();
        Checkpoint();
        _current?.Dispose();
        _older?.Dispose();
    }

    private JournalFile Create()
    {
        (_hasFiles, _checkpointedAt) = (true, _options.Clock.Monotonic);
        JournalFolder.CreateGuard(_storage, Directory);

        // Old records follow the last block of a reused file. Producers cannot guess the id, so no record can pass for a block.
        _current = new(_storage, Directory, BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) >>> 2);
        _storage.SyncDirectory(Directory);
        return _current;
    }

    private void QueueCheckpoint()
    {
        if (!_isCheckpointQueued && !_isClosed)
        {
            _isCheckpointQueued = true;
            _checkpoints.Enqueue(new FlushAction(Checkpoint));
        }
    }

    /// <summary>The caller holds <see cref="_writing"/>.</summary>
    private void Fail(Exception failure)
    {
        if (!_hasFailed)
        {
            _options.Logger.LogWarning(failure, "The journal in {Directory} failed; for now, each log syncs its own files", Directory);
        }

        _hasFailed = true;
        QueueCheckpoint();
    }

    /// <summary>One thread at a time runs this.</summary>
    private void Checkpoint()
    {
        try
        {
            if (_hasFiles && !_hasFailed && !_isClosed)
            {
                SwitchFiles();
            }
            else if (_hasFiles)
            {
                Delete();
            }
        }
        catch (Exception failure)
        {
            lock (_writing)
            {
                Fail(failure);
            }
        }

        lock (_writing)
        {
            _isCheckpointQueued = false;
        }
    }

    /// <summary>Rounds continue in the current file meanwhile.</summary>
    private void SwitchFiles()
    {
        var id = _current!.Id;
        SyncLogsBefore(id);
        _older?.Reuse(id + 1);
        _older ??= new(_storage, Directory, id + 1);
        _storage.SyncDirectory(Directory);
        Contents.RemoveBefore(id);
        lock (_writing)
        {
            (_current, _older, _isFull, _checkpointedAt) = (_older, _current, false, _options.Clock.Monotonic);
        }
    }

    /// <summary>A file whose write has failed is not reused. The deletion also frees space on a full disk.</summary>
    private void Delete()
    {
        SyncLogsBefore(long.MaxValue);
        lock (_writing)
        {
            JournalFolder.Delete(_storage, Directory);
            Contents.RemoveBefore(long.MaxValue);
            _current?.Dispose();
            _older?.Dispose();
            (_current, _older, _hasFiles, _isFull, _checkpointedAt) = (null, null, false, false, _options.Clock.Monotonic);
        }
    }

    private void SyncLogsBefore(long fileId)
    {
        FlushQueue.FlushAll(_options.FlusherThreads, Contents.UnsyncedBefore(fileId));
        if (Contents.UnsyncedBefore(fileId) is [var failed, ..])
        {
            throw new IOException($"the log {failed.Key.Folder} has failed, and needs the journal's entries at the next start");
        }
    }
}
