using System.Text;
using Broker.Node.Journaling;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Storage;

/// <summary>
/// The log directory: its folders, the files with the checkpoints of all partitions, the file that shows a clean shutdown, and delayed
/// deletions. Thread-safe.
/// </summary>
internal sealed class LogDirectory
{
    private readonly Lock _lock = new();
    private readonly Lock _writing = new();
    private readonly IStorage _storage;
    private readonly ILogger _logger;
    private readonly HashSet<string> _folders = new(StringComparer.Ordinal);
    private readonly Dictionary<TopicPartition, long> _recoveryPoints;
    private readonly Dictionary<TopicPartition, long> _logStarts;
    private readonly Dictionary<TopicPartition, long> _highWatermarks;
    private bool _recoveryPointsChanged;
    private bool _highWatermarksChanged;
    private bool _logStartsChanged;

    /// <summary>
    /// Reads the directory, replays the journal, and deletes the file that shows a clean shutdown. Throws <see cref="IOException"/>.
    /// </summary>
    public LogDirectory(IStorage storage, string path, ILogger logger, int syncThreads)
    {
        (_storage, Path, _logger) = (storage, path, logger);
        Deletions = new DelayedDeletions(storage, logger);
        storage.CreateDirectory(path);
        foreach (var name in storage.ListDirectories(path))
        {
            if (name.EndsWith(LogNames.DeletedFolderSuffix, StringComparison.Ordinal))
            {
                storage.DeleteDirectory(System.IO.Path.Combine(path, name));
            }
            else if (LogNames.TryParseFolder(name, out _, out _))
            {
                _folders.Add(name);
            }
        }

        new JournalReplay(storage, path, logger).Run(syncThreads);
        _recoveryPoints = OffsetCheckpoint.TryRead(storage.TryReadAll(FileOf(LogNames.RecoveryPoints))) ?? [];
        _logStarts = OffsetCheckpoint.TryRead(storage.TryReadAll(FileOf(LogNames.LogStartOffsets))) ?? [];
        _highWatermarks = OffsetCheckpoint.TryRead(storage.TryReadAll(FileOf(LogNames.HighWatermarks))) ?? [];
        WasCleanlyShutDown = storage.TryReadAll(FileOf(LogNames.CleanShutdown)) is not null;
        if (WasCleanlyShutDown)
        {
            storage.DeleteFile(FileOf(LogNames.CleanShutdown));
        }

        // If the last process was killed before it had synced the folder, a power failure could still bring back older checkpoints than those that were just read.
        storage.SyncDirectory(path);
    }

    public string Path { get; }

    /// <summary>The files and folders that will be deleted later.</summary>
    public DelayedDeletions Deletions { get; }

    /// <summary>Whether the last process had written everything to disk when it ended.</summary>
    public bool WasCleanlyShutDown { get; }

    /// <summary>The folders of partitions that have not been opened since the start.</summary>
    public IReadOnlyList<string> UnclaimedFolders
    {
        get
        {
            lock (_lock)
            {
                return [.. _folders];
            }
        }
    }

    /// <summary>The path of a partition's folder, whether or not it is there.</summary>
    public string FolderOf(TopicPartition partition) => System.IO.Path.Combine(Path, LogNames.Folder(partition.Topic, partition.Partition));

    /// <summary>
    /// Call this before you open a partition's folder. Returns whether there is one. If the folder belongs to an older topic with the same name,
    /// renames it and returns false. A partition without a folder gets no checkpoints of an older one. Throws <see cref="IOException"/>.
    /// </summary>
    public bool Claim(TopicPartition partition, Guid topicId)
    {
        var name = LogNames.Folder(partition.Topic, partition.Partition);
        bool exists;
        lock (_lock)
        {
            exists = _folders.Remove(name);
        }

        if (exists && SegmentedLog.IsOf(_storage.TryReadAll(System.IO.Path.Combine(Path, name, LogNames.PartitionMetadata)), topicId))
        {
            return true;
        }

        if (exists)
        {
            SetAside(name);
        }

        // If the checkpoint file kept the old log start offset, the next start of the broker would delete all records of a new log that ends below it. After a
        // clean shutdown, the files have zeros for logs without a folder, which can stay.
        if (Math.Max(RecoveryPoint(partition), Math.Max(LogStart(partition), HighWatermark(partition))) > 0)
        {
            Forget([partition]);
        }

        return false;
    }

