using Broker.Core.Fetching;
using Broker.Node.Apis;
using Hosting;
using Kernel;
using Kernel.Machines;
using Table = Broker.Core.Fetching.FetchSessionTable<Broker.Node.Fetching.WatchedPartition>;

namespace Broker.Node.Fetching;

/// <summary>
/// The node's incremental fetch sessions, in tables that each have their own lock. Followers and links have their own tables, so consumers
/// cannot take their sessions. Thread-safe. Callers may hold a session's lock; these methods take none.
/// </summary>
internal sealed class FetchSessions
{
    /// <summary>One session must fit into a shard even if it has all partitions of a large cluster.</summary>
    private const int MinShardPartitions = Limits.MaxFetchSessionPartitions / 5;

    /// <summary>More than 100 brokers need with the most fetchers. Only abandoned sessions can fill such a table.</summary>
    private const int MaxReplicationSessions = 10_000;

    private readonly Clock _clock;
    private readonly int _shards;

    // Those of consumers, then equally many of followers and links.
    private readonly Table[] _tables;
    private uint _opened;

    /// <param name="maxSessions">Sessions of consumers held at once (max.incremental.fetch.session.cache.slots).</param>
    public FetchSessions(Clock clock, int maxSessions)
        : this(clock, maxSessions, shards: 1)
    {
    }

    internal FetchSessions(Clock clock, int maxSessions, int shards)
    {
        (_clock, _shards, _tables) = (clock, shards, new Table[2 * shards]);

        // The ids are unpredictable, so that a client cannot guess another client's session.
        var partitions = Math.Max(MinShardPartitions, Limits.MaxFetchSessionPartitions / shards);
        for (var i = 0; i < shards; i++)
        {
            var sessions = (int)(((long)maxSessions + i) / shards);
            _tables[i] = new(new Prng(Entropy.Next()), sessions, partitions) { Shard = (i, _tables.Length) };
            _tables[shards + i] = new(new Prng(Entropy.Next()), MaxReplicationSessions)
            {
                Shard = (shards + i, _tables.Length),
                AlwaysMakesRoom = true,
            };
        }
    }

    /// <summary>Sessions that are open.</summary>
    public int Count => _tables.Sum(static table =>
    {
        lock (table)
        {
            return table.Count;
        }
    });

    internal WatchedSession? Find(int id)
    {
        var table = TableOf(id);
        lock (table)
        {
            return (WatchedSession?)table.Find(id);
        }
    }

    /// <summary>Whether a session of so many partitions could be opened now.</summary>
    internal bool HasRoom(int partitions, bool isReplication)
    {
        foreach (var table in TablesFor(isReplication))
        {
            lock (table)
            {
                if (table.HasRoom(partitions, _clock.Monotonic))
                {
                    return true;
                }
            }
        }

        return false;
    }

    /// <summary>Opens a session and gives it an id. A pool thread closes evicted ones, because this must not take their locks.</summary>
    internal bool TryOpen(WatchedSession session)
    {
        var tables = TablesFor(session.IsReplication);
        var (first, isOpen, evicted) = (Interlocked.Increment(ref _opened), false, new List<FetchSession<WatchedPartition>>());
        for (var i = 0; i < _shards && !isOpen; i++)
        {
            var table = tables[(int)((first + i) % _shards)];
            lock (table)
            {
                isOpen = table.TryOpen(session, _clock.Monotonic, evicted);
            }
        }

        foreach (var old in evicted)
        {
            ThreadPool.UnsafeQueueUserWorkItem(static session => session.Close(), (WatchedSession)old, preferLocal: false);
        }

        return isOpen;
    }

    /// <summary>Call this when a request uses a session. Returns false if the session has ended, or has too many partitions now.</summary>
    internal bool Use(WatchedSession session)
    {
        var table = TableOf(session.Id);
        lock (table)
        {
            return table.Use(session, _clock.Monotonic);
        }
    }

    /// <summary>Removes the session with this id and returns it; the caller must close it. Null if there is none.</summary>
    internal WatchedSession? Remove(int id) => Find(id) is { } session && Remove(session) ? session : null;

    /// <summary>Forgets a session. Returns false if it is not there any more.</summary>
    internal bool Remove(WatchedSession session)
    {
        var table = TableOf(session.Id);
        lock (table)
        {
            return table.Remove(session);
        }
    }

    private Table TableOf(int id) => _tables[unchecked((uint)id - 1) % _tables.Length];

    private ReadOnlySpan<Table> TablesFor(bool isReplication) => new(_tables, isReplication ? _shards : 0, _shards);
}
