using System.Buffers;
using Federation.Core.Links;

namespace Federation.Mirror;

/// <summary>An array of the shared pool. The last holder disposes it once.</summary>
internal sealed class RentedMemory(int length) : IDisposable
{
    private byte[]? _array = ArrayPool<byte>.Shared.Rent(length);

    /// <summary>Exactly as long as asked for.</summary>
    public Memory<byte> Memory => _array.AsMemory(0, length);

    /// <summary>The bytes of a compressed message. Throws <see cref="InvalidDataException"/>.</summary>
    public static RentedMemory Decompress(ReadOnlySpan<byte> packed, uint plainBytes)
    {
        var plain = new RentedMemory(LinkCompression.CheckedSize(plainBytes));
        try
        {
            LinkCompression.Decompress(packed, plain.Memory.Span);
            return plain;
        }
        catch
        {
            plain.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        if (Interlocked.Exchange(ref _array, null) is { } array)
        {
            ArrayPool<byte>.Shared.Return(array);
        }
    }
}
