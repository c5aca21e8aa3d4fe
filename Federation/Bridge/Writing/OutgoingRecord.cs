using System.Text;
using Protocol.Wire.Records;

namespace Federation.Bridge.Writing;

/// <summary>A record to write. Its bytes must stay unchanged until its <see cref="Write"/> has completed.</summary>
/// <param name="Key">Null differs from empty.</param>
/// <param name="Partition">Null: the key chooses it.</param>
/// <param name="TimestampMs">Null: the time of the request.</param>
internal readonly record struct OutgoingRecord(ReadOnlyMemory<byte>? Key, ReadOnlyMemory<byte>? Value, RecordHeader[] Headers, int? Partition = null, long? TimestampMs = null)
{
    /// <summary>The most bytes that the lengths and deltas of a record take in a batch.</summary>
    private const int RecordOverheadBytes = 36;

    private const int HeaderOverheadBytes = 10;

    /// <summary>At least the bytes that it takes in a batch.</summary>
    public long SizeBytes
    {
        get
        {
            long size = RecordOverheadBytes + (Key?.Length ?? 0) + (Value?.Length ?? 0);
            foreach (var header in Headers)
            {
                size += HeaderOverheadBytes + Encoding.UTF8.GetByteCount(header.Key) + (header.Value?.Length ?? 0);
            }

            return size;
        }
    }

    /// <summary>About the memory of its objects, its result and its part of the answer, without its bytes.</summary>
    public long ObjectBytes => 512 + (128L * Headers.Length);

    /// <summary>Keeps null. The language's own conversion would make it empty.</summary>
    public static ReadOnlyMemory<byte>? BytesOf(byte[]? bytes) => bytes is null ? default(ReadOnlyMemory<byte>?) : new ReadOnlyMemory<byte>(bytes);
}

/// <summary>What has become of a record.</summary>
/// <param name="Offset">-1 with a problem.</param>
/// <param name="Problem">Null if the record is stored.</param>
internal readonly record struct WriteResult(int Partition, long Offset, long TimestampMs, Problem? Problem);
