using System.Collections.Immutable;
using Broker.Core.Append;
using Kernel;
using Protocol.Wire.Records;

namespace Broker.Core.Tiering;

/// <summary>Whole batches of a remote segment that are downloaded and checked together.</summary>
/// <param name="Position">Where they begin in the object.</param>
/// <param name="Crc">The CRC-32C of the bytes. Those of the batches do not cover offsets and lengths.</param>
/// <param name="EndOffset">The offset after the last record.</param>
public readonly record struct RemoteChunk(int Position, int SizeBytes, uint Crc, long EndOffset, long MaxTimestamp);

/// <summary>Everything that readers and new replicas need to know of a remote segment without downloading it. Immutable.</summary>
/// <param name="Aborted">The transactions that markers in the segment abort. They may begin in earlier segments.</param>
/// <param name="ProducersBefore">A producer snapshot at the segment's base offset.</param>
/// <param name="ProducersAfter">A producer snapshot after its last batch.</param>
public sealed record RemoteIndex(
    SegmentName Name, ImmutableArray<RemoteChunk> Chunks, ImmutableArray<AbortedTransaction> Aborted, byte[] ProducersBefore, byte[] ProducersAfter)
{
    /// <summary>Reads an object; null if it is damaged. Throws <see cref="IOException"/> if a later release has written it.</summary>
    public static RemoteIndex? TryRead(byte[] content) => RemoteFormat.TryReadIndex(content);

    /// <summary>Describes whole batches whose checksums are valid.</summary>
    /// <param name="producers">Their state before the batches. The call changes it.</param>
    /// <param name="chunkBytes">Only a chunk with a single batch is larger.</param>
    public static RemoteIndex Of(SegmentName name, ReadOnlySpan<byte> batches, ProducerStates producers, int chunkBytes, long nowMs)
    {
        // Each index lists only its own aborted transactions, so that they go with their markers in a truncation.
        producers.Aborted.Clear();
        var before = producers.ToSnapshot();
        var chunks = ImmutableArray.CreateBuilder<RemoteChunk>();
        var chunk = new RemoteChunk(0, 0, 0, 0, MaxTimestamp: -1);
        var walk = new RecordBatchReader(batches);
        while (walk.MoveNext())
        {
            if (chunk.SizeBytes > 0 && walk.Current.Length > chunkBytes - chunk.SizeBytes)
            {
                chunks.Add(Seal(chunk, batches));
                chunk = new(walk.PositionBytes, 0, 0, 0, MaxTimestamp: -1);
            }

            var header = walk.Header;
            chunk = new(chunk.Position, chunk.SizeBytes + walk.Current.Length, 0, header.NextOffset, Math.Max(chunk.MaxTimestamp, header.MaxTimestamp));
            producers.Apply(ProducerBatch.Of(walk.Current), header.BaseOffset, nowMs);
        }

        if (chunk.SizeBytes > 0)
        {
            chunks.Add(Seal(chunk, batches));
        }

        ImmutableArray<AbortedTransaction> aborted = [.. producers.Aborted.Recent];
        producers.Aborted.Clear();
        producers.OnHighWatermark(long.MaxValue);
        return new(name, chunks.ToImmutable(), aborted, before, producers.ToSnapshot());
    }

    /// <summary>What identifies a batch beside its offset and leader epoch; null if compaction has changed it, which replicas do at different times.</summary>
    public static uint? FingerprintOf(RecordBatchHeader batch) => batch.RecordCount > batch.LastOffsetDelta && !batch.HasDeleteHorizon ? batch.Crc : null;

    /// <summary>The content of the object.</summary>
    public byte[] ToBytes() => RemoteFormat.Write(this);

    /// <summary>The index of the first chunk that ends after an offset; the number of chunks if there is none.</summary>
    public int IndexOf(long offset)
    {
        var at = 0;
        while (at < Chunks.Length && Chunks[at].EndOffset <= offset)
        {
            at++;
        }

        return at;
    }

    /// <summary>The entry for the manifest.</summary>
    /// <param name="modifiedMs">When the batches were written. They expire by it if they have no timestamps.</param>
    public RemoteSegment ToSegment(long endOffset, uint? lastBatchCrc, long modifiedMs)
    {
        var maxTimestamp = Chunks.Select(static chunk => chunk.MaxTimestamp).DefaultIfEmpty(-1).Max();
        var abortedFrom = Aborted.Select(static aborted => aborted.FirstOffset).DefaultIfEmpty(long.MaxValue).Min();
        return new(Name, endOffset, Chunks.Sum(static chunk => chunk.SizeBytes), maxTimestamp, maxTimestamp >= 0 ? maxTimestamp : modifiedMs, abortedFrom, lastBatchCrc);
    }

    private static RemoteChunk Seal(RemoteChunk chunk, ReadOnlySpan<byte> batches) => chunk with { Crc = Crc32C.Compute(batches.Slice(chunk.Position, chunk.SizeBytes)) };
}
