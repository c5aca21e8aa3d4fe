using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Records;

namespace Broker.Node.Partitions;

/// <summary>
/// A read ends with its segment, and a compacted segment may end with batches without records. Some clients, such as KafkaJS, fetch the same offset for ever if they get
/// only those. So such a read continues in the next segment.
/// </summary>
internal static class EmptyBatches
{
    private const int MaxBytes = 1024 * RecordBatchHeader.SizeBytes;

    /// <summary>Returns the slice, followed by the next records if it has only empty batches.</summary>
    /// <param name="read">Reads from an offset on, with the same limits.</param>
    public static FetchSlice Extend(FetchSlice slice, Func<long, FetchSlice> read)
    {
        byte[] head = [];
        while (slice.Records.External is { } external && TryCopy(external, MaxBytes - head.Length, out var empty, out var nextOffset))
        {
            var next = read(nextOffset);
            if (next.Error != ErrorCode.None || next.Records.External is null)
            {
                break;
            }

            external.Dispose();
            (head, slice) = ([.. head, .. empty], next);
        }

        return head.Length == 0 ? slice : slice with { Records = new WireRecords(new Joined(head, slice.Records.External!)) };
    }

    /// <summary>Whether a slice is small enough to have only empty batches.</summary>
    public static bool MayBeAll(in FetchSlice slice) => slice.Records.LengthBytes is > 0 and <= MaxBytes and var length && length % RecordBatchHeader.SizeBytes == 0;

    private static bool TryCopy(IExternalBytes external, int maxBytes, out byte[] bytes, out long nextOffset)
    {
        (bytes, nextOffset) = ([], -1);
        if (external.LengthBytes > maxBytes)
        {
            return false;
        }

        bytes = new byte[external.LengthBytes];
        try
        {
            for (var read = 0; read < bytes.Length;)
            {
                read += external.CopyTo(read, bytes.AsSpan(read));
            }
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
