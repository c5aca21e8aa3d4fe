namespace Broker.Core.Transactions;

/// <summary>One tenant's transactional ids in a <see cref="TransactionLedger"/>, which owns this index.</summary>
internal sealed class TenantIds
{
    private static readonly Comparer<(long UpdatedMs, string Id)> Order = Comparer<(long UpdatedMs, string Id)>.Create(
        static (a, b) => a.UpdatedMs != b.UpdatedMs ? a.UpdatedMs.CompareTo(b.UpdatedMs) : string.CompareOrdinal(a.Id, b.Id));

    private readonly SortedSet<(long UpdatedMs, string Id)> _finished = new(Order);

    public int Count { get; private set; }

    /// <summary>The id without an open transaction that was not used for the longest time; null if all have one.</summary>
    public string? OldestFinished => _finished.Count == 0 ? null : _finished.Min.Id;

    /// <summary>Records the change of an id. A state is null if the id does not exist.</summary>
    public void Change(string id, TransactionMetadata? before, TransactionMetadata? after)
    {
        Count += (after is null ? 0 : 1) - (before is null ? 0 : 1);
        if (before is { IsOpen: false })
        {
            _finished.Remove((before.UpdatedMs, id));
        }

        if (after is { IsOpen: false })
        {
            _finished.Add((after.UpdatedMs, id));
        }
    }
}
