using Broker.Core.Append;
using Broker.Core.Groups;
using Broker.Core.Transactions;
using Kernel.Ids;
using Protocol.Wire;

namespace Tests.Simulation.Transactions;

/// <summary>
/// A replicated partition with the production <see cref="ProducerStates"/>, and a read_committed reader that checks what it gets. One partition has the offsets, which
/// also go into the production <see cref="GroupLedger"/>.
/// </summary>
/// <param name="verifies">False plants a bug: the leader appends the batches of version 1 without asking the coordinator.</param>
internal sealed class SimulatedPartition(TransactionSimulation world, int index, bool hasOffsets, bool verifies)
{
    private const string InputTopic = "input";

    private readonly List<Entry> _log = [];
    private readonly List<(int Offset, Action<ErrorCode> Answer)> _waiting = [];
    private readonly Dictionary<long, Transfer> _open = [];
    private ProducerStates _producers = new(TimeSpan.FromDays(1));
    private GroupLedger _groups = new(new());
    private int _leaderEpoch;
    private int _highWatermark;
    private int _read;

    public int Address => 10 + index;

    public TopicPartition Name => new("t", index);

    /// <summary>The sum of the amounts that the reader has got.</summary>
    public long Balance { get; private set; }

    public bool IsStable => _read == _log.Count;

    /// <summary>The offset that a group has committed; null while a transaction may change it.</summary>
    public int? OffsetOf(string group) => _groups.Pending.Contains(group) ? null : (int)(_groups.FindOffset(group, InputTopic, 0)?.Offset ?? 0);

    /// <summary>OffsetFetch with require_stable. It shows only what is committed.</summary>
    public void FetchOffset(string group, Action<int?> answer)
    {
        var offset = OffsetOf(group);
        WhenCommitted(_log.Count - 1, error => answer(error == ErrorCode.None ? offset : null));
    }

    /// <summary>Produce, or TxnOffsetCommit.</summary>
    public void Produce(Transfer transfer, int amount, ProducerSession producer, int sequence, bool adds, Action<ErrorCode> answer)
    {
        var batch = new ProducerBatch(producer.Id, producer.Epoch, hasOffsets ? -1 : sequence, 0, 0, IsTransactional: true, IsControl: false);
        var guard = new VerificationGuard(_leaderEpoch, _log.Count, adds);
        if ((!verifies && !adds) || !_producers.BeginVerification(producer.Id, producer.Epoch, batch.BaseSequence))
        {
            Store(new(batch, transfer, amount), guard, answer);
            return;
        }

        TransactionCommand command = adds
            ? new TransactionCommand.Add(transfer.Application, producer, [Name], IsImplicit: true)
            : new TransactionCommand.Verify(transfer.Application, producer, [Name]);
        world.AskCoordinator(Address, command, mayRepeat: true, null, reply =>
        {
            if (reply?.Error != ErrorCode.None || guard.LeaderEpoch != _leaderEpoch)
            {
                answer(reply is null or { Error: ErrorCode.None } ? ErrorCode.NotEnoughReplicas : TransactionRules.ProduceErrorOf(reply.Error, 12).Error);
            }
            else if (_producers.HasMarkerSince(producer.Id, guard.EndOffset))
            {
                Produce(transfer, amount, producer, sequence, adds, answer);
            }
            else
            {
                Store(new(batch, transfer, amount), guard, answer);
            }
        });
    }

    public void WriteMarker(MarkerWrite marker, Action<ErrorCode> answer)
    {
        if (_producers.CheckMarker(marker).Error is var error and not ErrorCode.None)
        {
            answer(error);
            return;
        }

        var ended = _open.GetValueOrDefault(marker.ProducerId);
        Invariant.Require("T4", ended is null || ended.IsCommitted == marker.IsCommit, $"{marker} in {Name} is not what was decided for {ended}");
        Append(new(new(marker.ProducerId, marker.ProducerEpoch, -1, 0, 0, IsTransactional: true, IsControl: true) { Marker = marker.Marker }, null, 0), answer);
    }

