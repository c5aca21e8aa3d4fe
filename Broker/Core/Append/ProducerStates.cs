using Kernel;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Core.Append;

/// <summary>
/// The idempotent producers that recently wrote to a partition (KIP-98). For each, it keeps the epoch and the last five batches, to
/// recognise retries, and its open transaction. Guarded by the partition's lock.
/// </summary>
public sealed class ProducerStates
{
    private const int MaxOthersRefused = 10;

    private readonly Dictionary<long, ProducerEntry> _entries = [];

    // For each producer that has to repeat a batch: the refused one with the lowest sequence, and how many were refused since.
    private readonly Dictionary<long, (short Epoch, int BaseSequence, int Others)> _returning = [];

    private readonly UnstableTransactions _unstable = new();

    // Both in the order in which they were last heard of. Each request with an idempotency key adds an entry, so keys have their own
    // bound: neither kind displaces the other.
    private readonly LinkedList<ProducerEntry> _producers = new();
    private readonly LinkedList<ProducerEntry> _keys = new();

    // For unknown producers whose transactions are being verified: the lowest sequence that they have sent.
    private readonly Dictionary<long, (short Epoch, int BaseSequence)> _firstSequences = [];

    // The newest marker of the producers that were forgotten; -1 if there is none.
    private long _forgottenMarkerOffset = -1;

    // See SkippedSince.
    private int _skippedSince;
    private long _skipped;

    /// <param name="expiration">producer.id.expiration.ms: a producer that was silent for so long is forgotten.</param>
    public ProducerStates(TimeSpan expiration) => Expiration = expiration;

    /// <summary>How long a silent producer is remembered.</summary>
    public TimeSpan Expiration { get; set; }

    /// <summary>Producers and idempotency keys that are remembered. Each kind has <see cref="Limits.MaxProducersPerPartition"/>.</summary>
    public int Count => _entries.Count;

    /// <summary>Whether a new object would give the same answers.</summary>
    public bool IsEmpty => Count == 0 && _unstable.Ended.Count == 0 && Aborted.LastMarkerOffset < 0 && _forgottenMarkerOffset < 0 && _firstSequences.Count == 0;

    /// <summary>The aborted transactions.</summary>
    public AbortedIndex Aborted { get; } = new();

    /// <summary>
    /// The first offset of the earliest transaction that is open, or whose marker is not below the high watermark; long.MaxValue if there is none. The last stable
    /// offset is the lower one of this and the high watermark.
    /// </summary>
    public long FirstUnstableOffset => _unstable.FirstOffset;

    /// <summary>When the producer of the earliest open transaction last wrote, ms since the epoch; null if no transaction is open.</summary>
    public long? OldestTransactionSeenMs => _unstable.Oldest?.LastSeenMs;

    /// <summary>Offset after the last batch applied; what a snapshot taken now covers.</summary>
    public long EndOffset { get; private set; }

    /// <summary>
    /// How many sequence numbers producers have left out after a failover (<see cref="Check"/>). They have sent these records, and will not send them again: the lost home
    /// has acknowledged them, or the producers have given up. This counts only what this object has accepted, so there may be more.
    /// </summary>
    public long SkippedSince(int failoverEpoch) => _skippedSince == failoverEpoch ? _skipped : 0;

