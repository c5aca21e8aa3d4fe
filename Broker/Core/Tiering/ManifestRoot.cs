using System.Collections.Immutable;

namespace Broker.Core.Tiering;

/// <summary>The part of a stored manifest that each change replaces. Only the pages that it names count. Immutable.</summary>
/// <param name="Rest">The manifest without the segments and epochs that the pages have.</param>
/// <param name="Pages">The oldest first.</param>
internal sealed record ManifestRoot(RemoteManifest Rest, ImmutableArray<SegmentName> Pages)
{
    /// <param name="pages">They must be <see cref="ManifestPage.StillValid"/>.</param>
    public static ManifestRoot Of(RemoteManifest manifest, ImmutableArray<ManifestPage> pages)
    {
        var end = pages is [.., var last] ? last.EndOffset : -1;
        var rest = manifest with
        {
            Segments = manifest.Segments[manifest.IndexOf(end)..],
            Epochs = manifest.Epochs.RemoveAll(entry => entry.StartOffset > manifest.StartOffset && entry.StartOffset < end),
        };
        return new(rest, [.. pages.Select(static page => page.Name)]);
    }

    /// <summary>The whole manifest; null if a page is missing, or if the parts do not fit together.</summary>
    /// <param name="find">Returns null for a page that is missing or damaged.</param>
    public RemoteManifest? TryJoin(Func<SegmentName, ManifestPage?> find)
    {
        ImmutableArray<ManifestPage> pages = [.. Pages.Select(find).OfType<ManifestPage>()];
        var start = Rest.StartOffset;
        var manifest = Rest with
        {
            Pages = pages,
            Segments = [.. pages.SelectMany(page => page.SegmentsAfter(start)), .. Rest.Segments],
            Epochs =
            [
                .. Rest.Epochs.TakeWhile(entry => entry.StartOffset <= start),
                .. pages.SelectMany(page => page.EpochsAfter(start)),
                .. Rest.Epochs.SkipWhile(entry => entry.StartOffset <= start),
            ],
        };
        return pages.Length == Pages.Length && RemoteFormat.IsValid(manifest) ? manifest : null;
    }
}
