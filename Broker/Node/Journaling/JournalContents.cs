namespace Broker.Node.Journaling;

/// <summary>Which logs have entries in which file of the journal. Thread-safe, and never waits for the disk.</summary>
/// <param name="maxUnsynced">How many logs may depend on the journal. Each keeps a file open until it is synced.</param>
internal sealed class JournalContents(int maxUnsynced)
{
    private readonly Lock _lock = new();

    // The logs that a replay would write to, with the newest file that has an entry.
    private readonly Dictionary<LogKey, long> _replayed = [];

    // The logs that need a replay after a power cut, with the oldest file that they need.
    private readonly Dictionary<IJournaledLog, long> _unsynced = [];

    public bool IsEmpty
    {
        get
        {
            lock (_lock)
            {
                return _replayed.Count == 0 && _unsynced.Count == 0;
            }
        }
    }

    /// <summary>Whether the log may get an entry. If so, it counts as unsynced from now on.</summary>
    public bool TryAdmit(IJournaledLog log)
    {
        lock (_lock)
        {
            return _unsynced.ContainsKey(log) || (_unsynced.Count < maxUnsynced && _unsynced.TryAdd(log, long.MaxValue));
        }
    }

    /// <summary>Call this before the entries are written: the disk may have them even if the write fails.</summary>
    public void Add(List<IJournaledLog> admitted, long fileId)
    {
        lock (_lock)
        {
            foreach (var log in admitted)
            {
                _replayed[log.Key] = fileId;
                _unsynced[log] = Math.Min(_unsynced[log], fileId);
            }
        }
    }

    /// <summary>The log needs none of its entries any more. The caller holds the log's flush lock.</summary>
    public void Release(IJournaledLog log)
    {
        lock (_lock)
        {
            _unsynced.Remove(log);
        }
    }

    /// <summary>The logs that need a file with a lower id.</summary>
    public IJournaledLog[] UnsyncedBefore(long fileId)
    {
        lock (_lock)
        {
            return [.. _unsynced.Where(log => log.Value < fileId).Select(static log => log.Key)];
        }
    }

    public bool HasEntries(LogKey log)
    {
        lock (_lock)
        {
            return _replayed.ContainsKey(log);
        }
    }

    /// <summary>The log's entries are durably cancelled.</summary>
    public void Remove(LogKey log)
    {
        lock (_lock)
        {
            _replayed.Remove(log);
        }
    }

    /// <summary>The files with lower ids are durably gone.</summary>
    public void RemoveBefore(long fileId)
    {
        lock (_lock)
        {
            foreach (var (log, _) in _replayed.Where(log => log.Value < fileId).ToArray())
            {
                _replayed.Remove(log);
            }
        }
    }
}
