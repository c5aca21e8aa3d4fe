using System.Collections.Concurrent;
using System.Globalization;

namespace Broker.Node.Storage;

/// <summary>
/// Copies of records that followers had to remove although they may have been acknowledged. Each is a folder with segment files beside
/// the logs. It stays until an operator removes it, or until the partition has all its batches again. Thread-safe.
/// </summary>
internal sealed class KeptRecords(IStorage storage, string directory)
{
    private const string Suffix = "-kept";
    private const int BufferBytes = 64 * 1024;

    private readonly ConcurrentDictionary<string, bool> _folders = new(storage.ListDirectories(directory)
        .Where(static name => name.EndsWith(Suffix, StringComparison.Ordinal))
        .Select(name => KeyValuePair.Create(Path.Combine(directory, name), true)));

    /// <summary>The paths of the folders that are still there.</summary>
    public IEnumerable<string> Folders => _folders.Keys.Where(Exists).Order(StringComparer.Ordinal);

    /// <summary>
    /// Copies the batches from an offset on, durably, and returns their folder. The caller holds the log's locks. Throws
    /// <see cref="IOException"/>.
    /// </summary>
    public string Keep(SegmentedLog log, long offset, int indexIntervalBytes)
    {
        var offsets = string.Create(CultureInfo.InvariantCulture, $".{offset}-{log.NextOffset - 1}");
        var folder = Path.Combine(directory, LogNames.Retired(Path.GetFileName(log.Folder), offsets + Suffix));

        // The next start deletes an incomplete copy.
        var incomplete = Path.Combine(directory, LogNames.Retired(Path.GetFileName(log.Folder), LogNames.DeletedFolderSuffix));
        try
        {
            storage.CreateDirectory(incomplete);
            foreach (var segment in log.Segments.Where(segment => segment.NextOffset > offset && segment.SizeBytes > 0))
            {
                Copy(segment, Math.Max(offset, segment.BaseOffset), incomplete, indexIntervalBytes);
            }

            storage.Rename(incomplete, folder);
        }
        catch (IOException)
        {
            storage.DeleteDirectory(incomplete);
            throw;
        }

        _folders[folder] = true;
        storage.SyncDirectory(folder);
        storage.SyncDirectory(directory);
        return folder;
    }

    private bool Exists(string folder)
    {
        try
        {
            return storage.ListFiles(folder).Count > 0;
        }
        catch (IOException)
        {
            return true;
        }
    }

    private void Copy(Segment segment, long offset, string folder, int indexIntervalBytes)
    {
        using var source = segment.File.Hold();
        using var target = storage.Open(LogNames.File(folder, offset, LogNames.LogSuffix), create: true);
        var first = SegmentSearch.FindBatch(segment, source.File, offset, segment.SizeBytes, indexIntervalBytes);
        var buffer = new byte[BufferBytes];
        for (long at = first; at >= 0 && at < segment.SizeBytes; at += BufferBytes)
        {
            var part = buffer.AsSpan(0, (int)Math.Min(BufferBytes, segment.SizeBytes - at));
            target.Write(part[..source.File.Read(part, at)], at - first);
        }

        target.Sync();
    }
}
