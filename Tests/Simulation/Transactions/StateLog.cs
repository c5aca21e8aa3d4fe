using Broker.Core.Transactions;
using Protocol.Wire.Codec;

namespace Tests.Simulation.Transactions;

/// <summary>A replicated partition of __transaction_state. Only its leader can commit. A new leader has all committed records, and may have further ones.</summary>
internal sealed class StateLog(TransactionSimulation world, List<TransactionRecord> initial)
{
    private readonly List<(TransactionRecord Record, Transfer? Commits)> _uncommitted = [];
    private List<TransactionRecord> _committed = initial;
    private long _lastCommitMs;

    public int LeaderEpoch { get; private set; }

    /// <param name="commits">The transfer that the request which caused the records asks to commit.</param>
    public void Append(int leaderEpoch, IReadOnlyList<TransactionRecord> records, Transfer? commits, Action onCommitted)
    {
        // A deposed leader appends only to its own replica, and waits in vain.
        if (leaderEpoch != LeaderEpoch)
        {
            return;
        }

        _uncommitted.AddRange(records.Select(record => (record, record.Metadata?.State == TransactionState.PrepareCommit ? commits : null)));
        _lastCommitMs = Math.Max(_lastCommitMs, world.NowMs + world.NextCommitDelayMs());
        world.After((int)(_lastCommitMs - world.NowMs), () =>
        {
            if (leaderEpoch == LeaderEpoch)
            {
                Commit(records.Count);
                onCommitted();
            }
        });
    }

    /// <summary>Starts the next leader epoch. Returns what the new leader reads from its log.</summary>
    public List<TransactionRecord> Elect()
    {
        LeaderEpoch++;
        Commit(world.Random.Next(_uncommitted.Count + 1));
        _uncommitted.Clear();

        // Compaction has reached some point of the log.
        var cleaned = world.Random.Next(_committed.Count + 1);
        _committed = [.. _committed.Take(cleaned).GroupBy(record => record.TransactionalId).Select(id => id.Last()).Where(r => r.Metadata is not null), .. _committed.Skip(cleaned)];
        return _committed.ConvertAll(StoreAndRead);
    }

    private static TransactionRecord StoreAndRead(TransactionRecord record)
    {
        using var key = new FrameWriter();
        using var value = new FrameWriter();
        var codec = TransactionRecordCodec.Instance;
        codec.WriteKey(record, key);
        return codec.TryWriteValue(record, value) ? codec.Read(key.ToArray(), value.ToArray())! : codec.Read(key.ToArray(), null)!;
    }

    private void Commit(int count)
    {
        foreach (var (record, commits) in _uncommitted.Take(count))
        {
            _committed.Add(record);
            commits?.IsCommitted = true;
        }

        _uncommitted.RemoveRange(0, count);
    }
}
