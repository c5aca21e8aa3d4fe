using System.Collections.Concurrent;
using Broker.Core.Tiering;
using Broker.Stores;

namespace Broker.Node.Tiering;

/// <summary>
/// Reads and writes a partition's manifest in the object store, and transfers each page only once. Every method throws
/// <see cref="IOException"/>. For one caller at a time.
/// </summary>
internal sealed class ManifestObjects(RemoteLogId id, IObjectStore store)
{
    private const int PagesAtOnce = 16;
    private const int MaxAttempts = 3;

    // The pages of the last root that were read or written.
    private readonly ConcurrentDictionary<SegmentName, ManifestPage> _pages = new(concurrencyLevel: 1, capacity: 0);
    private readonly string _key = RemoteKeys.Manifest(id);

    /// <summary>See <see cref="TierMachine.Loaded"/> for the result.</summary>
    public async Task<(RemoteManifest? Manifest, string? Version)> LoadAsync(CancellationToken cancel)
    {
        Unusable? before = null;
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            if (await store.GetAsync(_key, cancel).ConfigureAwait(false) is not { } stored)
            {
                // A leader writes the manifest before any segment.
                var keys = await store.ListAsync(RemoteKeys.Folder(id), cancel).ConfigureAwait(false);
                if (keys.Contains(_key))
                {
                    throw new IOException($"{_key} is listed, but was not found");
                }

                return (keys.Count == 0 ? RemoteManifest.Empty(id) : null, null);
            }

            var unusable = new Unusable(_key, stored);
            if (RemoteFormat.TryReadRoot(stored.Content) is { } root && root.Rest.Log == id)
            {
                unusable = await ReadPagesAsync(root, cancel).ConfigureAwait(false) ?? unusable;
                if (root.TryJoin(name => _pages.GetValueOrDefault(name)) is { } manifest)
                {
                    return (manifest, stored.Version);
                }
            }

            // A manifest that counts as damaged raises an alert, so one wrong answer must not be enough. And the leader may have
            // deleted a page after the root was read. Then the next root does not name it.
            if (before is not null && unusable.IsSameAs(before))
            {
                return (null, stored.Version);
            }

            before = unusable;
        }

        throw new IOException($"the store has returned wrong bytes for {before!.Key}");
    }

    /// <summary>Writes the new pages, and then replaces the root. Returns its new version; null if it had another version.</summary>
    public async Task<string?> WriteAsync(TierAction.Write write, CancellationToken cancel)
    {
        var pages = write.Manifest.Pages;
        var added = pages.Where(page => !_pages.ContainsKey(page.Name));
        await Task.WhenAll(added.Select(page => PutAsync(page, cancel))).ConfigureAwait(false);
        var root = ManifestRoot.Of(write.Manifest, pages);
        var version = await store.ReplaceAsync(_key, RemoteFormat.Write(root), write.Version, cancel).ConfigureAwait(false);
        if (version is not null)
        {
            ForgetOtherPages(root);
        }

        return version;
    }

    /// <summary>Writes the pages again that are damaged or missing, and returns their keys.</summary>
    public async Task<List<string>> RepairAsync(IEnumerable<ManifestPage> pages, CancellationToken cancel)
    {
        var repaired = new List<string>();
        foreach (var some in pages.Chunk(PagesAtOnce))
        {
            var areIntact = await Task.WhenAll(some.Select(page => IsIntactAsync(page, cancel))).ConfigureAwait(false);
            foreach (var page in some.Where((_, i) => !areIntact[i]))
            {
                // One wrong answer must not put an intact page at risk.
                if (!await IsIntactAsync(page, cancel).ConfigureAwait(false))
                {
                    await PutAsync(page, cancel).ConfigureAwait(false);
                    repaired.Add(RemoteKeys.Page(id, page.Name));
                }
            }
        }

        return repaired;
    }

    /// <summary>Reads the pages that are not in memory. Returns the first that is damaged or missing; null if there is none.</summary>
    private async Task<Unusable?> ReadPagesAsync(ManifestRoot root, CancellationToken cancel)
    {
        ForgetOtherPages(root);
        foreach (var some in root.Pages.Where(name => !_pages.ContainsKey(name)).Chunk(PagesAtOnce))
        {
            var results = await Task.WhenAll(some.Select(name => ReadPageAsync(name, cancel))).ConfigureAwait(false);
            if (results.OfType<Unusable>().FirstOrDefault() is { } unusable)
            {
                return unusable;
            }
        }

        return null;
    }

    private async Task<Unusable?> ReadPageAsync(SegmentName name, CancellationToken cancel)
    {
        var key = RemoteKeys.Page(id, name);
        var stored = await store.GetAsync(key, cancel).ConfigureAwait(false);
        if (RemoteFormat.TryReadPage(stored?.Content, name) is not { } page)
        {
            return new(key, stored);
        }

        _pages[name] = page;
        return null;
    }

    /// <summary>Stores accept wrong checksums, so only reading shows that they have the bytes.</summary>
    private async Task PutAsync(ManifestPage page, CancellationToken cancel)
    {
        var key = RemoteKeys.Page(id, page.Name);
        await store.PutAsync(key, RemoteFormat.Write(page), cancel).ConfigureAwait(false);
        if (!await IsIntactAsync(page, cancel).ConfigureAwait(false))
        {
            throw new IOException($"the store does not return the bytes that were uploaded as {key}");
        }

        _pages[page.Name] = page;
    }

    private async Task<bool> IsIntactAsync(ManifestPage page, CancellationToken cancel) =>
        await store.GetAsync(RemoteKeys.Page(id, page.Name), cancel).ConfigureAwait(false) is { } stored
        && stored.Content.AsSpan().SequenceEqual(RemoteFormat.Write(page));

    private void ForgetOtherPages(ManifestRoot root)
    {
        foreach (var name in _pages.Keys.Except(root.Pages))
        {
            _pages.TryRemove(name, out _);
        }
    }

    /// <param name="Stored">Null if the object is missing.</param>
    private sealed record Unusable(string Key, StoredObject? Stored)
    {
        public bool IsSameAs(Unusable other) => Key == other.Key && Stored?.Version == other.Stored?.Version
            && (Stored?.Content).AsSpan().SequenceEqual(other.Stored?.Content);
    }
}
