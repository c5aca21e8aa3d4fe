using Broker.Core.Append;

namespace Broker.Node.Storage;

/// <summary>
/// The files of a log's <see cref="AbortedIndex"/>. An <c>.aborted</c> file is durable before a producer snapshot names it. The name of an empty <c>.aborted-start</c> file
/// says below which offset compaction has removed all aborted records. All methods throw <see cref="IOException"/>.
/// </summary>
internal readonly struct AbortedFiles(IStorage storage, string folder)
{
    /// <summary>Whether a file of a log's folder belongs to the index.</summary>
    public static bool Owns(string name) => LogNames.TryParse(name, LogNames.AbortedSuffix, out _) || LogNames.TryParse(name, LogNames.AbortedStartSuffix, out _);

    /// <summary>Whether the folder has all files that the index still needs.</summary>
    /// <param name="startOffset">Transactions whose markers are below this offset are not needed.</param>
    public static bool AreAmong(IReadOnlyList<StoredFile> files, AbortedIndex index, long startOffset)
    {
        var lengths = files.Where(static file => Owns(file.Name)).ToDictionary(static file => file.Name, static file => file.LengthBytes);
        return index.Files.All(file => file.LastMarkerOffset < startOffset || lengths.GetValueOrDefault(NameOf(file)) == file.LengthBytes);
    }

    /// <summary>Writes a file durably.</summary>
    public void Write(AbortedFile file, byte[] content) => storage.ReplaceAll(PathOf(file), content, durable: true);

    /// <summary>Adds the file's transactions that overlap a range of offsets to a list. Returns false if the file is missing or damaged.</summary>
    public bool TryFind(AbortedFile file, long fromOffset, long toOffset, List<AbortedTransaction> found) =>
        storage.TryReadAll(PathOf(file)) is { } content && file.TryFind(content, fromOffset, toOffset, found);

    public void Delete(AbortedFile file) => storage.DeleteFile(PathOf(file));

    /// <summary>Deletes the files that an index does not name. They were written after its snapshot, or for records that a truncation has removed.</summary>
    public void DeleteOthers(IReadOnlyList<StoredFile> files, AbortedIndex? index)
    {
        var named = (index?.Files ?? []).Select(static file => file.FirstMarkerOffset).ToHashSet();
        foreach (var file in files)
        {
            if (LogNames.TryParse(file.Name, LogNames.AbortedSuffix, out var offset) && !named.Contains(offset))
            {
                storage.DeleteFile(Path.Combine(folder, file.Name));
            }
        }
    }

    /// <summary>Raises the stored start durably.</summary>
    public void RaiseStart(long offset)
    {
        var stored = StartAmong(storage.ListFiles(folder));
        if (stored == 0)
        {
            storage.Open(StartPath(offset), create: true).Dispose();
        }
        else if (stored < offset)
        {
            storage.Rename(StartPath(stored), StartPath(offset));
        }

        storage.SyncDirectory(folder);
    }

    /// <summary>Returns the stored start; 0 if there is none. If the log was truncated below it, first lowers it durably: the next records are not compacted.</summary>
    public long RestoreStart(IReadOnlyList<StoredFile> files, long logEnd)
    {
        var stored = StartAmong(files);
        if (stored <= logEnd)
        {
            return stored;
        }

        if (logEnd == 0)
        {
            storage.DeleteFile(StartPath(stored));
        }
        else
        {
            storage.Rename(StartPath(stored), StartPath(logEnd));
        }

        storage.SyncDirectory(folder);
        return logEnd;
    }

    private static long StartAmong(IReadOnlyList<StoredFile> files) =>
        files.Select(static file => LogNames.TryParse(file.Name, LogNames.AbortedStartSuffix, out var offset) ? offset : 0).DefaultIfEmpty().Max();

    private static string NameOf(AbortedFile file) => LogNames.File("", file.FirstMarkerOffset, LogNames.AbortedSuffix);

    private string PathOf(AbortedFile file) => Path.Combine(folder, NameOf(file));

    private string StartPath(long offset) => LogNames.File(folder, offset, LogNames.AbortedStartSuffix);
}
