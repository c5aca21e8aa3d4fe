using System.Buffers.Binary;

namespace Broker.Core.Append;

/// <summary>
/// The last part of a producer snapshot: the ended transactions that still hold back the last stable offset, and the <see cref="AbortedIndex"/>. A snapshot lacks it if
/// there are neither. Kafka's tools ignore it.
/// </summary>
internal static class TransactionSnapshot
{
    // "txns" in ASCII. The version and the three counts follow.
    private const int Magic = 0x74786E73;
    private const short Version = 1;
    private const int HeaderBytes = 4 + 2 + 4 + 4 + 4;
    private const int EndedBytes = 8 + 8;
    private const int FileBytes = 8 + 8 + 8 + 4 + 4;

    public static byte[] Write(UnstableTransactions unstable, AbortedIndex aborted)
    {
        var bodyBytes = (unstable.Ended.Count * EndedBytes) + (aborted.Files.Count * FileBytes) + (aborted.Recent.Count * AbortedFile.EntryBytes);
        if (bodyBytes == 0)
        {
            return [];
        }

        var bytes = new byte[HeaderBytes + bodyBytes];
        var writer = new SnapshotCursor(bytes);
        writer.Write(Magic);
        writer.Write(Version);
        writer.Write(unstable.Ended.Count);
        writer.Write(aborted.Files.Count);
        writer.Write(aborted.Recent.Count);
        foreach (var (firstOffset, markerOffset) in unstable.Ended)
        {
            writer.Write(firstOffset);
            writer.Write(markerOffset);
        }

        foreach (var file in aborted.Files)
        {
            writer.Write(file.FirstMarkerOffset);
            writer.Write(file.LastMarkerOffset);
            writer.Write(file.LowestOffset);
            writer.Write(file.Count);
            writer.Write((int)file.Crc);
        }

        foreach (var transaction in aborted.Recent)
        {
            writer.Write(transaction.ProducerId);
            writer.Write(transaction.FirstOffset);
            writer.Write(transaction.MarkerOffset);
        }

        return bytes;
    }

    /// <summary>Fills two empty objects. Returns false if the part is malformed, or of a later version; then they may have some of its content.</summary>
    /// <param name="bytes">What follows the other parts of the snapshot.</param>
    public static bool TryRead(ReadOnlySpan<byte> bytes, UnstableTransactions unstable, AbortedIndex aborted)
    {
        if (bytes.Length < HeaderBytes || BinaryPrimitives.ReadInt32BigEndian(bytes) != Magic)
        {
            return true;
        }

        var (ended, files, recent) = (CountAt(bytes, 6), CountAt(bytes, 10), CountAt(bytes, 14));
        if (BinaryPrimitives.ReadInt16BigEndian(bytes[4..]) != Version
            || bytes.Length != HeaderBytes + (ended * EndedBytes) + (files * FileBytes) + (recent * AbortedFile.EntryBytes))
        {
            return false;
        }

        var rest = bytes[HeaderBytes..];
        for (; ended > 0; ended--, rest = rest[EndedBytes..])
        {
            unstable.AddEnded(BinaryPrimitives.ReadInt64BigEndian(rest), BinaryPrimitives.ReadInt64BigEndian(rest[8..]));
        }

        for (; files > 0; files--, rest = rest[FileBytes..])
        {
            var file = new AbortedFile(
                BinaryPrimitives.ReadInt64BigEndian(rest),
                BinaryPrimitives.ReadInt64BigEndian(rest[8..]),
                BinaryPrimitives.ReadInt64BigEndian(rest[16..]),
                BinaryPrimitives.ReadInt32BigEndian(rest[24..]),
                BinaryPrimitives.ReadUInt32BigEndian(rest[28..]));
            if (file.FirstMarkerOffset <= aborted.LastMarkerOffset || file.LastMarkerOffset < file.FirstMarkerOffset)
            {
                return false;
            }

            aborted.Add(file);
        }

        for (; recent > 0; recent--, rest = rest[AbortedFile.EntryBytes..])
        {
            var transaction = AbortedFile.ReadEntry(rest);
            if (transaction.MarkerOffset <= aborted.LastMarkerOffset)
            {
                return false;
            }

            aborted.Add(transaction);
        }

        return true;
    }

    private static long CountAt(ReadOnlySpan<byte> bytes, int at) => BinaryPrimitives.ReadUInt32BigEndian(bytes[at..]);
}
