using Broker.Core.Append;
using Broker.Core.Tiering;
using Kernel;
using Protocol.Wire.Records;

namespace Broker.Node.Tiering;

/// <summary>An object of a remote segment is missing, or has other bytes than were uploaded.</summary>
internal sealed class DamagedSegmentException(SegmentName name, string key) : IOException($"{key} is damaged or missing")
{
    public SegmentName Name => name;
}

/// <summary>What a log needs to continue at an offset up to which the object store has its records.</summary>
/// <param name="Offset">Where a batch begins or the manifest ends.</param>
internal sealed record RemoteBase(RemoteManifest Manifest, long Offset, ProducerStates Producers);

/// <summary>Reads and writes the objects of one partition, and checks all bytes. Every method throws <see cref="IOException"/>. Thread-safe.</summary>
internal sealed class RemoteObjects(RemoteLogId id, TierServices services)
{
    private const int VerifyBytes = 16 * 1024 * 1024;

    /// <summary>Writes a segment's objects, and reads them back.</summary>
    public async Task UploadAsync(RemoteIndex index, ReadOnlyMemory<byte> batches, CancellationToken cancel)
    {
        await Task.WhenAll(
            PutAsync(RemoteKeys.Records(id, index.Name), batches, cancel), PutAsync(RemoteKeys.Index(id, index.Name), index.ToBytes(), cancel)).ConfigureAwait(false);
        Interlocked.Add(ref services.Counters.CopiedBytes, batches.Length);
    }

    /// <summary>Throws <see cref="DamagedSegmentException"/> too.</summary>
    public async Task<RemoteIndex> ReadIndexAsync(SegmentName name, CancellationToken cancel)
    {
        var key = RemoteKeys.Index(id, name);
        return await services.Store.GetAsync(key, cancel).ConfigureAwait(false) is { } stored && RemoteIndex.TryRead(stored.Content) is { } index && index.Name == name
            ? index
            : throw new DamagedSegmentException(name, key);
    }

    /// <summary>Returns an array of the pool that begins with the chunk. Throws <see cref="DamagedSegmentException"/> too.</summary>
    public async Task<byte[]> ReadChunkAsync(SegmentName name, RemoteChunk chunk, CancellationToken cancel)
    {
        var (key, buffer) = (RemoteKeys.Records(id, name), services.Buffers.Rent(chunk.SizeBytes));
        if (!await services.Store.ReadAsync(key, chunk.Position, buffer.AsMemory(0, chunk.SizeBytes), cancel).ConfigureAwait(false)
            || Crc32C.Compute(buffer.AsSpan(0, chunk.SizeBytes)) != chunk.Crc)
        {
            throw new DamagedSegmentException(name, key);
        }

        Interlocked.Add(ref services.Counters.FetchedBytes, chunk.SizeBytes);
        return buffer;
    }

    /// <summary>
    /// The state before the batch that has an offset, or at the manifest's end. It downloads records only if the offset is within a segment. Throws
    /// <see cref="DamagedSegmentException"/> too.
    /// </summary>
    public async Task<RemoteBase> ReadBaseAsync(RemoteManifest manifest, long offset, TimeSpan producerExpiration, CancellationToken cancel)
    {
        var producers = new ProducerStates(producerExpiration);
        if (manifest.Segments.IsEmpty || offset <= manifest.Segments[0].BaseOffset)
        {
            return new(manifest, offset, producers);
        }

        var segment = manifest.Segments[manifest.IndexOf(offset - 1)];
        var index = await ReadIndexAsync(segment.Name, cancel).ConfigureAwait(false);
        var isAtEnd = offset == segment.EndOffset && !segment.IsCut;
        var nowMs = services.Clock.WallMs;
        if (!producers.TryLoad(isAtEnd ? index.ProducersAfter : index.ProducersBefore, isAtEnd ? offset : segment.BaseOffset, nowMs))
        {
            throw new DamagedSegmentException(segment.Name, RemoteKeys.Index(id, segment.Name));
        }

        foreach (var chunk in index.Chunks.Take(isAtEnd ? 0 : index.IndexOf(offset - 1) + 1))
        {
            var buffer = await ReadChunkAsync(segment.Name, chunk, cancel).ConfigureAwait(false);
            offset = Replay(buffer.AsSpan(0, chunk.SizeBytes), offset, producers, nowMs);
            services.Buffers.Return(buffer);
        }

        // The indexes in the store have these transactions.
        producers.Aborted.ForgetBefore(offset);
        return new(manifest, offset, producers);
    }

    /// <summary>Applies the batches before an offset. Returns the offset, or the start of the batch that has it.</summary>
    private static long Replay(ReadOnlySpan<byte> batches, long offset, ProducerStates producers, long nowMs)
    {
        var walk = new RecordBatchReader(batches);
        while (walk.MoveNext())
        {
            if (walk.Header.NextOffset > offset)
            {
                return Math.Min(offset, walk.Header.BaseOffset);
            }

            producers.Apply(ProducerBatch.Of(walk.Current), walk.Header.BaseOffset, nowMs);
        }

        return offset;
    }

    /// <summary>Stores accept wrong checksums, so only reading shows that they have the bytes.</summary>
    private async Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancel)
    {
        await services.Store.PutAsync(key, content, cancel).ConfigureAwait(false);
        var buffer = services.Buffers.Rent(Math.Min(VerifyBytes, content.Length));
        for (var position = 0; position < content.Length; position += VerifyBytes)
        {
            var part = content.Slice(position, Math.Min(VerifyBytes, content.Length - position));
            if (!await services.Store.ReadAsync(key, position, buffer.AsMemory(0, part.Length), cancel).ConfigureAwait(false) || !buffer.AsSpan().StartsWith(part.Span))
            {
                throw new IOException($"the store does not return the bytes that were uploaded as {key}");
            }
        }

        services.Buffers.Return(buffer);
    }
}
