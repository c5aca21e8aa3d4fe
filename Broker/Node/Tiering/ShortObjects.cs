using Broker.Core.Tiering;
using Broker.Stores;

namespace Broker.Node.Tiering;

/// <summary>Finds the segments whose records the store has only in part. A listing does not show that.</summary>
internal static class ShortObjects
{
    private const int ReadsAtOnce = 16;

    /// <summary>Reads the last byte of each segment's records.</summary>
    public static async Task<List<SegmentName>> FindAsync(
        IObjectStore store, RemoteLogId id, IEnumerable<RemoteSegment> segments, CancellationToken cancel)
    {
        var found = new List<SegmentName>();
        foreach (var some in segments.Where(static segment => segment.SizeBytes > 0).Chunk(ReadsAtOnce))
        {
            var reads = some.Select(one => store.ReadAsync(RemoteKeys.Records(id, one.Name), one.SizeBytes - 1, new byte[1], cancel));
            var isWhole = await Task.WhenAll(reads).ConfigureAwait(false);
            found.AddRange(some.Where((_, i) => !isWhole[i]).Select(static segment => segment.Name));
        }

        return found;
    }
}
