using System.Collections.Immutable;
using Broker.Core.Replication;

namespace Broker.Core.Tiering;

/// <summary>Successive entries of a manifest, stored in an object of their own so that they are written only once. Immutable.</summary>
/// <param name="Name">Each attempt to write a page has its own name, as for segments.</param>
/// <param name="Segments">At least one. The first page of a manifest may have some before the log start.</param>
/// <param name="Epochs">The leader epochs that begin within the segments.</param>
internal sealed record ManifestPage(SegmentName Name, ImmutableArray<RemoteSegment> Segments, ImmutableArray<EpochStart> Epochs)
{
    /// <summary>A page then has 34 KB, and the root of the largest manifest about 90 KB.</summary>
    public const int DefaultSegments = 512;

    /// <summary>A long manifest without pages gets them over several writes, so that a failed request loses little work.</summary>
    public const int MaxNewPerWrite = 16;

    public long EndOffset => Segments[^1].EndOffset;

    /// <summary>The pages of an earlier state of a manifest that still describe its beginning.</summary>
    public static ImmutableArray<ManifestPage> StillValid(RemoteManifest manifest, ImmutableArray<ManifestPage> earlier)
    {
        var valid = ImmutableArray.CreateBuilder<ManifestPage>();
        var (start, count) = (manifest.StartOffset, 0);
        foreach (var page in earlier.Where(page => page.EndOffset > start))
        {
            var segments = page.SegmentsAfter(start);
            if (!manifest.Segments.AsSpan()[count..].StartsWith(segments.AsSpan())
                || !page.EpochsAfter(start).SequenceEqual(EpochsOf(manifest, segments)))
            {
                break;
            }

            valid.Add(page);
            count += segments.Length;
        }

        return valid.ToImmutable();
    }

    /// <summary>The pages with which to write a manifest: the valid ones, and new ones for the segments that fill a page.</summary>
    /// <param name="stored">The pages of the manifest that it replaces. Any other page may be deleted by a late request.</param>
    /// <param name="size">The segments of a new page.</param>
    /// <param name="newName">Returns an unused name with a base offset.</param>
    public static ImmutableArray<ManifestPage> For(
        RemoteManifest manifest, ImmutableArray<ManifestPage> stored, int size, Func<long, SegmentName> newName)
    {
        var valid = StillValid(manifest, stored);
        var first = valid is [.., var last] ? manifest.IndexOf(last.EndOffset) : 0;
        var added = Enumerable.Range(0, Math.Min(MaxNewPerWrite, (manifest.Segments.Length - first) / size))
            .Select(i => manifest.Segments.Slice(first + (i * size), size))
            .Select(segments => new ManifestPage(newName(segments[0].BaseOffset), segments, EpochsOf(manifest, segments)));
        return [.. valid, .. added];
    }

    /// <summary>The segments that have records from a log start on.</summary>
    public ImmutableArray<RemoteSegment> SegmentsAfter(long start) =>
        start <= Name.BaseOffset ? Segments : Segments.RemoveAll(segment => segment.EndOffset <= start);

    /// <summary>The epochs that begin after a log start. The root has the earlier ones, because they outlive their page.</summary>
    public IEnumerable<EpochStart> EpochsAfter(long start) => Epochs.Where(entry => entry.StartOffset > start);

    private static ImmutableArray<EpochStart> EpochsOf(RemoteManifest manifest, ImmutableArray<RemoteSegment> segments)
    {
        var (from, to) = (Math.Max(segments[0].BaseOffset, manifest.StartOffset + 1), segments[^1].EndOffset);
        return [.. manifest.Epochs.Where(entry => entry.StartOffset >= from && entry.StartOffset < to)];
    }
}
