using Broker.Core.Metadata;

namespace Broker.Node.Storage;

/// <summary>
/// A new segment that replaces one or more closed ones, so that a log has either the old ones or the new one after a crash. The new files are written with the suffix
/// .cleaned, which an opening deletes. The replacement takes effect when the new segment gets a name with the suffix .swap and the offsets that it replaces. From then
/// on, an opening completes it. One thread uses this; all methods throw <see cref="IOException"/>.
/// </summary>
internal sealed class SegmentSwap : IDisposable
{
    private static readonly string[] Suffixes = [LogNames.OffsetIndexSuffix, LogNames.TimeIndexSuffix, LogNames.LogSuffix];

    private readonly IStorage _storage;
    private readonly OpenFiles _openFiles;
    private readonly string _folder;
    private readonly long _baseOffset;
    private readonly IStorageFile _file;
    private Segment? _segment;

    /// <summary>Creates the file of the new segment.</summary>
    public SegmentSwap(IStorage storage, OpenFiles openFiles, string folder, long baseOffset)
    {
        (_storage, _openFiles, _folder, _baseOffset) = (storage, openFiles, folder, baseOffset);
        DeleteUnfinished();
        _file = storage.Open(Unfinished(LogNames.LogSuffix), create: true);
    }

    /// <summary>The size of the new segment.</summary>
    public int SizeBytes { get; private set; }

    private string SwapPath => LogNames.Swap(_folder, _baseOffset, _segment!.NextOffset);

    /// <summary>Completes the replacements that a crash has interrupted. Returns whether there were any. The new segments get their indexes when they are first used.</summary>
    public static bool Recover(IStorage storage, string folder, IReadOnlyList<StoredFile> files)
    {
        var isAny = false;
        foreach (var swap in files)
        {
            if (!LogNames.TryParseSwap(swap.Name, out var from, out var to))
            {
                continue;
            }

            // If only the process has crashed, the name may not be on disk yet.
            storage.SyncDirectory(folder);
            foreach (var file in files.Where(file => Suffixes.Any(suffix => LogNames.TryParse(file.Name, suffix, out var offset) && offset >= from && offset < to)))
            {
                storage.DeleteFile(Path.Combine(folder, file.Name));
            }

            storage.SyncDirectory(folder);
            storage.Rename(Path.Combine(folder, swap.Name), LogNames.File(folder, from, LogNames.LogSuffix));
            storage.SyncDirectory(folder);
            isAny = true;
        }

        return isAny;
    }

    /// <summary>Adds whole batches to the new segment.</summary>
    public void Append(ReadOnlySpan<byte> batches)
    {
        if (batches.Length > int.MaxValue - SizeBytes)
        {
            throw new IOException($"{Unfinished(LogNames.LogSuffix)} would be larger than {int.MaxValue} bytes");
        }

        _file.Write(batches, SizeBytes);
        SizeBytes += batches.Length;
    }

    /// <summary>Writes the indexes, and syncs all files. After this, nothing needs space on the disk.</summary>
    /// <param name="last">The last of the segments to replace.</param>
    public void Seal(Segment last, LogSettings settings)
    {
        _file.Sync();
        var index = new SegmentIndex(_storage, Unfinished(LogNames.OffsetIndexSuffix), Unfinished(LogNames.TimeIndexSuffix), 0, 0);
        var (max, offsetOfMax) = IndexRebuild.Fill(index, _file, _baseOffset, SizeBytes, settings.IndexIntervalBytes, Unfinished(LogNames.LogSuffix));
        index.StoreAndSync();
        _segment = new Segment(_storage, _openFiles, _folder, _baseOffset, SizeBytes, index.OffsetCount, index.TimeCount, last.ModifiedMs) { IsCleaned = true };
        _segment.Adopt(last.NextOffset, firstTimestamp: -1, max, offsetOfMax);
    }

    /// <summary>Decides for the new segment. If this throws, nothing has changed. Otherwise the caller must call <see cref="Complete"/>.</summary>
    public void Commit() => _storage.Rename(Unfinished(LogNames.LogSuffix), SwapPath);

    /// <summary>
    /// Gives the old segments' files other names, under which readers can still use them, and returns the new segment. If this throws, the log must be opened again
    /// before it is changed.
    /// </summary>
    /// <param name="number">Differs from that of earlier replacements, whose old files may still exist.</param>
    public Segment Complete(IReadOnlyList<Segment> replaced, int number)
    {
        // A file system may store changes of a folder in any order, so each step is synced before the next.
        _storage.SyncDirectory(_folder);
        foreach (var old in replaced)
        {
            old.RetireReplaced(number);
        }

        _storage.SyncDirectory(_folder);
        if (_segment!.Index.OffsetCount + _segment.Index.TimeCount > 0)
        {
            foreach (var suffix in (string[])[LogNames.OffsetIndexSuffix, LogNames.TimeIndexSuffix])
            {
                _storage.Rename(Unfinished(suffix), LogNames.File(_folder, _baseOffset, suffix));
            }
        }

        _storage.Rename(SwapPath, _segment.File.Path);
        _storage.SyncDirectory(_folder);
        return _segment;
    }

    /// <summary>Deletes the new files, unless they were committed.</summary>
    public void Dispose()
    {
        _file.Dispose();
        try
        {
            DeleteUnfinished();
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            // The next pass or the next opening deletes them.
        }
    }

    private string Unfinished(string suffix) => LogNames.File(_folder, _baseOffset, suffix + LogNames.CleanedSuffix);

    private void DeleteUnfinished()
    {
        foreach (var suffix in Suffixes)
        {
            _storage.DeleteFile(Unfinished(suffix));
        }
    }
}
