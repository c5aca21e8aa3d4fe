using Kernel;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Core.Transactions;

/// <summary>
/// Coordinates the transactions of one partition of __transaction_state during one leader epoch. It applies each decision of its <see cref="TransactionLedger"/> at once,
/// so that the records of many requests share a batch. But no reply and no marker leaves before the records on which it depends are committed. Owned by one shard.
/// </summary>
public sealed class TransactionMachine : IReactor<TransactionInput, TransactionEffect>
{
    private readonly TransactionSettings _settings;
    private readonly int _coordinatorEpoch;

    // Replies and markers, with the append that they wait for. The sequences never decrease.
    private readonly Queue<(long Sequence, TransactionEffect Effect)> _held = new();

    // The last append of each id whose records are not all committed, and those appends in order.
    private readonly Dictionary<string, long> _uncommitted = new(StringComparer.Ordinal);
    private readonly Queue<(long Sequence, string Id)> _appends = new();

    // An ongoing transaction has a timeout. A prepared one has markers, and may have requests that wait for them.
    private readonly IdDeadlines _timeouts = new();
    private readonly Dictionary<string, Prepared> _prepared = new(StringComparer.Ordinal);
    private readonly IdDeadlines _waits = new();

    private long _sequence;
    private long _committed;
    private Instant _expirationCheck;

    /// <summary>Takes over a ledger that has all committed records. The first step, with any input, sends the markers of its prepared transactions again.</summary>
    /// <param name="coordinatorEpoch">The partition's leader epoch. With it, partitions refuse the markers of earlier coordinators.</param>
    public TransactionMachine(TransactionLedger ledger, TransactionSettings settings, int coordinatorEpoch, Now now)
    {
        (Ledger, _settings, _coordinatorEpoch) = (ledger, settings, coordinatorEpoch);
        _expirationCheck = now.Monotonic + settings.ExpirationCheckInterval;
        foreach (var (id, metadata) in ledger.Transactions)
        {
            if (ledger.Bug != (metadata.IsPrepared ? TransactionBug.MarkersForgottenAfterLoading : TransactionBug.TimeoutForgottenAfterLoading))
            {
                Follow(id, metadata, now);
            }
        }
    }

    /// <summary>The ids, including changes that are not committed yet.</summary>
    public TransactionLedger Ledger { get; }

    /// <summary>The number of transactions that producers have not ended yet.</summary>
    public int OngoingCount => _timeouts.Count;

    /// <summary>The number of transactions whose markers are being written.</summary>
    public int PreparedCount => _prepared.Count;

    public Instant? Deadline => _waits.NextOr(_timeouts.NextOr(_expirationCheck));

    public void Step(TransactionInput input, Now now, Outbox<TransactionEffect> outbox)
    {
        switch (input)
        {
            case TransactionInput.Submit submit:
                Handle(submit, now, outbox);
                break;
            case TransactionInput.List list:
                outbox.Add(new TransactionEffect.Answer(list.Request, new TransactionReply.Found([.. Ledger.Transactions])));
                break;
            case TransactionInput.Committed committed:
                OnCommitted(committed.Sequence);
                break;
            case TransactionInput.MarkersWritten written:
                EndPrepared(written.Markers, new TransactionCommand.Complete(written.Markers.TransactionalId), now, outbox);
                break;
            case TransactionInput.MarkersRefused refused:
                EndPrepared(refused.Markers, new TransactionCommand.Abandon(refused.Markers.TransactionalId), now, outbox);
                break;
            case TransactionInput.Tick tick:
                OnTick(tick.ExpiryMs, now, outbox);
                break;
            default:
                throw new InvariantBrokenException($"an input of no known kind: {input}");
        }

        while (_held.TryPeek(out var held) && held.Sequence <= _committed)
        {
            outbox.Add(_held.Dequeue().Effect);
        }
    }

    private void Handle(TransactionInput.Submit submit, Now now, Outbox<TransactionEffect> outbox)
    {
        var id = submit.Command.TransactionalId;
        var decision = Ledger.Decide(submit.Command, now);
        Write(decision.Records, now, outbox);

        // If InitProducerId has aborted the previous producer's transaction, the coordinator answers CONCURRENT_TRANSACTIONS at once, as Kafka does, and the client retries.
        // It holds an EndTxn request until the markers of that request's transaction are written.
        if (decision.Reply.Error == ErrorCode.ConcurrentTransactions && (decision.Records.Count == 0 || submit.Command is TransactionCommand.EndTransaction)
            && TryWait(submit, now.Monotonic))
        {
            return;
        }

        var answer = new TransactionEffect.Answer(submit.Request, decision.Reply);
        if (_uncommitted.ContainsKey(id) && Ledger.Bug != TransactionBug.AnsweredBeforeCommit)
        {
            _held.Enqueue((_sequence, answer));
        }
        else
        {
            outbox.Add(answer);
        }
    }

