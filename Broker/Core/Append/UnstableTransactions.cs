using Kernel;

namespace Broker.Core.Append;

/// <summary>
/// The transactions that hold back a partition's last stable offset: the open ones, and the ended ones whose markers are not below the high watermark. Such a marker
/// can still be lost in a change of leader. Owned by <see cref="ProducerStates"/>.
/// </summary>
internal sealed class UnstableTransactions
{
    // By first offset, because transactions are opened in the order of the log.
    private readonly LinkedList<ProducerEntry> _open = [];

    // Both offsets rise. A transaction is left out if another one began before it and ended after it, because that one holds back more, and for longer.
    private readonly LinkedList<(long FirstOffset, long MarkerOffset)> _ended = [];

    public int OpenCount => _open.Count;

    /// <summary>The producer whose transaction has been open for longest.</summary>
    public ProducerEntry? Oldest => _open.First?.Value;

    public IReadOnlyCollection<(long FirstOffset, long MarkerOffset)> Ended => _ended;

    /// <summary>The lowest first offset of them all; long.MaxValue if there is none.</summary>
    public long FirstOffset => Math.Min(Oldest?.OpenTransactionOffset ?? long.MaxValue, _ended.First?.Value.FirstOffset ?? long.MaxValue);

    /// <summary>Opens a transaction that begins after all other open ones.</summary>
    public void Open(ProducerEntry entry, long firstOffset)
    {
        entry.OpenTransactionOffset = firstOffset;
        entry.OpenNode = _open.AddLast(entry);
    }

    /// <summary>Forgets the producer's open transaction, if it has one.</summary>
    public void Close(ProducerEntry entry)
    {
        if (entry.OpenNode is { } node)
        {
            _open.Remove(node);
            (entry.OpenNode, entry.OpenTransactionOffset) = (null, -1);
        }
    }

    /// <summary>Notes a marker that follows all earlier ones.</summary>
    public void AddEnded(long firstOffset, long markerOffset)
    {
        // At the limit, the newest two count as one. That only holds the last stable offset back for longer.
        while (_ended.Last is { } last && (last.Value.FirstOffset >= firstOffset || _ended.Count >= Limits.MaxOpenTransactionsPerPartition))
        {
            firstOffset = Math.Min(firstOffset, last.Value.FirstOffset);
            _ended.RemoveLast();
        }

        _ended.AddLast((firstOffset, markerOffset));
    }

    /// <summary>Forgets the transactions whose markers are below the high watermark.</summary>
    public void Commit(long highWatermark)
    {
        while (_ended.First is { } first && first.Value.MarkerOffset < highWatermark)
        {
            _ended.RemoveFirst();
        }
    }

    /// <summary>Forgets the markers from an offset on.</summary>
    public void TruncateTo(long endOffset)
    {
        while (_ended.Last is { } last && last.Value.MarkerOffset >= endOffset)
        {
            _ended.RemoveLast();
        }
    }

    public void Clear()
    {
        _open.Clear();
        _ended.Clear();
    }
}
