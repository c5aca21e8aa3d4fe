using Broker.Node.Storage;
using Protocol.Transport;
using Protocol.Transport.Files;
using Protocol.Wire.Codec;

namespace Tests.Unit.Storage;

/// <summary>The real disk without a page cache for topics: each read is cold. Those of the tenant `slow` can be stalled.</summary>
internal sealed class StallingStorage : IStorage
{
    private readonly DiskStorage _disk = new(new());
    private readonly TaskCompletionSource _reached = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile TaskCompletionSource? _resumed;

    /// <summary>Completes when a read is stalled.</summary>
    public Task Reached => _reached.Task;

    /// <summary>Whether a stalled read has held an event loop or a thread of the pool, which all tenants need.</summary>
    public bool HasBlockedSharedThread { get; private set; }

    public void Stall() => _resumed = new();

    public void Resume() => _resumed?.TrySetResult();

    public IStorageFile Open(string path, bool create) => new StallingFile(_disk.Open(path, create), () => BeforeRead(path));

    public void CreateDirectory(string path) => _disk.CreateDirectory(path);

    public IReadOnlyList<string> ListDirectories(string path) => _disk.ListDirectories(path);

    public IReadOnlyList<StoredFile> ListFiles(string path) => _disk.ListFiles(path);

    public byte[]? TryReadAll(string path) => _disk.TryReadAll(path);

    public void ReplaceAll(string path, ReadOnlySpan<byte> content, bool durable) => _disk.ReplaceAll(path, content, durable);

    public void Rename(string from, string to) => _disk.Rename(from, to);

    public void DeleteFile(string path) => _disk.DeleteFile(path);

    public void DeleteDirectory(string path) => _disk.DeleteDirectory(path);

    public void SyncDirectory(string path) => _disk.SyncDirectory(path);

    public void SyncAll(string path) => _disk.SyncDirectory(path);

    private void BeforeRead(string path)
    {
        DiskReads.ThrowIfForbidden();
        if (_resumed is { Task.IsCompleted: false } resumed && path.Contains("slow.", StringComparison.Ordinal))
        {
            HasBlockedSharedThread |= Protocol.Transport.Loops.EventLoop.Current is not null || Thread.CurrentThread.IsThreadPoolThread;
            _reached.TrySetResult();
            resumed.Task.Wait();
        }
    }

    private sealed class StallingFile(IStorageFile file, Action beforeRead) : IStorageFile
    {
        public long LengthBytes => file.LengthBytes;

        public int Read(Span<byte> destination, long position)
        {
            beforeRead();
            return file.Read(destination, position);
        }

        public IExternalBytes Slice(long position, int lengthBytes, IDisposable lease)
        {
            beforeRead();
            return file.Slice(position, lengthBytes, lease);
        }

        public void Write(ReadOnlySpan<byte> bytes, long position) => file.Write(bytes, position);

        public void Sync() => file.Sync();

        public void SetLength(long lengthBytes) => file.SetLength(lengthBytes);

        public void Dispose() => file.Dispose();
    }
}