    private bool TryWait(TransactionInput.Submit submit, Instant now)
    {
        var id = submit.Command.TransactionalId;
        if (!_prepared.TryGetValue(id, out var prepared) || prepared.Waiting.Count >= Limits.MaxWaitingRequestsPerTransaction)
        {
            return false;
        }

        // Verifications of many tenants share a request. So markers that are stuck hold one back only once.
        var until = submit.Command is TransactionCommand.EndTransaction ? now + _settings.EndWait : prepared.Since + _settings.MarkerWait;
        if (until <= now)
        {
            return false;
        }

        prepared.Waiting.Add(submit);
        _waits.TryAdd(id, until);
        return true;
    }

    private void Write(IReadOnlyList<TransactionRecord> records, Now now, Outbox<TransactionEffect> outbox)
    {
        if (records.Count == 0)
        {
            return;
        }

        outbox.Add(new TransactionEffect.Append(++_sequence, records));
        foreach (var record in records)
        {
            Ledger.Apply(record);
            _uncommitted[record.TransactionalId] = _sequence;
            _appends.Enqueue((_sequence, record.TransactionalId));
            Follow(record.TransactionalId, record.Metadata, now);
        }
    }

    /// <summary>Starts what the new state of an id needs: the timeout, or the markers.</summary>
    private void Follow(string id, TransactionMetadata? metadata, Now now)
    {
        if (metadata is { State: TransactionState.Ongoing })
        {
            // The start may be a time of another machine's clock. Whatever that showed, the transaction gets at most its whole timeout from now on.
            var leftMs = metadata.TimeoutMs - Math.Clamp(now.WallMs - metadata.StartedMs, 0, Math.Max(0, metadata.TimeoutMs));
            _timeouts.TryAdd(id, now.Monotonic + TimeSpan.FromMilliseconds(leftMs));
            return;
        }

        _timeouts.Remove(id);
        if (metadata is { IsPrepared: true })
        {
            var marker = new TransactionMarker(metadata.State == TransactionState.PrepareCommit, _coordinatorEpoch);
            var markers = new TransactionMarkers(id, metadata.Producer, marker, metadata.TransactionVersion, metadata.Partitions) { HomeSince = metadata.HomeSince };
            _prepared[id] = new Prepared(markers, now.Monotonic, []);
            _held.Enqueue((Ledger.Bug == TransactionBug.MarkersBeforePrepare ? 0 : _sequence, new TransactionEffect.WriteMarkers(markers)));
        }
    }

    private void OnCommitted(long sequence)
    {
        _committed = Math.Max(_committed, sequence);
        while (_appends.TryPeek(out var append) && append.Sequence <= _committed)
        {
            _appends.Dequeue();
            if (_uncommitted.GetValueOrDefault(append.Id) == append.Sequence)
            {
                _uncommitted.Remove(append.Id);
            }
        }
    }

    private void EndPrepared(TransactionMarkers markers, TransactionCommand next, Now now, Outbox<TransactionEffect> outbox)
    {
        // Two transactions of version 1 can have equal markers.
        var id = markers.TransactionalId;
        if (!_prepared.TryGetValue(id, out var prepared) || !ReferenceEquals(prepared.Markers, markers))
        {
            return;
        }

        _prepared.Remove(id);
        _waits.Remove(id);
        Write(Ledger.Decide(next, now).Records, now, outbox);
        foreach (var submit in prepared.Waiting)
        {
            Handle(submit, now, outbox);
        }
    }

    private void OnTick(long expiryMs, Now now, Outbox<TransactionEffect> outbox)
    {
        while (_waits.TakeDue(now.Monotonic) is { } id)
        {
            var waiting = _prepared[id].Waiting;
            foreach (var submit in waiting)
            {
                outbox.Add(new TransactionEffect.Answer(submit.Request, new TransactionReply.Plain(ErrorCode.ConcurrentTransactions)));
            }

            waiting.Clear();
        }

        while (_timeouts.TakeDue(now.Monotonic) is { } id)
        {
            Write(Ledger.Decide(new TransactionCommand.TimeOut(id), now).Records, now, outbox);
            outbox.Add(new TransactionEffect.TimedOut(id, Ledger.Transactions[id].TimeoutMs));
        }

        if (_expirationCheck <= now.Monotonic)
        {
            _expirationCheck = now.Monotonic + _settings.ExpirationCheckInterval;
            Write(Ledger.FindExpired(expiryMs), now, outbox);
        }
    }

    private sealed record Prepared(TransactionMarkers Markers, Instant Since, List<TransactionInput.Submit> Waiting);
}