    /// <summary>
    /// Whether the batch is next, a duplicate, or refused: OUT_OF_ORDER_SEQUENCE_NUMBER, INVALID_PRODUCER_EPOCH, or INVALID_TXN_STATE for a
    /// plain batch within an open transaction. Remembers only what it refuses because of <paramref name="failoverEpoch"/>; allocates only for an error.
    /// </summary>
    /// <param name="failoverEpoch">
    /// The first leader epoch after the last failover of the topic's home, which may have lost records; 0 if there was none. Each producer has to send its next batch
    /// twice, and may continue once with a gap in its sequence, because the records in between may be lost. See <see cref="CheckReturning"/>.
    /// </param>
    public ProducerVerdict Check(in ProducerBatch batch, int failoverEpoch = 0)
    {
        Ensure.That(batch.HasProducerId, "a batch without a producer has nothing to be checked");

        // Under an idempotency key, another sequence number means other records, and never lost ones.
        failoverEpoch = KeyedProducerIds.Has(batch.ProducerId) ? 0 : failoverEpoch;

        // A producer without remembered batches may begin at any sequence (KIP-360). CheckFirst decides when.
        if (!_entries.TryGetValue(batch.ProducerId, out var entry))
        {
            return batch.Epoch < ProducerEntry.NoEpoch ? Refuse(ErrorCode.InvalidProducerEpoch, $"producer {batch.ProducerId} cannot have the epoch {batch.Epoch}")
                : failoverEpoch > 0 && batch.BaseSequence > 0 && !batch.IsTransactional ? CheckReturning(batch, failoverEpoch)
                : ProducerVerdict.Append;
        }

        if (entry.IndexOf(batch) is var found and >= 0)
        {
            ref readonly var original = ref entry.Batch(found);
            return new ProducerVerdict(ErrorCode.None, IsDuplicate: true, original.BaseOffset, original.LastOffset, original.MaxTimestamp);
        }

        if (batch.Epoch < entry.Epoch)
        {
            return Refuse(ErrorCode.InvalidProducerEpoch, $"producer {batch.ProducerId} has the epoch {entry.Epoch} by now, the batch has {batch.Epoch}");
        }

        // A marker has no sequence.
        if (batch.IsControl)
        {
            return ProducerVerdict.Append;
        }

        // A transaction that lacks records must not be committed.
        var isReturning = failoverEpoch > 0 && entry.LastLeaderEpoch < failoverEpoch && !batch.IsTransactional;
        var isNext = batch.Epoch == entry.Epoch ? Sequences.IsNext(entry.LastSequence, batch.BaseSequence) : batch.BaseSequence == 0;
        if (!isNext)
        {
            var isGap = batch.Epoch > entry.Epoch || IsBefore(entry.LastSequence, batch.BaseSequence);
            return isGap && isReturning ? CheckReturning(batch, failoverEpoch) : Refuse(
                ErrorCode.OutOfOrderSequenceNumber,
                $"producer {batch.ProducerId} in epoch {batch.Epoch} sent sequence {batch.BaseSequence} after {entry.LastSequence} of epoch {entry.Epoch}");
        }

        if (entry.OpenTransactionOffset >= 0 && !batch.IsTransactional)
        {
            return Refuse(ErrorCode.InvalidTxnState, $"producer {batch.ProducerId} has an open transaction, the batch belongs to none");
        }

        // Without a gap, no earlier batch can be missing. So one refusal is enough, whichever batch it was.
        return isReturning && !_returning.ContainsKey(batch.ProducerId) ? CheckReturning(batch, failoverEpoch) : ProducerVerdict.Append;
    }

    /// <summary>
    /// Call this last for a producer's batch. If the producer is unknown and the sequence is above 0, its earlier batches were deleted, or
    /// another broker has refused them, or this one before it was the leader (KAFKA-19880). They could never follow this batch. So it is
    /// refused until the producer repeats it, which a producer does only when it has no earlier batch left.
    /// </summary>
    /// <param name="isLogUnwritten">The log has never had records. Then the error is that of Apache Kafka, and not a retriable one.</param>
    public ProducerVerdict CheckFirst(in ProducerBatch batch, bool isLogUnwritten)
    {
        // A keyed producer has only one batch, and a gateway sends only the first batch of an alias until it is stored.
        var isOfGateway = KeyedProducerIds.Has(batch.ProducerId) || AliasProducerIds.Has(batch.ProducerId);
        if (batch.BaseSequence <= 0 || isOfGateway || _entries.ContainsKey(batch.ProducerId) || IsRepeated(batch))
        {
            return ProducerVerdict.Append;
        }

        var error = isLogUnwritten && !batch.IsTransactional ? ErrorCode.OutOfOrderSequenceNumber : ErrorCode.NotLeaderOrFollower;
        var why = $"producer {batch.ProducerId} is unknown, and has to send its batches up to sequence {batch.BaseSequence} again";
        return Refuse(error, why) with { IsLogUnwritten = error == ErrorCode.OutOfOrderSequenceNumber };
    }

