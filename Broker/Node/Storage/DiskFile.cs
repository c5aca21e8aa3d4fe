using Hosting.Durability;
using Microsoft.Win32.SafeHandles;
using Protocol.Transport;
using Protocol.Transport.Files;
using Protocol.Wire.Codec;

namespace Broker.Node.Storage;

/// <summary>An open file of the real disk.</summary>
internal sealed class DiskFile(string path, SafeFileHandle handle, StorageMetrics metrics) : IStorageFile
{
    private RecentWrites _recent;

    public long LengthBytes => RandomAccess.GetLength(handle);

    public void Write(ReadOnlySpan<byte> bytes, long position)
    {
        RandomAccess.Write(handle, bytes, position);
        _recent.Add(position, Environment.TickCount64);
    }

    public int Read(Span<byte> destination, long position)
    {
        var total = 0;
        while (total < destination.Length)
        {
            var read = ReadSome(destination[total..], position + total);
            if (read == 0)
            {
                break;
            }

            total += read;
        }

        return total;
    }

    public void Sync()
    {
        Disk.SyncData(handle, path);
        metrics.CountSync();
    }

    public void SetLength(long lengthBytes) => RandomAccess.SetLength(handle, lengthBytes);

    public IExternalBytes Slice(long position, int lengthBytes, IDisposable lease) =>
        MustAsk(position) && !PageCache.Contains(handle, position, lengthBytes)
            ? throw new ColdReadException()
            : new FileSlice(handle, position, lengthBytes, lease) { IsCached = DiskReads.IsForbidden };

    public void Dispose() => handle.Dispose();

    private bool MustAsk(long position) => DiskReads.IsForbidden && !_recent.Contains(position, Environment.TickCount64);

    private int ReadSome(Span<byte> destination, long position)
    {
        if (MustAsk(position) && PageCache.TryRead(handle, destination, position) is not 0 and var read)
        {
            return read > 0 ? read : throw new ColdReadException();
        }

        return RandomAccess.Read(handle, destination, position);
    }
}
