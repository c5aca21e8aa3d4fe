using System.Buffers;
using System.Security.Cryptography;
using System.Text;
using Hosting;
using Hosting.Durability;
using Kernel;
using Kernel.Machines;
using Microsoft.Win32.SafeHandles;

namespace Broker.Stores;

/// <summary>
/// Objects as files below a folder, which several processes may share. A file is written under another name, synced, and then renamed. Conditional writes hold a file
/// lock while they compare and rename, and a version is the hash of the content.
/// </summary>
/// <param name="root">It must exist. A missing one may be a volume that is not mounted.</param>
internal sealed class FolderStore(string root, Clock clock) : IObjectStore
{
    // Has the locks and the unfinished files. Once the store has used it, its absence shows that the folder is gone or another one.
    private const string WorkFolder = ".work";
    private const string Unfinished = ".tmp";
    private const int LockFiles = 64;
    private const int MaxThreads = 32;
    private const int PieceBytes = 256 * 1024;
    private const int MaxRenameAttempts = 100;
    private const int NoSuchEntry = 2; // ENOENT, the same on Linux and macOS.
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan LockPause = TimeSpan.FromMilliseconds(2);
    private static readonly TimeSpan AbandonedAfter = TimeSpan.FromHours(1);

    private readonly string _root = Path.TrimEndingDirectorySeparator(Path.GetFullPath(root));
    private readonly SemaphoreSlim _threads = new(MaxThreads);
    private volatile bool _hasWorkFolder;
    private Instant _nextSweep;

    private string Work => Path.Combine(_root, WorkFolder);

    public Task<StoredObject?> GetAsync(string key, CancellationToken cancel) => RunAsync(
        _ =>
        {
            if (ReadWhole(PathOf(key)) is not { } content)
            {
                return null;
            }

            // The writer may not have synced the name yet. The caller may delete local records because of what it reads here.
            SyncFolders(PathOf(key));
            return new StoredObject(content, VersionOf(content));
        },
        cancel);

    public async Task<bool> ReadAsync(string key, long position, Memory<byte> destination, CancellationToken cancel)
    {
        // A read that hangs may continue after its time limit, when the destination has another use. So it fills a buffer of its own.
        var (gate, isOver) = (new Lock(), false);
        try
        {
            return await RunAsync(Read, cancel).ConfigureAwait(false);
        }
        finally
        {
            lock (gate)
            {
                isOver = true;
            }
        }

        bool Read(CancellationToken limited)
        {
            using var file = Open(PathOf(key));
            var piece = ArrayPool<byte>.Shared.Rent(PieceBytes);
            var done = 0;
            while (file is not null && done < destination.Length
                && RandomAccess.Read(file, piece.AsSpan(0, Math.Min(PieceBytes, destination.Length - done)), position + done) is > 0 and var read)
            {
                lock (gate)
                {
                    if (isOver)
                    {
                        break;
                    }

                    piece.AsSpan(0, read).CopyTo(destination.Span[done..]);
                    done += read;
                }
            }

            ArrayPool<byte>.Shared.Return(piece);
            return done == destination.Length;
        }
    }