    /// <summary>Refuses a new idempotency key that would displace one which its client may still repeat.</summary>
    /// <param name="nowMs">The clock may have been set back since the oldest key was stored.</param>
    public ProducerVerdict CheckRoomForKey(long nowMs) =>
        _keys.Count >= Limits.MaxProducersPerPartition && Math.Abs(nowMs - _keys.First!.Value.LastSeenMs) < Limits.MinIdempotencyKeyMs
            ? Refuse(
                ErrorCode.ThrottlingQuotaExceeded,
                $"the partition has got {_keys.Count} idempotency keys within {Limits.MinIdempotencyKeyMs / 1000} s, and has no room for "
                + "more. Send more records in each request, or add partitions")
            : ProducerVerdict.Append;

    /// <summary>Whether a marker is appended or refused: INVALID_PRODUCER_EPOCH or TRANSACTION_COORDINATOR_FENCED. A repeated marker is appended again.</summary>
    public ProducerVerdict CheckMarker(in MarkerWrite marker) => TransactionRules.CheckMarker(marker, _entries.GetValueOrDefault(marker.ProducerId));

    /// <summary>
    /// Call this before the coordinator is asked about a transactional batch. Returns false if there is no need to ask, because the transaction is open here, or
    /// because the producer is fenced.
    /// </summary>
    /// <param name="baseSequence">The batch's first sequence; -1 if it has none.</param>
    public bool BeginVerification(long producerId, short epoch, int baseSequence)
    {
        if (_entries.TryGetValue(producerId, out var entry))
        {
            return epoch > entry.Epoch || (epoch == entry.Epoch && entry.OpenTransactionOffset < 0);
        }

        // An unknown producer may begin at any sequence. If this verification fails, its next batch must not overtake the one that it will send again.
        if (baseSequence >= 0 && (!_firstSequences.TryGetValue(producerId, out var first) || epoch > first.Epoch || (epoch == first.Epoch && baseSequence < first.BaseSequence)))
        {
            if (_firstSequences.Count >= Limits.MaxOpenTransactionsPerPartition)
            {
                _firstSequences.Clear();
            }

            _firstSequences[producerId] = (epoch, baseSequence);
        }

        return true;
    }

    /// <summary>Whether the log has records of the producer's transaction, and no marker after them.</summary>
    public bool HasOpenTransaction(long producerId) => _entries.GetValueOrDefault(producerId) is { OpenTransactionOffset: >= 0 };

    /// <summary>Whether the log may have a marker of the producer at or after an offset.</summary>
    public bool HasMarkerSince(long producerId, long offset) =>
        _forgottenMarkerOffset >= offset || (_entries.TryGetValue(producerId, out var entry) && entry.MarkerOffset >= offset);

    /// <summary>Whether a transactional batch may be appended after its verification. This does not replace <see cref="Check"/>, which finds duplicates.</summary>
    public ProducerVerdict CheckVerified(in ProducerBatch batch, in VerificationGuard guard)
    {
        var entry = _entries.GetValueOrDefault(batch.ProducerId);
        if (batch.Epoch < (entry?.Epoch ?? 0))
        {
            return Refuse(ErrorCode.InvalidProducerEpoch, $"the epoch {batch.Epoch} of producer {batch.ProducerId} is fenced");
        }

        if (HasMarkerSince(batch.ProducerId, guard.EndOffset))
        {
            return Refuse(ErrorCode.InvalidTxnState, $"the transaction of producer {batch.ProducerId} has ended");
        }

        if (entry is null && batch.BaseSequence > 0
            && (guard.Adds || (_firstSequences.TryGetValue(batch.ProducerId, out var first) && first.Epoch == batch.Epoch && first.BaseSequence < batch.BaseSequence)))
        {
            return Refuse(ErrorCode.OutOfOrderSequenceNumber, $"producer {batch.ProducerId} sent sequence {batch.BaseSequence} before its first batch was stored");
        }

        return entry is { OpenTransactionOffset: >= 0 } || _unstable.OpenCount < Limits.MaxOpenTransactionsPerPartition
            ? ProducerVerdict.Append
            : Refuse(ErrorCode.NotEnoughReplicas, $"the partition has {_unstable.OpenCount} open transactions, and accepts no further one until some have ended");
    }

