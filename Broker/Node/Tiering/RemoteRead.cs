using Broker.Core.Append;
using Broker.Core.Tiering;
using Broker.Node.Partitions;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Broker.Node.Tiering;

/// <summary>One read of records that are only in the object store. It uses what the <see cref="RemoteCache"/> has, and asks it for the rest. It never waits.</summary>
/// <param name="localStart">The manifest counts only up to this offset. Beyond it, the log may have been truncated.</param>
internal readonly struct RemoteRead(PartitionTier tier, RemoteManifest manifest, long localStart, bool readsCommitted)
{
    /// <summary>Small segments need two requests each, so their number is limited as well as their bytes.</summary>
    private const int MaxSegmentsAhead = 64;

    private RemoteCache Cache => tier.Services.Cache;

    /// <summary>Whether <see cref="Read"/> has everything that it needs. Does no I/O.</summary>
    public bool IsReady(long offset)
    {
        var isKnown = TryFind(ref offset, out var chunk, out _, out _);
        chunk?.Dispose();
        return isKnown;
    }

    /// <summary>See <see cref="PartitionHistory.Read"/>.</summary>
    public FetchSlice? Read(FetchSlice slice, long offset, int maxBytes, bool minOneBatch)
    {
        while (TryFind(ref offset, out var chunk, out var segmentEnd, out var aborted))
        {
            if (chunk is null)
            {
                return null;
            }

            var (start, end, nextOffset) = Select(chunk.Bytes, offset, Math.Min(segmentEnd, slice.ReadableEnd), maxBytes, minOneBatch);
            if (end == start)
            {
                chunk.Dispose();
                if (nextOffset < segmentEnd || segmentEnd >= slice.ReadableEnd)
                {
                    break;
                }

                // A truncation has left only a gap at the segment's end.
                offset = segmentEnd;
                continue;
            }

            chunk.Narrow(start, end - start);
            try
            {
                return slice with { Records = new WireRecords(chunk), Aborted = aborted is null ? null : WithLocal(aborted, offset, nextOffset) };
            }
            catch
            {
                chunk.Dispose();
                throw;
            }
        }

        return slice;
    }

    /// <summary>The range of the batches to return, and the offset after them. If it is empty, the offset is that of the next batch.</summary>
    private static (int Start, int End, long NextOffset) Select(ReadOnlySpan<byte> batches, long from, long to, int maxBytes, bool minOneBatch)
    {
        var (start, end, next) = (0, 0, from);
        var walk = new RecordBatchReader(batches);
        while (walk.MoveNext())
        {
            var header = walk.Header;
            if (header.NextOffset <= from)
            {
                start = end = walk.NextPositionBytes;
            }
            else if (header.BaseOffset >= to || (walk.NextPositionBytes - start > maxBytes && (end > start || !minOneBatch)))
            {
                return (start, end, end > start ? next : header.BaseOffset);
            }
            else
            {
                (end, next) = (walk.NextPositionBytes, header.NextOffset);
            }
        }

        return (start, end, next);
    }

    /// <summary>Finds the first chunk with records from an offset on. Returns false if a download is needed first.</summary>
    /// <param name="chunk">Null if there is none before the local start.</param>
    /// <param name="aborted">With read_committed: the aborted transactions that may be in the chunk, and whose markers are remote.</param>
    private bool TryFind(ref long offset, out RemoteCache.CachedChunk? chunk, out long segmentEnd, out List<AbortedTransaction>? aborted)
    {
        (chunk, segmentEnd, aborted) = (null, 0, null);
        if (offset < manifest.StartOffset || manifest.EndOffset < localStart)
        {
            // The replica is about to get a newer manifest, or a higher log start.
            return false;
        }

        for (var at = manifest.IndexOf(offset); offset < localStart; at++)
        {
            var segment = manifest.Segments[at];
            segmentEnd = Math.Min(segment.EndOffset, localStart);
            if (Cache.FindIndex(tier, segment.Name, isAhead: false) is not { } index)
            {
                return false;
            }

            if (index.IndexOf(offset) is var number && number < index.Chunks.Length)
            {
                var found = Cache.FindChunk(tier, segment.Name, index.Chunks[number], aheadBytes: tier.Services.ChunkBytes);
                ReadAhead(at, number + 1, found?.AheadBytes ?? 0);
                aborted = readsCommitted ? FindAborted(at, offset, index.Chunks[number].EndOffset) : null;
                if (readsCommitted && aborted is null)
                {
                    found?.Dispose();
                    return false;
                }

                return (chunk = found) is not null;
            }

            offset = segmentEnd;
        }

        return true;
    }

    private void ReadAhead(int first, int firstChunk, long aheadBytes)
    {
        var (left, next) = (Math.Min(aheadBytes, Cache.MaxAheadBytes), 2 * Math.Min(aheadBytes, Cache.MaxAheadBytes));
        for (var at = first; left > 0 && at < Math.Min(manifest.Segments.Length, first + MaxSegmentsAhead) && manifest.Segments[at].BaseOffset < localStart; at++)
        {
            var segment = manifest.Segments[at];
            if (Cache.FindIndex(tier, segment.Name, isAhead: true) is not { } index)
            {
                left -= segment.SizeBytes;
                continue;
            }

            for (var number = at == first ? firstChunk : 0; number < index.Chunks.Length && left > 0; number++)
            {
                Cache.Prefetch(tier, segment.Name, index.Chunks[number], next);
                left -= index.Chunks[number].SizeBytes;
            }
        }
    }

    /// <summary>A transaction is in the index of the segment that has its marker. Null until all those indexes are downloaded.</summary>
    private List<AbortedTransaction>? FindAborted(int first, long from, long to)
    {
        var (found, isComplete) = (new List<AbortedTransaction>(), true);
        for (var at = first; at < manifest.Segments.Length && manifest.Segments[at] is var segment && segment.BaseOffset < localStart; at++)
        {
            if (segment.AbortedFrom < to)
            {
                var (index, end) = (Cache.FindIndex(tier, segment.Name, isAhead: false), Math.Min(segment.EndOffset, localStart));
                isComplete &= index is not null;
                found.AddRange((index?.Aborted ?? []).Where(aborted => aborted.MarkerOffset < end && aborted.Overlaps(from, to)));
            }
        }

        return isComplete ? found : null;
    }

    private List<AbortedTransaction> WithLocal(List<AbortedTransaction> remote, long from, long to)
    {
        remote.RemoveAll(aborted => !aborted.Overlaps(from, to));
        remote.AddRange(tier.Partition.FindAborted(localStart, to));
        remote.Sort(static (a, b) => a.FirstOffset.CompareTo(b.FirstOffset));
        return remote;
    }
}
