using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Broker.Node.Partitions;

/// <summary>
/// A read ends with its segment, and a compacted segment may end with batches without records. Some clients, such as KafkaJS, fetch the same offset for ever if they get
/// only those. So such a read continues in the next segment.
/// </summary>
internal static class EmptyBatches
{
    private const int HeaderBytes = RecordBatchHeader.SizeBytes;

    /// <summary>As much as clients fetch of a partition by default.</summary>
    private const int MaxBytes = 1024 * 1024;

    /// <summary>See <see cref="Partition.Read"/>. If that finds only empty batches, the next records follow them.</summary>
    public static FetchSlice ReadPast(
        PartitionReader reader, long offset, int maxBytes, bool minOneBatch, bool readsCommitted, bool mayBlock = true)
    {
        var slice = reader.Read(offset, maxBytes, minOneBatch, isFollower: false, readsCommitted, mayBlock);
        byte[] head = [];
        while (slice.Records.External is { } external && TryCopy(external, MaxBytes - head.Length, out var empty, out var nextOffset))
        {
            var leftBytes = Math.Max(0, maxBytes - head.Length - empty.Length);
            var next = reader.Read(nextOffset, leftBytes, minOneBatch, isFollower: false, readsCommitted, mayBlock);
            if (next.IsCold)
            {
                external.Dispose();
                return next;
            }

            if (next.Records.External is null)
            {
                break;
            }

            external.Dispose();
            (head, slice) = ([.. head, .. empty], next);
        }

        return head.Length == 0 ? slice : slice with { Records = new WireRecords(new Joined(head, slice.Records.External!)) };
    }

    /// <summary>Copies the batches if all are empty. For most others, their length shows that they are not.</summary>
    private static bool TryCopy(IExternalBytes external, int maxBytes, out byte[] bytes, out long nextOffset)
    {
        (bytes, nextOffset) = ([], -1);
        if (external.LengthBytes > maxBytes || external.LengthBytes % HeaderBytes != 0)
        {
            return false;
        }

        try
        {
            if (new RecordBatchHeader(external.Copy(0, HeaderBytes)).RecordCount != 0)
            {
                return false;
            }

            bytes = external.Copy(0, external.LengthBytes);
        }
        catch (IOException)
        {
            // Sending the slice fails in the same way, and reports it.
            return false;
        }

        var walk = new RecordBatchReader(bytes);
        while (walk.MoveNext() && walk.Header.RecordCount == 0)
        {
            nextOffset = walk.Header.NextOffset;
        }

        return walk.PositionBytes == bytes.Length;
    }

    private sealed class Joined(byte[] head, IExternalBytes rest) : IExternalBytes
    {
        public int LengthBytes => head.Length + rest.LengthBytes;

        public int CopyTo(int offset, Span<byte> destination)
        {
            var count = Math.Clamp(head.Length - offset, 0, destination.Length);
            head.AsSpan(Math.Min(offset, head.Length), count).CopyTo(destination);
            return count == destination.Length ? count : count + rest.CopyTo(offset + count - head.Length, destination[count..]);
        }

        public void Dispose() => rest.Dispose();
    }
}