    /// <summary>Raises <see cref="FirstUnstableOffset"/> past the transactions whose markers are below the high watermark.</summary>
    public void OnHighWatermark(long highWatermark) => _unstable.Commit(highWatermark);

    /// <summary>
    /// Notes a batch that was appended, or read during recovery. Never refuses one. Ignores batches below <see cref="EndOffset"/>, which it
    /// knows already. A batch without a producer id only raises <see cref="EndOffset"/>.
    /// </summary>
    /// <param name="baseOffset">The batch's offset in the log. Call this in the order of the log.</param>
    /// <param name="nowMs">
    /// The time of the append, or of the recovery, ms since the epoch. The producer expires if it writes nothing for
    /// <see cref="Expiration"/> from then on.
    /// </param>
    public void Apply(in ProducerBatch batch, long baseOffset, long nowMs)
    {
        var lastOffset = baseOffset + batch.LastOffsetDelta;
        if (lastOffset < EndOffset)
        {
            return;
        }

        EndOffset = lastOffset + 1;
        if (!batch.HasProducerId)
        {
            return;
        }

        if (_entries.TryGetValue(batch.ProducerId, out var entry) && IsLate(batch, entry))
        {
            OpenTransaction(batch, entry, baseOffset);
            return;
        }

        // Without an entry, the producer may have left out nothing: its earlier batches may have been deleted.
        if (_returning.Remove(batch.ProducerId, out var first) && entry is not null && (first.Epoch, first.BaseSequence) == (batch.Epoch, batch.BaseSequence))
        {
            _skipped += batch.Epoch > entry.Epoch ? batch.BaseSequence : Sequences.Subtract(batch.BaseSequence, entry.LastSequence) - 1;
        }

        entry = Enter(entry, batch.ProducerId, nowMs);
        entry.EnterEpoch(batch.Epoch);
        entry.LastTimestamp = batch.MaxTimestamp;
        if (batch.IsControl)
        {
            EndTransaction(batch, entry, lastOffset);
            return;
        }

        if (batch.BaseSequence >= 0)
        {
            entry.Add(new RememberedBatch(batch.LastSequence, lastOffset, batch.LastOffsetDelta, batch.MaxTimestamp, batch.LeaderEpoch));
        }

        OpenTransaction(batch, entry, baseOffset);
    }

    /// <summary>Forgets the producers that were silent for <see cref="Expiration"/> and have no open transaction; returns how many.</summary>
    public int Expire(long nowMs)
    {
        var silentMs = Expiration.Ticks / TimeSpan.TicksPerMillisecond;
        return ExpireIn(_keys) + ExpireIn(_producers);

        int ExpireIn(LinkedList<ProducerEntry> order)
        {
            var count = 0;
            for (var node = order.First; node is not null && nowMs - node.Value.LastSeenMs >= silentMs;)
            {
                (var entry, node) = (node.Value, node.Next);
                if (entry.OpenTransactionOffset < 0)
                {
                    Forget(entry);
                    count++;
                }
            }

            return count;
        }
    }

    /// <summary>Forgets the batches that reach an offset, because the log is truncated there.</summary>
    /// <returns>False if the state of some producers at that offset is unknown. Then the caller should load an older snapshot and apply the batches since.</returns>
    public bool TruncateTo(long endOffset)
    {
        if (endOffset >= EndOffset)
        {
            return true;
        }

        // The producers may send the removed batches again.
        _skipped = 0;
        EndOffset = endOffset;
        _unstable.TruncateTo(endOffset);
        var isComplete = Aborted.TruncateTo(endOffset);
        foreach (var entry in _keys.Concat(_producers).ToList())
        {
            if (!entry.TruncateTo(endOffset, _unstable))
            {
                Forget(entry);
                isComplete = false;
            }
        }

        return isComplete;
    }

