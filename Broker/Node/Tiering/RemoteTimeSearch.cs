using Broker.Core.Tiering;
using Broker.Node.Partitions;
using Protocol.Wire.Records;

namespace Broker.Node.Tiering;

/// <summary>Finds records by their timestamps in both tiers. It usually downloads one index and one chunk. Throws <see cref="IOException"/>.</summary>
internal static class RemoteTimeSearch
{
    /// <inheritdoc cref="PartitionOffsets.FindByTimestamp"/>
    public static async Task<OffsetAtTime?> FindAsync(Partition partition, long timestampMs, CancellationToken cancel)
    {
        var (local, history, localStart) = Look(partition, () => partition.FindByTimestamp(timestampMs));
        foreach (var segment in history.Where(segment => segment.MaxTimestamp >= timestampMs))
        {
            if (await SearchAsync(partition, segment, localStart, timestampMs, findsMax: false, cancel).ConfigureAwait(false) is { } found)
            {
                return found;
            }
        }

        return local;
    }

    /// <summary>The first record with the largest timestamp. Apache Kafka looks only at local segments for it.</summary>
    public static async Task<OffsetAtTime?> FindMaxAsync(Partition partition, CancellationToken cancel)
    {
        var (best, history, localStart) = Look(partition, partition.FindMaxTimestamp);
        foreach (var segment in history.Where(static segment => segment.MaxTimestamp >= 0).OrderByDescending(static segment => segment.MaxTimestamp))
        {
            if (MayBeBetter(segment.MaxTimestamp, segment.BaseOffset, best)
                && await SearchAsync(partition, segment, localStart, best?.TimestampMs ?? 0, findsMax: true, cancel).ConfigureAwait(false) is { } found
                && MayBeBetter(found.TimestampMs, found.Offset, best))
            {
                best = found;
            }
        }

        return best;
    }

    private static bool MayBeBetter(long timestampMs, long offset, OffsetAtTime? best) =>
        best is not { } other || timestampMs > other.TimestampMs || (timestampMs == other.TimestampMs && offset < other.Offset);

    /// <summary>Searches the disk, and returns the remote segments before it. If local segments are deleted meanwhile, those are among them.</summary>
    private static (OffsetAtTime? Local, IEnumerable<RemoteSegment> History, long LocalStart) Look(Partition partition, Func<OffsetAtTime?> searchDisk)
    {
        var local = searchDisk();
        var (localStart, start) = (partition.LocalStartOffset, partition.LogStartOffset);
        return start >= localStart ? (local, [], localStart)
            : partition.Log.Current?.History?.Manifest is { } manifest && manifest.EndOffset >= localStart && partition.History.Tier is not null
            ? (local, manifest.Segments[manifest.IndexOf(start)..].TakeWhile(segment => segment.BaseOffset < localStart), localStart)
            : throw new IOException($"the manifest of {partition.Name} has not been read from the object store");
    }

    /// <param name="findsMax">Whether to find the largest timestamp from <paramref name="timestampMs"/> on, instead of the first.</param>
    private static async Task<OffsetAtTime?> SearchAsync(Partition partition, RemoteSegment segment, long localStart, long timestampMs, bool findsMax, CancellationToken cancel)
    {
        var tier = partition.History.Tier ?? throw new IOException($"{partition.Name} is not tiered any more");
        var (from, to, best) = (partition.LogStartOffset, Math.Min(segment.EndOffset, localStart), (OffsetAtTime?)null);
        await tier.Services.Searches.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            var index = await tier.Objects.ReadIndexAsync(segment.Name, cancel).ConfigureAwait(false);
            var chunks = index.Chunks.Take(index.IndexOf(to - 1) + 1).Where(chunk => chunk.EndOffset > from && chunk.MaxTimestamp >= timestampMs);
            foreach (var chunk in findsMax ? chunks.OrderByDescending(static chunk => chunk.MaxTimestamp) : chunks)
            {
                if (best is null || (findsMax && chunk.MaxTimestamp >= best.Value.TimestampMs))
                {
                    var buffer = await tier.Objects.ReadChunkAsync(segment.Name, chunk, cancel).ConfigureAwait(false);
                    best = Search(buffer.AsSpan(0, chunk.SizeBytes), best);
                    tier.Services.Buffers.Return(buffer);
                }
            }

            return best;
        }
        catch (DamagedSegmentException damage)
        {
            tier.ReportDamage(damage.Name);
            throw;
        }
        finally
        {
            tier.Services.Searches.Release();
        }

        OffsetAtTime? Search(ReadOnlySpan<byte> batches, OffsetAtTime? found)
        {
            var walk = new RecordBatchReader(batches);
            while (walk.MoveNext() && walk.Header.BaseOffset < to && (findsMax || found is null))
            {
                var header = walk.Header;
                if (header.LastOffset >= from && header.MaxTimestamp >= timestampMs && MayBeBetter(header.MaxTimestamp, header.BaseOffset, found)
                    && TimestampSearch.FirstIn(walk.Current, findsMax ? header.MaxTimestamp : timestampMs, from) is var (offset, time))
                {
                    found = new(offset, time, header.PartitionLeaderEpoch);
                }
            }

            return found;
        }
    }
}
