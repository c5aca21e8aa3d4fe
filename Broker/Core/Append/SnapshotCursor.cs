using System.Buffers.Binary;

namespace Broker.Core.Append;

/// <summary>Writes big-endian numbers one after another into a buffer that is large enough.</summary>
internal ref struct SnapshotCursor(Span<byte> bytes)
{
    private Span<byte> _rest = bytes;

    public void Write(byte value)
    {
        _rest[0] = value;
        _rest = _rest[1..];
    }

    public void Write(short value)
    {
        BinaryPrimitives.WriteInt16BigEndian(_rest, value);
        _rest = _rest[2..];
    }

    public void Write(int value)
    {
        BinaryPrimitives.WriteInt32BigEndian(_rest, value);
        _rest = _rest[4..];
    }

    public void Write(long value)
    {
        BinaryPrimitives.WriteInt64BigEndian(_rest, value);
        _rest = _rest[8..];
    }
}
