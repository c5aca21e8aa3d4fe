using System.Buffers;

namespace Federation.Bridge;

/// <summary>Arrays for requests. Large ones are not pooled: the pool keeps one of each size per thread, which no budget counts.</summary>
internal static class RequestArrays
{
    public const int MaxPooledBytes = 1024 * 1024;

    public static byte[] Rent(int bytes) =>
        bytes > MaxPooledBytes ? GC.AllocateUninitializedArray<byte>(bytes) : ArrayPool<byte>.Shared.Rent(bytes);

    public static void Return(byte[] array)
    {
        if (array.Length <= MaxPooledBytes)
        {
            ArrayPool<byte>.Shared.Return(array);
        }
    }
}
