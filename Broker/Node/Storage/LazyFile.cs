using Protocol.Transport.Files;

namespace Broker.Node.Storage;

/// <summary>
/// A segment's file. It is opened when it is needed, and closed when it has not been used for some time (<see cref="OpenFiles"/>), so idle
/// partitions need no file descriptors. Thread-safe.
/// </summary>
internal sealed class LazyFile(IStorage storage, OpenFiles openFiles, string path)
{
    private readonly Lock _lock = new();
    private string _path = path;
    private OpenFile? _open;
    private volatile Truncation? _truncation;

    /// <summary>Whether the file was used since <see cref="OpenFiles"/> last cleared this.</summary>
    internal bool WasUsed;

    /// <summary>Whether the list of open files knows this one. Guarded by that list's lock.</summary>
    internal bool IsListed;

    /// <summary>The current path of the file.</summary>
    public string Path => _path;

    /// <summary>Returns the open file, and opens it if necessary. It stays open until the caller disposes the result. Throws <see cref="IOException"/>.</summary>
    /// <param name="create">Make the file when it is missing.</param>
    public OpenFile Hold(bool create = false)
    {
        WasUsed = true;
        if (Volatile.Read(ref _open) is { } open && open.TryHold())
        {
            return open;
        }

        DiskReads.ThrowIfForbidden();
        lock (_lock)
        {
            if (_open is { } other && other.TryHold())
            {
                return other;
            }

            _open = open = new OpenFile(storage.Open(_path, create), this);
            open.TryHold();
        }

        openFiles.Add(this);
        return open;
    }

    /// <summary>Closes the file as soon as no other caller uses it.</summary>
    public void Close()
    {
        OpenFile? open;
        lock (_lock)
        {
            open = _open;
            _open = null;
        }

        open?.Dispose();
    }

    /// <summary>Call this before the file is truncated. Responses that wait to be sent must not get the batches that are later written in the place of theirs.</summary>
    /// <param name="successor">The object through which readers open the file afterwards.</param>
    public void NoteTruncation(long lengthBytes, LazyFile successor) => _truncation = new(lengthBytes, successor);

    /// <summary>Whether no truncation has removed bytes before a position, also not one of a successor.</summary>
    public bool IsIntactBefore(long position)
    {
        for (var truncation = _truncation; truncation is not null; truncation = truncation.Successor._truncation)
        {
            if (truncation.LengthBytes < position)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Renames the file.</summary>
    public void Rename(string to)
    {
        lock (_lock)
        {
            storage.Rename(_path, to);
            _path = to;
        }
    }

    private sealed record Truncation(long LengthBytes, LazyFile Successor);
}
