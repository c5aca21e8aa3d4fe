using System.Buffers.Binary;
using Kernel;

namespace Federation.Control.Ledger;

/// <summary>
/// The format of `federation.log`: a sequence of entries, each with its length, CRC-32C and bytes. Versions 0.1.0 and 0.2.0 appended to it, so a power cut may have left an
/// incomplete last entry. Damage in the middle is refused, because the entries after it were acknowledged.
/// </summary>
internal static class ControlLog
{
    /// <summary>The file's name in the control folder.</summary>
    public const string Name = "federation.log";

    /// <summary>The length and the CRC-32C before each entry.</summary>
    public const int HeadBytes = 8;

    /// <summary>Passes the entries of a file to the callback. Throws <see cref="InvalidDataException"/> for damage other than an incomplete last entry.</summary>
    public static void Read(string path, Action<ReadOnlyMemory<byte>> onEntry)
    {
        var bytes = File.ReadAllBytes(path);
        var at = ReadWhole(bytes, onEntry);

        // Only the last entry can be incomplete: the next one was written after it was on disk.
        for (var later = at + 1; later < bytes.Length; later++)
        {
            if (TryReadEntry(bytes, later, out _))
            {
                throw new InvalidDataException($"{path} is damaged at byte {at}, with whole entries behind it: restore it from another copy");
            }
        }
    }

    /// <summary>The bytes of entries, as they are in a log.</summary>
    public static byte[] Encode(IReadOnlyList<byte[]> entries)
    {
        var bytes = new byte[entries.Sum(e => e.Length + HeadBytes)];
        var at = 0;
        foreach (var entry in entries)
        {
            Ensure.That(entry.Length is > 0 and <= Limits.MaxLedgerEntryBytes, "an entry of the control log has a bound");
            BinaryPrimitives.WriteInt32BigEndian(bytes.AsSpan(at), entry.Length);
            BinaryPrimitives.WriteUInt32BigEndian(bytes.AsSpan(at + 4), Crc32C.Compute(entry));
            entry.CopyTo(bytes.AsSpan(at + HeadBytes));
            at += HeadBytes + entry.Length;
        }

        return bytes;
    }

    /// <summary>The entries at the beginning of some bytes of a log, and their length. The last entry may be incomplete. Throws <see cref="InvalidDataException"/> for damage.</summary>
    public static (IReadOnlyList<ReadOnlyMemory<byte>> Entries, int Length) Split(ReadOnlyMemory<byte> bytes)
    {
        var entries = new List<ReadOnlyMemory<byte>>();
        var at = ReadWhole(bytes, entries.Add);
        var rest = bytes.Span[at..];
        if (rest.Length >= HeadBytes && BinaryPrimitives.ReadInt32BigEndian(rest) is var length && (length is <= 0 or > Limits.MaxLedgerEntryBytes || length <= rest.Length - HeadBytes))
        {
            throw new InvalidDataException($"the ledger's next {bytes.Length} bytes are damaged at {at}");
        }

        return (entries, at);
    }

    /// <summary>Passes the whole entries at the beginning of some bytes to the callback, and returns their length.</summary>
    private static int ReadWhole(ReadOnlyMemory<byte> bytes, Action<ReadOnlyMemory<byte>> onEntry)
    {
        var at = 0;
        while (TryReadEntry(bytes, at, out var entry))
        {
            onEntry(entry);
            at += HeadBytes + entry.Length;
        }

        return at;
    }

    private static bool TryReadEntry(ReadOnlyMemory<byte> bytes, int at, out ReadOnlyMemory<byte> entry)
    {
        entry = default;
        if (bytes.Length - at < HeadBytes)
        {
            return false;
        }

        var length = BinaryPrimitives.ReadInt32BigEndian(bytes.Span[at..]);
        if (length is <= 0 or > Limits.MaxLedgerEntryBytes || length > bytes.Length - at - HeadBytes)
        {
            return false;
        }

        entry = bytes.Slice(at + HeadBytes, length);
        return Crc32C.Compute(entry.Span) == BinaryPrimitives.ReadUInt32BigEndian(bytes.Span[(at + 4)..]);
    }
}
