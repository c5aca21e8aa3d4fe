using System.Buffers.Binary;
using Kernel;

namespace Broker.Core.Append;

/// <summary>
/// Describes an <c>.aborted</c> file, which has successive entries of an <see cref="AbortedIndex"/> and never changes. An entry is three big-endian numbers of 64 bits:
/// producer id, first offset and marker offset. The file has nothing else, because the producer snapshot that names it has its length and checksum.
/// </summary>
/// <param name="FirstMarkerOffset">The marker offset of its first entry, and the file's name.</param>
/// <param name="LastMarkerOffset">The marker offset of its last entry.</param>
/// <param name="LowestOffset">The lowest first offset of its entries.</param>
public readonly record struct AbortedFile(long FirstMarkerOffset, long LastMarkerOffset, long LowestOffset, int Count, uint Crc)
{
    internal const int EntryBytes = 3 * sizeof(long);

    /// <summary>The length of the file.</summary>
    public long LengthBytes => (long)Count * EntryBytes;

    /// <summary>The file for at least one transaction, in the order of their markers.</summary>
    public static (AbortedFile File, byte[] Content) Of(ReadOnlySpan<AbortedTransaction> transactions)
    {
        var content = new byte[transactions.Length * EntryBytes];
        var lowest = long.MaxValue;
        for (var i = 0; i < transactions.Length; i++)
        {
            WriteEntry(transactions[i], content.AsSpan(i * EntryBytes));
            lowest = Math.Min(lowest, transactions[i].FirstOffset);
        }

        return (new(transactions[0].MarkerOffset, transactions[^1].MarkerOffset, lowest, transactions.Length, Crc32C.Compute(content)), content);
    }

    /// <summary>Adds the file's transactions that overlap a range of offsets to a list. Returns false, and adds none, if the content is damaged.</summary>
    public bool TryFind(ReadOnlySpan<byte> content, long fromOffset, long toOffset, List<AbortedTransaction> found)
    {
        if (content.Length != LengthBytes || Crc32C.Compute(content) != Crc)
        {
            return false;
        }

        for (; !content.IsEmpty; content = content[EntryBytes..])
        {
            if (ReadEntry(content) is var transaction && transaction.Overlaps(fromOffset, toOffset))
            {
                found.Add(transaction);
            }
        }

        return true;
    }

    internal static void WriteEntry(in AbortedTransaction transaction, Span<byte> to)
    {
        BinaryPrimitives.WriteInt64BigEndian(to, transaction.ProducerId);
        BinaryPrimitives.WriteInt64BigEndian(to[8..], transaction.FirstOffset);
        BinaryPrimitives.WriteInt64BigEndian(to[16..], transaction.MarkerOffset);
    }

    internal static AbortedTransaction ReadEntry(ReadOnlySpan<byte> from) => new(
        BinaryPrimitives.ReadInt64BigEndian(from), BinaryPrimitives.ReadInt64BigEndian(from[8..]), BinaryPrimitives.ReadInt64BigEndian(from[16..]));
}