    /// <summary>Another replica takes over. It may lack records that are not committed, and knows only what its log or a snapshot has.</summary>
    public void ChangeLeader()
    {
        _leaderEpoch++;
        _waiting.ForEach(waiter => waiter.Answer(ErrorCode.NotLeaderOrFollower));
        _waiting.Clear();
        var kept = _highWatermark + world.Random.Next(_log.Count - _highWatermark + 1);
        _log.RemoveRange(kept, _log.Count - kept);
        (_producers, _groups) = (new(_producers.Expiration), new(new()));
        _open.Clear();
        var snapshotAt = world.Random.Next(kept + 1);
        for (var offset = 0; offset < kept; offset++)
        {
            if (offset == snapshotAt)
            {
                Invariant.Require("T2", _producers.TryLoad(_producers.ToSnapshot(), offset, 0), "a snapshot cannot be read");
            }

            Apply(offset);
        }

        _producers.OnHighWatermark(_highWatermark);
        CommitLater();
    }

    private void Store(Entry entry, VerificationGuard guard, Action<ErrorCode> answer)
    {
        var batch = entry.Batch;
        var verdict = hasOffsets ? ProducerVerdict.Append : _producers.Check(batch);
        verdict = verdict.IsAppend ? _producers.CheckVerified(batch, guard) : verdict;
        if (verdict.IsDuplicate)
        {
            WhenCommitted((int)verdict.LastOffset, answer);
        }
        else if (!verdict.IsAppend)
        {
            answer(verdict.Error);
        }
        else
        {
            Invariant.Require("T3", batch.Epoch >= world.GrantedEpochs.GetValueOrDefault(batch.ProducerId), $"{Name} appends {entry.Transfer} of a fenced epoch");
            var open = _open.GetValueOrDefault(batch.ProducerId, entry.Transfer!);
            Invariant.Require("T4", open == entry.Transfer, $"{entry.Transfer} follows {open} in {Name} without a marker");
            Append(entry, answer);
        }
    }

    private void Append(Entry entry, Action<ErrorCode> answer)
    {
        _log.Add(entry);
        Apply(_log.Count - 1);
        WhenCommitted(_log.Count - 1, answer);
        CommitLater();
    }

    private void Apply(int offset)
    {
        var (batch, transfer, _) = _log[offset];
        _producers.Apply(batch, offset, 0);
        if (transfer is null)
        {
            _open.Remove(batch.ProducerId);
        }
        else
        {
            _open[batch.ProducerId] = transfer;
        }

        if (hasOffsets)
        {
            _groups.Apply(transfer is null
                ? new GroupRecord.TransactionEnded(batch.ProducerId, batch.Marker!.Value.IsCommit)
                : new GroupRecord.OffsetStored(transfer.Application, InputTopic, 0, new(transfer.Input + 1, -1, "", 0, -1, Guid.Empty)) { Producer = new(batch.ProducerId, batch.Epoch) });
        }
    }

    private void WhenCommitted(int offset, Action<ErrorCode> answer)
    {
        if (offset < _highWatermark)
        {
            answer(ErrorCode.None);
        }
        else
        {
            _waiting.Add((offset, answer));
        }
    }

    private void CommitLater()
    {
        var (epoch, end) = (_leaderEpoch, _log.Count);
        world.After(world.NextCommitDelayMs(), () =>
        {
            if (epoch != _leaderEpoch || end <= _highWatermark)
            {
                return;
            }

            _highWatermark = end;
            _producers.OnHighWatermark(end);
            Read();
            _waiting.FindAll(waiter => waiter.Offset < end).ForEach(waiter => waiter.Answer(ErrorCode.None));
            _waiting.RemoveAll(waiter => waiter.Offset < end);
        });
    }

    private void Read()
    {
        var stable = Math.Min(_highWatermark, _producers.FirstUnstableOffset);
        Invariant.Require("T2", stable >= _read, $"the last stable offset of {Name} falls from {_read} to {stable}");
        var aborted = _producers.Aborted.Find(_read, stable).Recent;
        for (; _read < stable; _read++)
        {
            var (batch, transfer, amount) = _log[_read];
            if (transfer is null || aborted.Exists(a => a.ProducerId == batch.ProducerId && a.FirstOffset <= _read && _read < a.MarkerOffset))
            {
                continue;
            }

            Invariant.Require("T2", transfer.IsCommitted, $"{transfer} is read in {Name}, but is not committed");
            Balance += amount;

            // Offsets have no sequence, so a repeated request stores them again.
            transfer.PartsRead += hasOffsets && _log.FindIndex(other => ReferenceEquals(other.Transfer, transfer)) < _read ? 0 : 1;
        }
    }

    /// <param name="Transfer">Null for a marker.</param>
    private sealed record Entry(ProducerBatch Batch, Transfer? Transfer, int Amount);
}
