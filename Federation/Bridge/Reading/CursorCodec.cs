using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Kernel;

namespace Federation.Bridge.Reading;

/// <summary>
/// Writes a cursor as a text for URLs, and reads it. The text has a format, flags, the topic's id, the positions, and a code that is derived from the federation's secret, the
/// tenant and the topic's name. So a cursor that was changed, or that belongs elsewhere, is not taken for a position. Thread-safe.
/// </summary>
internal sealed class CursorCodec
{
    /// <summary>With this first byte, the text begins with A, so it is no number and no time.</summary>
    private const byte Format = 1;

    private const byte NewPartitionsFlag = 1;
    private const byte EndsFlag = 2;
    private const int CodeBytes = 12;

    private readonly byte[] _key = new byte[32];

    public CursorCodec(ReadOnlySpan<byte> secret) => HKDF.DeriveKey(HashAlgorithmName.SHA256, secret, _key, salt: [], info: "cursor"u8);

    /// <param name="topic">The name with which the client reads.</param>
    public string Write(Cursor cursor, string tenant, string topic)
    {
        var hasEnds = cursor.Positions[0].End != long.MaxValue;
        using var bytes = new MemoryStream();
        using var writer = new BinaryWriter(bytes);
        writer.Write(Format);
        writer.Write((byte)((cursor.TakesNewPartitions ? NewPartitionsFlag : 0) | (hasEnds ? EndsFlag : 0)));
        writer.Write(cursor.TopicId.ToByteArray());
        foreach (var (partition, offset, epoch, end) in cursor.Positions)
        {
            writer.Write7BitEncodedInt(partition);
            writer.Write7BitEncodedInt64(offset);
            writer.Write7BitEncodedInt(epoch + 1);
            if (hasEnds)
            {
                writer.Write7BitEncodedInt64(end);
            }
        }

        writer.Write(CodeOf(bytes.GetBuffer().AsSpan(0, (int)bytes.Length), tenant, topic));
        return Base64Url.EncodeToString(bytes.GetBuffer().AsSpan(0, (int)bytes.Length));
    }

    /// <summary>Throws <see cref="ProblemException"/> for a text that <see cref="Write"/> has not written for this tenant and topic.</summary>
    public Cursor Read(string text, string tenant, string topic)
    {
        var bytes = text.Length <= Limits.MaxCursorChars && Base64Url.IsValid(text) ? Base64Url.DecodeFromChars(text) : [];
        var length = bytes.Length - CodeBytes;
        if (length <= 0 || bytes[0] != Format || !CryptographicOperations.FixedTimeEquals(bytes.AsSpan(length), CodeOf(bytes.AsSpan(0, length), tenant, topic)))
        {
            throw ProblemKind.InvalidCursor.Error("the cursor is damaged, or it is from another topic, tenant or federation");
        }

        using var reader = new BinaryReader(new MemoryStream(bytes, 1, length - 1));
        var flags = reader.ReadByte();
        var cursor = new Cursor(new(reader.ReadBytes(16)), (flags & NewPartitionsFlag) != 0, []);
        while (reader.BaseStream.Position < reader.BaseStream.Length)
        {
            cursor.Positions.Add(
                new(reader.Read7BitEncodedInt(), reader.Read7BitEncodedInt64(), reader.Read7BitEncodedInt() - 1, (flags & EndsFlag) != 0 ? reader.Read7BitEncodedInt64() : long.MaxValue));
        }

        return cursor;
    }

    private ReadOnlySpan<byte> CodeOf(ReadOnlySpan<byte> content, string tenant, string topic)
    {
        byte[] signed = [.. Encoding.UTF8.GetBytes($"{tenant}/{topic.Length}/{topic}"), .. content];
        return HMACSHA256.HashData(_key, signed).AsSpan(0, CodeBytes);
    }
}
