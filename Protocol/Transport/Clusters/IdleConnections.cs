using System.Net;

namespace Protocol.Transport.Clusters;

/// <summary>
/// The open connections to a cluster that no caller uses at the moment. A caller takes one for itself, so a slow request delays no other
/// caller, and short pieces of work need no handshake. Thread-safe.
/// </summary>
internal sealed class IdleConnections
{
    /// <summary>Longer than the intervals at which control asks its clusters, and shorter than the idle timeouts of proxies.</summary>
    internal static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(45);

    private readonly Lock _gate = new();
    private readonly Dictionary<Use, List<Entry>> _idle = [];
    private int _opened;

    /// <summary>How often a caller has connected to the cluster, because no connection was idle or it shares none.</summary>
    public int Opened => Volatile.Read(ref _opened);

    public void CountOpened() => Interlocked.Increment(ref _opened);

    /// <summary>The connection that was used last, so that those from a peak time out; null if none is open.</summary>
    public FrameClient? Take(Use use)
    {
        lock (_gate)
        {
            while (_idle.GetValueOrDefault(use) is [.., var entry])
            {
                Remove(use, entry);
                if (entry.Client.IsOpen)
                {
                    return entry.Client;
                }
            }

            return null;
        }
    }

    /// <summary>Keeps a connection on which no request waits for an answer.</summary>
    public void Return(Use use, FrameClient client, TimeProvider time)
    {
        var entry = new Entry(client);
        lock (_gate)
        {
            _idle.TryAdd(use, []);
            _idle[use].Add(entry);
            entry.Timer = time.CreateTimer(_ => Close(use, entry), null, IdleTimeout, Timeout.InfiniteTimeSpan);
        }
    }

    /// <summary>Call this after a failure. If the broker's machine has vanished, each connection would fail one more call.</summary>
    public void CloseAll(Use use)
    {
        while (Take(use) is { } client)
        {
            _ = client.DisposeAsync().AsTask();
        }
    }

    private void Close(Use use, Entry entry)
    {
        lock (_gate)
        {
            if (Remove(use, entry))
            {
                _ = entry.Client.DisposeAsync().AsTask();
            }
        }
    }

    private bool Remove(Use use, Entry entry)
    {
        if (!_idle.TryGetValue(use, out var entries) || !entries.Remove(entry))
        {
            return false;
        }

        entry.Timer?.Dispose();
        if (entries.Count == 0)
        {
            _idle.Remove(use);
        }

        return true;
    }

    /// <summary>What two callers must have in common to use the same connection.</summary>
    internal readonly record struct Use(DnsEndPoint Broker, string ClientId, BrokerAccess? Access, string? NamePrefix);

    private sealed class Entry(FrameClient client)
    {
        public FrameClient Client => client;

        public ITimer? Timer { get; set; }
    }
}
