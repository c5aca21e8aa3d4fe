using Kernel.Machines;

namespace Broker.Core.Transactions;

/// <summary>At most one deadline for each transactional id. Equal deadlines end in the order of the ids. Owned by one <see cref="TransactionMachine"/>.</summary>
internal sealed class IdDeadlines
{
    private static readonly Comparer<(Instant Due, string Id)> Order = Comparer<(Instant Due, string Id)>.Create(
        static (a, b) => a.Due != b.Due ? a.Due.CompareTo(b.Due) : string.CompareOrdinal(a.Id, b.Id));

    private readonly Dictionary<string, Instant> _byId = new(StringComparer.Ordinal);
    private readonly SortedSet<(Instant Due, string Id)> _byTime = new(Order);

    public int Count => _byId.Count;

    /// <summary>The first deadline, or the given time if that is earlier.</summary>
    public Instant NextOr(Instant latest) => Count > 0 && _byTime.Min.Due is var due && due < latest ? due : latest;

    /// <summary>Sets a deadline, unless the id has one.</summary>
    public void TryAdd(string id, Instant due)
    {
        if (_byId.TryAdd(id, due))
        {
            _byTime.Add((due, id));
        }
    }

    public void Remove(string id)
    {
        if (_byId.Remove(id, out var due))
        {
            _byTime.Remove((due, id));
        }
    }

    /// <summary>Removes one deadline that has passed, and returns its id; null if there is none.</summary>
    public string? TakeDue(Instant now)
    {
        if (Count == 0 || _byTime.Min.Due > now)
        {
            return null;
        }

        var id = _byTime.Min.Id;
        Remove(id);
        return id;
    }
}