    /// <summary>Forgets everything, the end offset too.</summary>
    public void Clear()
    {
        _entries.Clear();
        _producers.Clear();
        _keys.Clear();
        _returning.Clear();
        _firstSequences.Clear();
        _unstable.Clear();
        Aborted.Clear();
        _forgottenMarkerOffset = -1;
        _skipped = 0;
        EndOffset = 0;
    }

    /// <summary>The snapshot file's bytes, in Kafka's layout: batches below <see cref="EndOffset"/> are covered.</summary>
    public byte[] ToSnapshot() => ProducerSnapshot.Write(_entries.Values, TransactionSnapshot.Write(_unstable, Aborted));

    /// <summary>Replaces everything by a snapshot's content. False, with nothing remembered, when the bytes are no whole snapshot.</summary>
    /// <param name="endOffset">The offset that the snapshot covers up to (its file name).</param>
    /// <param name="nowMs">The current time, ms since the epoch. Used for producers for which the snapshot has no time, or a later one.</param>
    public bool TryLoad(ReadOnlySpan<byte> snapshot, long endOffset, long nowMs)
    {
        Clear();
        if (!ProducerSnapshot.TryRead(snapshot, endOffset, nowMs, out var loaded, out var transactions) || !TransactionSnapshot.TryRead(transactions, _unstable, Aborted))
        {
            Clear();
            return false;
        }

        foreach (var entry in loaded.OrderBy(entry => entry.LastSeenMs).ThenBy(entry => entry.ProducerId))
        {
            if (_entries.TryAdd(entry.ProducerId, entry))
            {
                Link(entry);
            }
        }

        foreach (var entry in _entries.Values.Where(entry => entry.OpenTransactionOffset >= 0).OrderBy(entry => entry.OpenTransactionOffset))
        {
            _unstable.Open(entry, entry.OpenTransactionOffset);
        }

        EndOffset = endOffset;
        return true;
    }

    /// <summary>The sequence number of a producer's last record; -1 if the producer is not known.</summary>
    public int LastSequenceOf(long producerId) => _entries.GetValueOrDefault(producerId)?.LastSequence ?? -1;

    /// <summary>What is known of each idempotency key and then of each producer, the one that was silent longest first (KIP-664).</summary>
    public List<ActiveProducer> Describe()
    {
        var all = new List<ActiveProducer>(_entries.Count);
        foreach (var entry in _keys.Concat(_producers))
        {
            all.Add(new(entry.ProducerId, entry.Epoch, entry.LastSequence, entry.LastTimestamp, entry.CoordinatorEpoch, entry.OpenTransactionOffset)
            {
                LastOffset = entry.BatchCount == 0 ? -1 : entry.Batch(entry.BatchCount - 1).LastOffset,
                MarkerOffset = entry.MarkerOffset,
            });
        }

        return all;
    }

    private static ProducerVerdict Refuse(ErrorCode error, string message) => new(error, Message: message);

    /// <summary>
    /// Whether the log already has later batches of the producer. This happens when records of a former home are appended after the producer has continued at the
    /// new home. They do not change the sequence that the producer sends next.
    /// </summary>
    private static bool IsLate(in ProducerBatch batch, ProducerEntry entry) =>
        !batch.IsControl && (batch.Epoch < entry.Epoch || (batch.Epoch == entry.Epoch && entry.BatchCount > 0 && !IsBefore(entry.LastSequence, batch.BaseSequence)));

    /// <summary>Whether a sequence comes before another one. Sequences start again at 0 after int.MaxValue, so the smaller distance decides.</summary>
    private static bool IsBefore(int sequence, int other) => Sequences.Subtract(other, sequence) is > 0 and < 1 << 30;