    /// <summary>
    /// Call this after <see cref="Claim"/> if the folder could not be opened. It is then deleted together with its topic. Throws
    /// <see cref="IOException"/>.
    /// </summary>
    public void GiveBack(TopicPartition partition)
    {
        var name = LogNames.Folder(partition.Topic, partition.Partition);
        if (_storage.ListDirectories(Path).Contains(name))
        {
            lock (_lock)
            {
                _folders.Add(name);
            }
        }
    }

    /// <summary>
    /// Renames a folder that belongs to no topic, and logs this. The folder is not deleted, because an operator may need its records.
    /// Throws <see cref="IOException"/>.
    /// </summary>
    public void SetAside(string name)
    {
        lock (_lock)
        {
            _folders.Remove(name);
        }

        var retired = LogNames.Retired(name, LogNames.StrayFolderSuffix);
        _storage.Rename(System.IO.Path.Combine(Path, name), System.IO.Path.Combine(Path, retired));
        _storage.SyncDirectory(Path);
        _logger.LogWarning("{Folder} belongs to no topic that is known and is set aside as {Retired}", name, retired);
    }

    /// <summary>Renames a deleted partition's folder, if there is one, and deletes it later. Throws <see cref="IOException"/>.</summary>
    public void RetireFolder(TopicPartition partition, bool exists, long dueMs)
    {
        var name = LogNames.Folder(partition.Topic, partition.Partition);
        lock (_lock)
        {
            exists |= _folders.Remove(name);
        }

        if (exists)
        {
            var retired = System.IO.Path.Combine(Path, LogNames.Retired(name, LogNames.DeletedFolderSuffix));
            try
            {
                _storage.Rename(System.IO.Path.Combine(Path, name), retired);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                // If a new topic has the same name, Claim finds the old topic's id in the folder.
                lock (_lock)
                {
                    _folders.Add(name);
                }

                throw;
            }

            Deletions.Add(retired, isFolder: true, dueMs);
        }
    }

    /// <summary>A partition's stored recovery point: all its records below this offset are on disk. 0 if there is none.</summary>
    public long RecoveryPoint(TopicPartition partition) => Look(_recoveryPoints, partition);

    /// <summary>A partition's stored log start; 0 if there is none.</summary>
    public long LogStart(TopicPartition partition) => Look(_logStarts, partition);

    /// <summary>Notes a partition's recovery point. <see cref="WriteRecoveryPoints"/> stores it.</summary>
    public void SetRecoveryPoint(TopicPartition partition, long offset)
    {
        lock (_lock)
        {
            if (!_recoveryPoints.TryGetValue(partition, out var known) || known != offset)
            {
                _recoveryPoints[partition] = offset;
                _recoveryPointsChanged = true;
            }
        }
    }

    /// <summary>Writes the recovery points to disk, if any has changed. Throws <see cref="IOException"/>.</summary>
    public void WriteRecoveryPoints()
    {
        lock (_writing)
        {
            byte[] file;
            lock (_lock)
            {
                if (!_recoveryPointsChanged)
                {
                    return;
                }

                _recoveryPointsChanged = false;
                file = OffsetCheckpoint.ToFile(_recoveryPoints);
            }

            Write(LogNames.RecoveryPoints, file, failed: () => _recoveryPointsChanged = true);
        }
    }

    /// <summary>The stored high watermark of a replicated partition: every record below it was committed. 0 if none is stored.</summary>
    public long HighWatermark(TopicPartition partition) => Look(_highWatermarks, partition);

    /// <summary>Notes a partition's high watermark. <see cref="WriteHighWatermarks"/> stores it.</summary>
    public void SetHighWatermark(TopicPartition partition, long offset)
    {
        lock (_lock)
        {
            if (_highWatermarks.GetValueOrDefault(partition) != offset)
            {
                _highWatermarks[partition] = offset;
                _highWatermarksChanged = true;
            }
        }
    }

