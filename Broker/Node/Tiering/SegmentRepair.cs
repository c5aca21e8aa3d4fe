using System.Buffers;
using Broker.Core.Append;
using Broker.Core.Replication;
using Broker.Core.Tiering;
using Broker.Node.Partitions;
using Protocol.Wire.Records;

namespace Broker.Node.Tiering;

/// <summary>
/// Writes the objects of a damaged segment again, under their names. The batches come from the store if only the index is damaged, else from the disk or from another
/// region. They are the same records if they have the manifest's leader epochs at the same offsets. The manifest does not change, so any replica may do this.
/// </summary>
internal sealed class SegmentRepair(Partition partition, RemoteObjects objects, TierServices services, TierAction.Repair repair, CancellationToken cancel)
{
    private readonly RemoteSegment _segment = repair.Segment;

    /// <summary>
    /// Returns whether it wrote the objects; false if they are intact, so that the store had only returned wrong bytes. Null if no intact copy of the batches can be had.
    /// Throws <see cref="IOException"/>.
    /// </summary>
    public async Task<bool?> RunAsync()
    {
        var index = await TryAsync(objects.ReadIndexAsync(_segment.Name, cancel)).ConfigureAwait(false);
        if (index is not null && await IsIntactAsync(index).ConfigureAwait(false))
        {
            return false;
        }

        // Other copies may have lost the records before the log start.
        var from = Math.Max(_segment.BaseOffset, partition.LogStartOffset);
        var batches = (index is null ? await CollectAsync(from, ReadStoredAsync).ConfigureAwait(false) : null)
            ?? (from >= partition.LocalStartOffset ? await CollectAsync(from, ReadLocalAsync).ConfigureAwait(false) : null)
            ?? (services.ReadElsewhere is { } read
                ? await CollectAsync(from, offset => read(partition.Topic.Id, partition.Topic.Name, partition.Index, offset, repair.Attempt, cancel)).ConfigureAwait(false)
                : null);
        if (batches is null)
        {
            return null;
        }

        var producers = from > _segment.BaseOffset ? new(partition.Topic.Settings.ProducerExpiration) : await ProducersBeforeAsync(index).ConfigureAwait(false);
        var rebuilt = RemoteIndex.Of(_segment.Name, batches.WrittenSpan, producers, services.ChunkBytes, services.Clock.WallMs);
        await objects.UploadAsync(rebuilt, batches.WrittenMemory, cancel).ConfigureAwait(false);
        return true;
    }

    private static async Task<T?> TryAsync<T>(Task<T> read)
        where T : class
    {
        try
        {
            return await read.ConfigureAwait(false);
        }
        catch (DamagedSegmentException)
        {
            return null;
        }
    }

    private async Task<bool> IsIntactAsync(RemoteIndex index)
    {
        foreach (var chunk in index.Chunks)
        {
            if (await TryAsync(objects.ReadChunkAsync(_segment.Name, chunk, cancel)).ConfigureAwait(false) is not { } buffer)
            {
                return false;
            }

            services.Buffers.Return(buffer);
        }

        return true;
    }

    private async Task<ProducerStates> ProducersBeforeAsync(RemoteIndex? index)
    {
        var producers = new ProducerStates(partition.Topic.Settings.ProducerExpiration);
        return index is not null && producers.TryLoad(index.ProducersBefore, _segment.BaseOffset, services.Clock.WallMs)
            ? producers
            : (await objects.ReadBaseAsync(repair.Manifest, _segment.BaseOffset, producers.Expiration, cancel).ConfigureAwait(false)).Producers;
    }

    private async Task<ReadOnlyMemory<byte>> ReadStoredAsync(long offset) =>
        (await services.Store.GetAsync(RemoteKeys.Records(repair.Manifest.Log, _segment.Name), cancel).ConfigureAwait(false))?.Content;

    private Task<ReadOnlyMemory<byte>> ReadLocalAsync(long offset)
    {
        using var external = partition.Read(offset, services.ChunkBytes, minOneBatch: true).Records.External;
        return Task.FromResult<ReadOnlyMemory<byte>>(external?.Copy(0, external.LengthBytes));
    }

    /// <summary>The segment's batches from an offset on; null if the source lacks some, or has other ones.</summary>
    private async Task<ArrayBufferWriter<byte>?> CollectAsync(long from, Func<long, Task<ReadOnlyMemory<byte>>> read)
    {
        var batches = new ArrayBufferWriter<byte>(Math.Max(1, _segment.SizeBytes));
        for (var next = from; next < _segment.EndOffset;)
        {
            if (Take((await read(next).ConfigureAwait(false)).Span, next, batches) is not { } after || after == next)
            {
                return null;
            }

            next = after;
        }

        // The size shows that no batch is missing. It is unknown for a part of the segment, which therefore must have no gaps: see Take.
        return (IsPart(from) || batches.WrittenCount == _segment.SizeBytes)
            && (_segment.LastBatchCrc is not { } crc || LocalBatches.FingerprintBefore(batches.WrittenSpan, _segment.EndOffset) == crc) ? batches : null;

        long? Take(ReadOnlySpan<byte> source, long next, ArrayBufferWriter<byte> to)
        {
            var walk = new RecordBatchReader(source);
            while (next < _segment.EndOffset && walk.MoveNext())
            {
                var header = walk.Header;
                if (header.NextOffset <= next)
                {
                    continue;
                }

                if (header.BaseOffset >= _segment.EndOffset && !IsPart(from))
                {
                    return _segment.EndOffset;
                }

                var isInPlace = header.BaseOffset == next || (header.BaseOffset < next ? to.WrittenCount == 0 : !IsPart(from));
                if (!isInPlace || header.NextOffset > _segment.EndOffset || CopyRules.Check(walk.Current, out _) is not null
                    || header.PartitionLeaderEpoch != repair.Manifest.EpochAt(header.LastOffset))
                {
                    return null;
                }

                to.Write(walk.Current);
                next = header.NextOffset;
            }

            return next;
        }
    }

    private bool IsPart(long from) => from > _segment.BaseOffset || _segment.IsCut;
}
