using System.Numerics;

namespace Broker.Node.Tiering;

/// <summary>
/// Keeps large arrays for the next transfer, because allocating them causes full garbage collections. The shared pool of .NET would keep one of each size for each thread.
/// Thread-safe.
/// </summary>
/// <param name="maxFreeBytes">Further arrays are left to the garbage collector.</param>
internal sealed class BufferPool(long maxFreeBytes)
{
    private readonly Lock _lock = new();
    private readonly Dictionary<int, Stack<byte[]>> _free = [];
    private long _freeBytes;
    private bool _wasUsed;

    /// <summary>The length of the array that <see cref="Rent"/> returns for a size.</summary>
    public static int LengthFor(int bytes) => (int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(1, bytes));

    /// <summary>An array with any content.</summary>
    public byte[] Rent(int bytes)
    {
        var length = LengthFor(bytes);
        lock (_lock)
        {
            _wasUsed = true;
            if (_free.TryGetValue(length, out var arrays) && arrays.TryPop(out var array))
            {
                _freeBytes -= length;
                return array;
            }
        }

        return GC.AllocateUninitializedArray<byte>(length);
    }

    /// <summary>Do not return an array that a failed call of the store had: the store's client may still use it.</summary>
    public void Return(byte[] array)
    {
        lock (_lock)
        {
            if (_freeBytes + array.Length <= maxFreeBytes)
            {
                _freeBytes += array.Length;
                (_free.TryGetValue(array.Length, out var arrays) ? arrays : _free[array.Length] = new()).Push(array);
            }
        }
    }

    /// <summary>Releases all arrays if none was rented since the last call.</summary>
    public void Trim()
    {
        lock (_lock)
        {
            if (!_wasUsed)
            {
                _free.Clear();
                _freeBytes = 0;
            }

            _wasUsed = false;
        }
    }
}
