using Federation.Core.Clients;
using Hosting;
using Kernel.Machines;

namespace Federation.Gateway.Applications;

/// <summary>The connections on which a gateway serves a tenant's applications, and those that were closed lately. Thread-safe.</summary>
internal sealed class TenantApplications(Clock clock)
{
    /// <summary>The memory for the names that open connections use. Closed ones have as much again.</summary>
    public const long MaxNameBytes = 16 * 1024 * 1024;

    private const int MaxClosed = 2_000;
    private const int MaxPlainNames = 10_000;

    private readonly Lock _gate = new();
    private readonly HashSet<ConnectionUse> _open = [];
    private readonly Queue<(Instant At, long Bytes, ClientApplication Use)> _closed = new();
    private readonly HashSet<(string Principal, string Name)> _plainNames = [];
    private long _openBytes;
    private long _closedBytes;
    private bool _hasNews;

    /// <summary>Whether connections or their names have changed since the last call.</summary>
    public bool TakeNews() => Interlocked.Exchange(ref _hasNews, false);

    public void Open(ConnectionUse use)
    {
        lock (_gate)
        {
            _open.Add(use);
            _hasNews = true;
        }
    }

    /// <summary>Notes by which name a principal has last asked for an active-active topic. Both names have the same id.</summary>
    public void NoteName(string principal, string plain, bool isPlain)
    {
        lock (_gate)
        {
            _hasNews |= isPlain ? _plainNames.Count < MaxPlainNames && _plainNames.Add((principal, plain))
                : _plainNames.Remove((principal, plain));
        }
    }

    /// <summary>Whether that was the plain name, or may have been.</summary>
    public bool UsesPlainName(string principal, string plain)
    {
        lock (_gate)
        {
            return _plainNames.Count >= MaxPlainNames || _plainNames.Contains((principal, plain));
        }
    }

    /// <summary>Reserves the memory for a name that is new on its connection.</summary>
    public bool TryReserve(int bytes)
    {
        if (Volatile.Read(ref _openBytes) + bytes > MaxNameBytes)
        {
            return false;
        }

        Interlocked.Add(ref _openBytes, bytes);
        Volatile.Write(ref _hasNews, true);
        return true;
    }

    /// <param name="bytes">What the connection has reserved.</param>
    public void Close(ConnectionUse use, ClientApplication last, long bytes)
    {
        Interlocked.Add(ref _openBytes, -bytes);
        lock (_gate)
        {
            _open.Remove(use);
            _closed.Enqueue((clock.Monotonic, bytes, last));
            (_closedBytes, _hasNews) = (_closedBytes + bytes, true);
            ForgetOld();
        }
    }

    /// <summary>One entry for each connection.</summary>
    public List<ClientApplication> Read()
    {
        List<ConnectionUse> open;
        List<ClientApplication> closed;
        lock (_gate)
        {
            ForgetOld();
            (open, closed) = ([.. _open], [.. _closed.Select(static one => one.Use)]);
        }

        // Connections call this class while they hold their own locks.
        return [.. closed, .. open.Select(static use => use.Describe())];
    }

    private void ForgetOld()
    {
        while (_closed.TryPeek(out var oldest)
            && (_closed.Count > MaxClosed || _closedBytes > MaxNameBytes || clock.Monotonic - oldest.At > ApplicationLists.Kept))
        {
            _closedBytes -= _closed.Dequeue().Bytes;
        }
    }
}