    /// <summary>
    /// Lowers a log's recovery point, high watermark and log start offset to the log's new end. Otherwise, they would also apply to the new records that get
    /// the offsets of the removed ones. All are durable on return. Throws <see cref="IOException"/>; then the caller may try again.
    /// </summary>
    public void LowerCheckpoints(TopicPartition partition, long logEnd)
    {
        Lower(RecoveryPoint(partition), logEnd, offset => SetRecoveryPoint(partition, offset), WriteRecoveryPoints);
        Lower(HighWatermark(partition), logEnd, offset => SetHighWatermark(partition, offset), () => WriteHighWatermarks(isDurable: true));
        Lower(LogStart(partition), logEnd, offset => SetLogStart(partition, offset), WriteLogStarts);
    }

    private static void Lower(long present, long logEnd, Action<long> set, Action write)
    {
        if (present <= logEnd)
        {
            return;
        }

        set(logEnd);
        try
        {
            write();
        }
        catch (IOException)
        {
            // The file may still have the higher offset. With that offset here too, the next call writes the file again.
            set(present);
            throw;
        }
    }

    /// <summary>Writes the noted high watermarks. Throws <see cref="IOException"/>.</summary>
    /// <param name="isDurable">Not needed if high watermarks only rose: the older ones are valid too.</param>
    public void WriteHighWatermarks(bool isDurable = false)
    {
        lock (_writing)
        {
            byte[] file;
            lock (_lock)
            {
                if (!_highWatermarksChanged && !isDurable)
                {
                    return;
                }

                _highWatermarksChanged = false;
                file = OffsetCheckpoint.ToFile(_highWatermarks);
            }

            Write(LogNames.HighWatermarks, file, failed: () => _highWatermarksChanged = true, isDurable);
        }
    }

    /// <summary>Notes a partition's log start. <see cref="WriteLogStarts"/> stores it.</summary>
    public void SetLogStart(TopicPartition partition, long offset)
    {
        lock (_lock)
        {
            if (_logStarts.GetValueOrDefault(partition) != offset)
            {
                _logStarts[partition] = offset;
                _logStartsChanged = true;
            }
        }
    }

    /// <summary>Writes the log starts to disk, if any has changed. Throws <see cref="IOException"/>.</summary>
    public void WriteLogStarts()
    {
        lock (_writing)
        {
            byte[] file;
            lock (_lock)
            {
                if (!_logStartsChanged)
                {
                    return;
                }

                _logStartsChanged = false;
                file = OffsetCheckpoint.ToFile(_logStarts);
            }

            Write(LogNames.LogStartOffsets, file, failed: () => _logStartsChanged = true);
        }
    }

    /// <summary>
    /// Deletes the checkpoints of deleted partitions, also on disk. Otherwise, a new partition with the same name could be opened with the old
    /// recovery point, and damaged records below it would not be found. Throws <see cref="IOException"/>.
    /// </summary>
    public void Forget(IReadOnlyCollection<TopicPartition> partitions)
    {
        var hadWatermark = false;
        lock (_lock)
        {
            // Note the changes of all files before the first one is written. If the disk refuses it, the next round of upkeep also writes the others. If the log start of
            // a deleted topic stayed on disk, the next start of the broker would delete the records of a new topic with the same name.
            foreach (var partition in partitions)
            {
                _recoveryPointsChanged |= _recoveryPoints.Remove(partition);
                _logStartsChanged |= _logStarts.Remove(partition);
                hadWatermark |= _highWatermarks.Remove(partition);
            }

            _highWatermarksChanged |= hadWatermark;
        }

        WriteRecoveryPoints();
        WriteLogStarts();
        if (hadWatermark)
        {
            WriteHighWatermarks(isDurable: true);
        }
    }

    /// <summary>Notes that the shutdown was clean. Throws <see cref="IOException"/>.</summary>
    public void MarkClean() => Write(LogNames.CleanShutdown, Encoding.ASCII.GetBytes("{\"version\":0,\"brokerEpoch\":-1}"), static () => { });

    private void Write(string name, byte[] content, Action failed, bool isDurable = true)
    {
        try
        {
            _storage.ReplaceAll(FileOf(name), content, isDurable);
        }
        catch (IOException)
        {
            lock (_lock)
            {
                failed();
            }

            throw;
        }
    }

    private long Look(Dictionary<TopicPartition, long> offsets, TopicPartition partition)
    {
        lock (_lock)
        {
            return offsets.GetValueOrDefault(partition);
        }
    }

    private string FileOf(string name) => System.IO.Path.Combine(Path, name);
}
