using System.Collections.Immutable;
using Broker.Core.Metadata;
using Broker.Core.Tiering;

namespace Broker.Node.Storage;

/// <summary>
/// The file that says that a log may start before its first segment, because the object store has the older records. Its name has the generation, and its content is a
/// copy of the manifest up to that segment: later records may still be truncated. With that, a broker knows its log start while the store
/// is down, and an operator can replace a damaged manifest. Immutable.
/// </summary>
/// <param name="Manifest">Null if the file is damaged.</param>
/// <param name="IsStored">False if the file has an older manifest, because the disk was full.</param>
internal sealed record RemoteHistory(int Generation, RemoteManifest? Manifest, bool IsStored)
{
    /// <summary>Where the segments in the file end; 0 if it has none.</summary>
    private long StoredEnd { get; init; } = Manifest is { Segments: [.., var last] } ? last.EndOffset : 0;

    /// <summary>The pages that the file names. Each has a file of its own, so that it is written only once, as in the store.</summary>
    private ImmutableArray<ManifestPage> StoredPages { get; init; } = Manifest?.Pages ?? [];

    /// <summary>Reads the file of the topic's present generation; null if there is none. Throws <see cref="IOException"/>.</summary>
    public static RemoteHistory? Load(IStorage storage, string folder, LogSettings settings) =>
        settings.Remote is { Generation: var generation } && storage.TryReadAll(PathOf(folder, generation)) is { } content
            ? new(generation, RemoteFormat.TryReadRoot(content)?.TryJoin(name => ReadPage(storage, folder, name)), IsStored: false)
            : null;

    /// <summary>
    /// Gives a log a newer manifest, durably. If the disk refuses that, an older file will do for now: local segments must be deletable when the disk is full. Throws
    /// <see cref="IOException"/> if there is none, or if it has offsets that may have other records by now.
    /// </summary>
    public static RemoteHistory Write(IStorage storage, SegmentedLog log, RemoteManifest manifest)
    {
        try
        {
            var pages = ManifestPage.StillValid(manifest, manifest.Pages);
            var unused = PageFiles(storage, log);
            var intact = (log.History?.StoredPages ?? []).Select(static page => page.Name).ToHashSet();
            foreach (var page in pages)
            {
                var path = PathOf(log.Folder, page.Name);
                if (!unused.Remove(path) || !intact.Contains(page.Name))
                {
                    storage.ReplaceAll(path, RemoteFormat.Write(page), durable: true);
                }
            }

            var root = RemoteFormat.Write(ManifestRoot.Of(manifest, pages));
            storage.ReplaceAll(PathOf(log.Folder, manifest.Log.Generation), root, durable: true);
            DeletePages(storage, unused);
            return new(manifest.Log.Generation, manifest, IsStored: true) { StoredPages = pages };
        }
        catch (IOException) when (log.History is { } older && older.Generation == manifest.Log.Generation && older.StoredEnd <= log.LocalStart)
        {
            return new(manifest.Log.Generation, manifest, IsStored: false) { StoredEnd = older.StoredEnd, StoredPages = older.StoredPages };
        }
    }

    /// <summary>Call this before a log's first segment is deleted together with its records. Throws <see cref="IOException"/>.</summary>
    public static void Delete(IStorage storage, SegmentedLog log)
    {
        if (log.History is { } history)
        {
            storage.DeleteFile(PathOf(log.Folder, history.Generation));
            log.History = null;
        }
    }

    /// <summary>The lowest offset at which the log may start. The store's manifest may have a higher one.</summary>
    public long StartOf(SegmentedLog log) => Math.Min(Manifest?.StartOffset ?? 0, log.LocalStart);

    /// <summary>Takes the leader epochs before the log's first segment from the manifest, because no local batch has them. Returns whether the log's epochs have changed.</summary>
    public bool RestoreEpochs(SegmentedLog log, long logStart)
    {
        if (Manifest is null || Manifest.EndOffset < log.LocalStart)
        {
            return false;
        }

        var before = log.Epochs.Entries;
        var first = log.NextOffset > log.LocalStart ? log.Epochs.At(log.LocalStart) : -1;
        log.Epochs.Load(Manifest.Epochs.Where(entry => entry.StartOffset < log.LocalStart && (first < 0 || entry.Epoch <= first))
            .Append(new(first, log.LocalStart)).Concat(before.Where(entry => entry.StartOffset > log.LocalStart && entry.StartOffset < log.NextOffset)));
        log.Epochs.RaiseStart(logStart);
        return !before.SequenceEqual(log.Epochs.Entries);
    }

    private static ManifestPage? ReadPage(IStorage storage, string folder, SegmentName name) =>
        RemoteFormat.TryReadPage(storage.TryReadAll(PathOf(folder, name)), name);

    private static SortedSet<string> PageFiles(IStorage storage, SegmentedLog log) => new(
        storage.ListFiles(log.Folder).Where(static file => file.Name.EndsWith(LogNames.RemotePageSuffix, StringComparison.Ordinal))
            .Select(file => Path.Combine(log.Folder, file.Name)),
        StringComparer.Ordinal);

    private static void DeletePages(IStorage storage, IEnumerable<string> paths)
    {
        try
        {
            paths.ToList().ForEach(storage.DeleteFile);
        }
        catch (IOException)
        {
            // The manifest is stored all the same. The next write finds these files again.
        }
    }

    private static string PathOf(string folder, SegmentName page) => Path.Combine(folder, page + LogNames.RemotePageSuffix);

    private static string PathOf(string folder, int generation) => LogNames.File(folder, generation, LogNames.RemoteHistorySuffix);
}
