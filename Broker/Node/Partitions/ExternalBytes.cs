using Protocol.Wire.Codec;

namespace Broker.Node.Partitions;

/// <summary>Reads record batches from a segment file into memory.</summary>
internal static class ExternalBytes
{
    /// <summary>Returns a copy of a range of the bytes. Throws <see cref="IOException"/>.</summary>
    public static byte[] Copy(this IExternalBytes external, int offset, int length)
    {
        var bytes = new byte[length];
        for (var read = 0; read < length;)
        {
            read += external.CopyTo(offset + read, bytes.AsSpan(read));
        }

        return bytes;
    }
}