    /// <summary>
    /// Decides about a producer's first batches after a failover. Refuses them with an error that has the new leader epoch, and after which producers wait for the
    /// requests in flight, and then begin with the first batch that is not acknowledged. There are two reasons:
    /// <para>
    /// The old home may be cut off, and still accept writes. A producer that knows the new leader epoch does not return to it. Otherwise the producer would fail there,
    /// because the old home lacks the batches that this home has accepted.
    /// </para>
    /// <para>
    /// There may be a gap in the sequence numbers. Either the missing batches are lost, or the producer will send them again, because the old home has not acknowledged
    /// them: then a later batch must not be appended first. Of the refused batches, the one with the lowest sequence number is appended when the producer sends it
    /// again. The producer may never do that, because the old home has acknowledged this batch meanwhile, or because the refused request was a delayed one. So after
    /// <see cref="MaxOthersRefused"/> other refused batches, the next refused batch takes its place.
    /// </para>
    /// </summary>
    private ProducerVerdict CheckReturning(in ProducerBatch batch, int failoverEpoch)
    {
        if (_skippedSince != failoverEpoch)
        {
            (_skippedSince, _skipped) = (failoverEpoch, 0);
        }

        return IsRepeated(batch) ? ProducerVerdict.Append : Refuse(
            ErrorCode.NotLeaderOrFollower,
            $"the topic's home has changed in a failover: producer {batch.ProducerId} has to send the batch with sequence {batch.BaseSequence} again");
    }

    /// <summary>Whether a batch is the lowest refused one of its producer. Otherwise the caller has to refuse it.</summary>
    private bool IsRepeated(in ProducerBatch batch)
    {
        var isKnown = _returning.TryGetValue(batch.ProducerId, out var first) && first.Epoch == batch.Epoch;
        if (isKnown && first.BaseSequence == batch.BaseSequence)
        {
            return true;
        }

        if (isKnown && first.Others < MaxOthersRefused && !IsBefore(batch.BaseSequence, first.BaseSequence))
        {
            _returning[batch.ProducerId] = first with { Others = first.Others + 1 };
        }
        else
        {
            if (_returning.Count >= Limits.MaxProducersPerPartition)
            {
                // The producers of the removed batches get the error a second time, and then continue.
                _returning.Clear();
            }

            _returning[batch.ProducerId] = (batch.Epoch, batch.BaseSequence, 0);
        }

        return false;
    }

    private void OpenTransaction(in ProducerBatch batch, ProducerEntry entry, long baseOffset)
    {
        if (batch.IsTransactional && entry.OpenTransactionOffset < 0)
        {
            _unstable.Open(entry, baseOffset);
        }
    }

    private void EndTransaction(in ProducerBatch batch, ProducerEntry entry, long markerOffset)
    {
        entry.MarkerOffset = markerOffset;
        entry.CoordinatorEpoch = batch.Marker?.CoordinatorEpoch ?? entry.CoordinatorEpoch;
        if (entry.OpenTransactionOffset is >= 0 and var firstOffset)
        {
            _unstable.Close(entry);
            _unstable.AddEnded(firstOffset, markerOffset);
            if (batch.Marker is { IsCommit: false })
            {
                Aborted.Add(new AbortedTransaction(entry.ProducerId, firstOffset, markerOffset));
            }
        }
    }

    private ProducerEntry Enter(ProducerEntry? entry, long producerId, long nowMs)
    {
        if (entry is null)
        {
            entry = new ProducerEntry(producerId);
            _entries.Add(producerId, entry);
            _firstSequences.Remove(producerId);
            Link(entry);
        }
        else if (entry.OrderNode is { Next: not null, List: { } order } node)
        {
            order.Remove(node);
            order.AddLast(node);
        }

        entry.LastSeenMs = nowMs;
        return entry;
    }

    /// <summary>Adds an entry as the latest of its kind, and forgets the earliest ones above the bound.</summary>
    private void Link(ProducerEntry entry)
    {
        var order = KeyedProducerIds.Has(entry.ProducerId) ? _keys : _producers;
        entry.OrderNode = order.AddLast(entry);
        for (var node = order.First!; order.Count > Limits.MaxProducersPerPartition && node != order.Last;)
        {
            var later = node.Next!;
            if (node.Value.OpenTransactionOffset < 0)
            {
                Forget(node.Value);
            }

            node = later;
        }
    }

    private void Forget(ProducerEntry entry)
    {
        _entries.Remove(entry.ProducerId);
        _unstable.Close(entry);
        _forgottenMarkerOffset = Math.Max(_forgottenMarkerOffset, entry.MarkerOffset);
        entry.OrderNode!.List!.Remove(entry.OrderNode);
    }
}