    public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancel) => RunAsync(limited => Write(key, content.Span, static _ => true, limited), cancel);

    public Task<string?> ReplaceAsync(string key, ReadOnlyMemory<byte> content, string? version, CancellationToken cancel) => RunAsync(
        limited => Write(key, content.Span, path => (ReadWhole(path) is { } present ? VersionOf(present) : null) == version, limited) ? VersionOf(content.Span) : null, cancel);

    public Task<IReadOnlyList<string>> ListAsync(string prefix, CancellationToken cancel) => ListAsync(prefix, isOfFolders: false, cancel);

    public Task<IReadOnlyList<string>> ListFoldersAsync(string prefix, CancellationToken cancel) => ListAsync(prefix, isOfFolders: true, cancel);

    public async Task DeleteAsync(IReadOnlyList<string> keys, CancellationToken cancel)
    {
        foreach (var some in keys.Chunk(1000))
        {
            await RunAsync(limited => Delete(some, limited), cancel).ConfigureAwait(false);
        }
    }

    /// <summary>It has nothing open between calls.</summary>
    public void Dispose()
    {
    }

    private static string VersionOf(ReadOnlySpan<byte> content) => Convert.ToHexStringLower(SHA256.HashData(content));

    private static bool IsNotFound(Exception e) => e is FileNotFoundException or DirectoryNotFoundException;

    /// <summary>Runs blocking calls on a thread of their own: a slow disk must not occupy the pool, and a call that hangs must not delay the answer.</summary>
    private async Task<T> RunAsync<T>(Func<CancellationToken, T> work, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(Limit, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        var limited = both.Token;
        try
        {
            await _threads.WaitAsync(limited).ConfigureAwait(false);
            const TaskCreationOptions ownThread = TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously;
            return await Task.Factory.StartNew(Run, CancellationToken.None, ownThread, TaskScheduler.Default).WaitAsync(limited).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (!cancel.IsCancellationRequested)
        {
            throw new IOException($"the folder {_root} did not answer within {Limit.TotalSeconds:0} s", e);
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException($"the folder {_root} cannot be used: {e.Message}", e);
        }

        T Run()
        {
            try
            {
                CheckFolder();
                var result = work(limited);

                // Otherwise a folder that has vanished meanwhile would look like missing objects.
                CheckFolder();
                return result;
            }
            finally
            {
                _threads.Release();
            }
        }
    }

    private void CheckFolder()
    {
        if (!_hasWorkFolder && Directory.Exists(_root))
        {
            Directory.CreateDirectory(Work);
            _hasWorkFolder = true;
        }

        if (!Directory.Exists(Work))
        {
            throw new IOException(Directory.Exists(_root)
                ? $"the folder {_root} was emptied, or its volume is not mounted. To continue with this folder, start the broker again"
                : $"the folder {_root} does not exist");
        }
    }

    private string PathOf(string key) => Array.Exists(key.Split('/'), static name => name is "" or ['.', ..] || name.AsSpan().ContainsAny('\\', ':', '\0'))
        ? throw new IOException($"'{key}' is not the key of an object")
        : Path.Combine([_root, .. key.Split('/')]);

    private static SafeFileHandle? Open(string path)
    {
        try
        {
            return File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
        }
        catch (Exception e) when (IsNotFound(e))
        {
            return null;
        }
    }

    private static byte[]? ReadWhole(string path)
    {
        if (Open(path) is not { } handle)
        {
            return null;
        }

        using var file = new FileStream(handle, FileAccess.Read, bufferSize: 0);
        var content = file.Length <= Limits.MaxStoredObjectBytes ? new byte[file.Length] : throw new IOException($"{path} has more than {Limits.MaxStoredObjectBytes} bytes");
        file.ReadExactly(content);
        return content;
    }

    /// <param name="mayReplace">Decides by the present file, while no other write or deletion can change it.</param>
    private bool Write(string key, ReadOnlySpan<byte> content, Func<string, bool> mayReplace, CancellationToken limited)
    {
        DeleteAbandoned();
        var (path, temporary) = (PathOf(key), Path.Combine(Work, $"{Guid.NewGuid():N}{Unfinished}"));
        try
        {
            using (var file = File.OpenHandle(temporary, FileMode.CreateNew, FileAccess.Write))
            {
                RandomAccess.Write(file, content, 0);
                Disk.SyncData(file, temporary);
            }

            using (TakeLock(key, limited))
            {
                if (!mayReplace(path))
                {
                    return false;
                }

                Rename(temporary, path);
            }

            SyncFolders(path);
            return true;
        }
        finally
        {
            File.Delete(temporary);
        }
    }

    /// <summary>Repeats if a deletion removes the empty folder just before the file arrives.</summary>
    private void Rename(string temporary, string path)
    {
        for (var attempt = 1; ; attempt++)
        {
            CheckFolder();
            try
            {
                Directory.CreateDirectory(Path.GetDirectoryName(path)!);
                File.Move(temporary, path, overwrite: true);
                return;
            }
            catch (Exception e) when (IsNotFound(e) && attempt < MaxRenameAttempts)
            {
            }
        }
    }

    /// <summary>The lock ends with its process. Throws after the time limit: by then, the caller may have overwritten the content that was to be stored.</summary>
    private SafeFileHandle TakeLock(string key, CancellationToken limited)
    {
        var path = Path.Combine(Work, $"{Crc32C.Compute(Encoding.UTF8.GetBytes(key)) % LockFiles}.lock");
        while (true)
        {
            limited.ThrowIfCancellationRequested();
            try
            {
                return File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
            }
            catch (IOException e) when (Disk.IsHeldByAnother(e))
            {
                Thread.Sleep(LockPause);
            }
        }
    }

    /// <summary>Syncs all folders above a file, because another writer may have created one and not synced it yet.</summary>
    private void SyncFolders(string path)
    {
        for (var folder = Path.GetDirectoryName(path); folder?.Length >= _root.Length; folder = Path.GetDirectoryName(folder))
        {
            try
            {
                Disk.SyncDirectory(folder);
            }
            catch (IOException e) when (e.HResult == NoSuchEntry)
            {
                // A deletion has removed it, and the folder above has that change.
            }
        }
    }

    private bool Delete(string[] keys, CancellationToken limited)
    {
        foreach (var key in keys.Where(key => File.Exists(PathOf(key))))
        {
            using var held = TakeLock(key, limited);
            try
            {
                File.Delete(PathOf(key));
            }
            catch (DirectoryNotFoundException)
            {
                // Another broker has deleted the file and its folder.
            }
        }

        foreach (var path in keys.Select(PathOf).DistinctBy(Path.GetDirectoryName))
        {
            try
            {
                for (var folder = Path.GetDirectoryName(path)!; folder.Length > _root.Length; folder = Path.GetDirectoryName(folder)!)
                {
                    Directory.Delete(folder);
                }
            }
            catch (IOException)
            {
                // It has other objects, or is gone already.
            }

            SyncFolders(path);
        }

        return true;
    }

    /// <summary>Deletes the unfinished files of processes that were killed.</summary>
    private void DeleteAbandoned()
    {
        if (clock.Monotonic >= _nextSweep)
        {
            _nextSweep = clock.Monotonic + AbandonedAfter;
            var oldest = clock.Provider.GetUtcNow().UtcDateTime - AbandonedAfter;
            Array.ForEach(Array.FindAll(Directory.GetFiles(Work, $"*{Unfinished}"), file => File.GetLastWriteTimeUtc(file) < oldest), File.Delete);
        }
    }

    private Task<IReadOnlyList<string>> ListAsync(string prefix, bool isOfFolders, CancellationToken cancel) => RunAsync<IReadOnlyList<string>>(
        limited =>
        {
            var (found, pending) = (new List<string>(), new Stack<string>([prefix]));
            while (pending.TryPop(out var next))
            {
                limited.ThrowIfCancellationRequested();
                foreach (var entry in EntriesOf(next.Length == 0 ? _root : PathOf(next[..^1])).Where(static entry => !entry.Name.StartsWith('.')))
                {
                    if (entry is DirectoryInfo == isOfFolders)
                    {
                        found.Add(isOfFolders ? $"{next}{entry.Name}/" : next + entry.Name);
                    }
                    else if (!isOfFolders)
                    {
                        pending.Push($"{next}{entry.Name}/");
                    }
                }

                if (found.Count > Limits.MaxListedObjects)
                {
                    throw new IOException($"the folder {_root} has more than {Limits.MaxListedObjects} objects below {prefix}");
                }
            }

            return found;
        },
        cancel);

    private static FileSystemInfo[] EntriesOf(string folder)
    {
        try
        {
            return new DirectoryInfo(folder).GetFileSystemInfos();
        }
        catch (DirectoryNotFoundException)
        {
            return [];
        }
    }
}
