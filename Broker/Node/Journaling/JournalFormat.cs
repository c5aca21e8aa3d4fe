using System.Buffers;
using System.Buffers.Binary;
using System.Text;
using Kernel;

namespace Broker.Node.Journaling;

/// <summary>A log as the journal names it.</summary>
/// <param name="Folder">The name of the log's folder, without a path.</param>
internal readonly record struct LogKey(Guid TopicId, string Folder);

/// <summary>Bytes at a position of a segment file. An entry without bytes cancels all earlier entries of its log.</summary>
internal readonly record struct JournalEntry(LogKey Log, long BaseOffset, int Position, ReadOnlyMemory<byte> Bytes);

/// <summary>
/// A journal file is a sequence of blocks, one for each sync. Any bytes may follow, because files are overwritten. Numbers are big-endian.
/// <code>
/// block: file id (8), CRC-32C of the rest (4), length of the entries (4), version (1), entries
/// entry: topic id (16), segment's base offset (8), position (4), length of the bytes (4), length of the folder (2), folder, bytes
/// </code>
/// </summary>
internal static class JournalFormat
{
    public const int BlockHeaderBytes = 17;

    private const int EntryHeaderBytes = 34;
    private const int ChecksummedFrom = 12;
    private const byte Version = 1;

    public static void WriteEntry(IBufferWriter<byte> entries, in JournalEntry entry)
    {
        var folderBytes = Encoding.UTF8.GetByteCount(entry.Log.Folder);
        var header = entries.GetSpan(EntryHeaderBytes + folderBytes);
        entry.Log.TopicId.TryWriteBytes(header, bigEndian: true, out _);
        BinaryPrimitives.WriteInt64BigEndian(header[16..], entry.BaseOffset);
        BinaryPrimitives.WriteInt32BigEndian(header[24..], entry.Position);
        BinaryPrimitives.WriteInt32BigEndian(header[28..], entry.Bytes.Length);
        BinaryPrimitives.WriteUInt16BigEndian(header[32..], (ushort)folderBytes);
        Encoding.UTF8.GetBytes(entry.Log.Folder, header[EntryHeaderBytes..]);
        entries.Advance(EntryHeaderBytes + folderBytes);
        entries.Write(entry.Bytes.Span);
    }

    /// <summary>Writes <see cref="BlockHeaderBytes"/> and the entries.</summary>
    public static void WriteBlock(Span<byte> block, long fileId, ReadOnlySpan<byte> entries)
    {
        BinaryPrimitives.WriteInt64BigEndian(block, fileId);
        BinaryPrimitives.WriteInt32BigEndian(block[ChecksummedFrom..], entries.Length);
        block[BlockHeaderBytes - 1] = Version;
        entries.CopyTo(block[BlockHeaderBytes..]);
        BinaryPrimitives.WriteUInt32BigEndian(block[8..], Crc32C.Compute(block[ChecksummedFrom..(BlockHeaderBytes + entries.Length)]));
    }

    /// <summary>
    /// The entries of all whole blocks. Throws <see cref="InvalidDataException"/> if a whole block follows a damaged one: each block is
    /// synced before the next is written, so a power cut cannot cause that.
    /// </summary>
    public static IEnumerable<JournalEntry> Read(ReadOnlyMemory<byte> file, long fileId)
    {
        var at = 0;
        while (LengthOfBlock(file.Span[at..], fileId) is { } length)
        {
            if (file.Span[at + BlockHeaderBytes - 1] != Version)
            {
                throw new InvalidDataException("a newer version has written it");
            }

            for (var entries = file[(at + BlockHeaderBytes)..(at + length)]; !entries.IsEmpty;)
            {
                yield return ReadEntry(ref entries);
            }

            at += length;
        }

        if (HasBlock(file.Span[at..], fileId))
        {
            throw new InvalidDataException($"the block at byte {at} is damaged");
        }
    }

    private static int? LengthOfBlock(ReadOnlySpan<byte> bytes, long fileId)
    {
        if (bytes.Length < BlockHeaderBytes || BinaryPrimitives.ReadInt64BigEndian(bytes) != fileId)
        {
            return null;
        }

        var length = (long)BlockHeaderBytes + BinaryPrimitives.ReadUInt32BigEndian(bytes[ChecksummedFrom..]);
        var isWhole = length <= bytes.Length
            && Crc32C.Compute(bytes[ChecksummedFrom..(int)length]) == BinaryPrimitives.ReadUInt32BigEndian(bytes[8..]);
        return isWhole ? (int)length : null;
    }

    private static bool HasBlock(ReadOnlySpan<byte> bytes, long fileId)
    {
        Span<byte> id = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(id, fileId);
        while (bytes.IndexOf(id) is >= 0 and var at)
        {
            if (LengthOfBlock(bytes[at..], fileId) is not null)
            {
                return true;
            }

            bytes = bytes[(at + 1)..];
        }

        return false;
    }

    private static JournalEntry ReadEntry(ref ReadOnlyMemory<byte> entries)
    {
        var header = entries.Span;
        if (header.Length < EntryHeaderBytes)
        {
            throw new InvalidDataException("an entry is incomplete");
        }

        var baseOffset = BinaryPrimitives.ReadInt64BigEndian(header[16..]);
        var position = BinaryPrimitives.ReadInt32BigEndian(header[24..]);
        var length = BinaryPrimitives.ReadInt32BigEndian(header[28..]);
        var from = EntryHeaderBytes + BinaryPrimitives.ReadUInt16BigEndian(header[32..]);
        if (baseOffset < 0 || position < 0 || length < 0 || length > header.Length - from || length > int.MaxValue - position)
        {
            throw new InvalidDataException("an entry is invalid");
        }

        var log = new LogKey(new Guid(header[..16], bigEndian: true), Encoding.UTF8.GetString(header[EntryHeaderBytes..from]));
        var entry = new JournalEntry(log, baseOffset, position, entries.Slice(from, length));
        entries = entries[(from + length)..];
        return entry;
    }
}
