using Protocol.Contracts.Control;

namespace Federation.Control.Audit;

/// <summary>
/// Entries on their way to the files. They wait here while the disk refuses them. If too many wait, the queue drops further ones and writes one gap marker.
/// Not thread-safe.
/// </summary>
internal sealed class AuditQueue(AuditFiles files, int maxEntries)
{
    /// <summary>The method of a gap marker, which reports lost entries. The API returns it as a message.</summary>
    public const string Gap = "(lost)";

    /// <summary>So many of the longest entries are smaller than a file.</summary>
    private const int EntriesPerWrite = 100;

    private readonly List<AuditEntry> _waiting = [];
    private (long Count, DateTimeOffset First) _lost;

    public AuditFiles Files => files;

    /// <summary>The entries that the files lack, the oldest first.</summary>
    public IReadOnlyList<AuditEntry> Waiting => _waiting;

    public void Add(AuditEntry entry)
    {
        if (_waiting.Count < maxEntries)
        {
            _waiting.Add(entry);
            return;
        }

        var isOpen = _waiting[^1].Method == Gap;
        _lost = isOpen ? (_lost.Count + 1, _lost.First) : (1, entry.Time);
        if (isOpen)
        {
            _waiting.RemoveAt(_waiting.Count - 1);
        }

        _waiting.Add(new(entry.Time, entry.Region, "", Tenant: null, Gap, "", $"{_lost.Count} from {_lost.First:u} to {entry.Time:u}", Status: 0));
    }

    /// <summary>Stores the entries that wait. Throws as <see cref="AuditFiles"/> does, and then keeps the rest.</summary>
    public void Store()
    {
        while (Math.Min(_waiting.Count, EntriesPerWrite) is > 0 and var count)
        {
            files.Append(_waiting.Take(count));
            _waiting.RemoveRange(0, count);
        }
    }
}
