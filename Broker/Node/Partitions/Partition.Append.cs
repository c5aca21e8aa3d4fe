using Broker.Core.Append;
using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Node.Storage;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Node.Partitions;

/// <summary>Appends batches to the log.</summary>
public sealed partial class Partition
{
    private static readonly AppendOutcome Deleted = AppendOutcome.Refused(ErrorCode.UnknownTopicOrPartition);

    /// <summary>The disk refused the last append. Guarded by the lock.</summary>
    private bool _isRefused;

    /// <summary>
    /// Whether writes may be accepted and acknowledged now. False if another region may have taken the topic over, because this broker's lease has ended. Also false
    /// while the topic's writes are held (<see cref="PartitionTableOptions.HoldsWrites"/>, <see cref="PartitionTableOptions.IsUncompared"/>).
    /// </summary>
    public bool IsWritable => (!Topic.Settings.NeedsLease || _services.Lease.Covers(Topic.Id)) && _services.Options.HoldsWrites?.Invoke(Topic.Id) != true
        && (Topic.Settings.Rpo?.Max != TimeSpan.Zero || _services.Options.IsUncompared?.Invoke(Topic.Id) != true);

    /// <summary>
    /// Validates and appends what a producer sent for this partition: <see cref="BatchCheck"/>, then the topic's rewrite,
    /// then the idempotence check, then the log. The bytes are patched in place (base offset, leader epoch, timestamps) and written before
    /// the call returns; nothing keeps them. A mirrored topic refuses with POLICY_VIOLATION and a message that names the home region.
    /// </summary>
    /// <param name="records">The records field as sent; writable memory.</param>
    /// <param name="waiter">
    /// Called once the batch is committed, unless the outcome is an error. For a duplicate: once the original is committed. Null: the caller does not wait.
    /// </param>
    /// <param name="acksAll">
    /// If true, a batch counts as committed when the ISR has it, and the ISR must have min.insync.replicas members. If false, the waiter is called once this
    /// broker has the batch on disk.
    /// </param>
    public AppendOutcome Append(Memory<byte> records, short produceVersion, ICommitWaiter? waiter = null, int tag = 0, bool acksAll = true) =>
        Append(records, produceVersion, waiter, tag, acksAll, Limits.MaxDecompressedBatchBytes);

    /// <summary>The same, but a batch that decompresses to more than the given bytes is refused with MESSAGE_TOO_LARGE.</summary>
    internal AppendOutcome Append(Memory<byte> records, short produceVersion, ICommitWaiter? waiter, int tag, bool acksAll, int maxDecompressedBytes)
    {
        if (Topic.Mirror is { } mirror)
        {
            return HomeIsElsewhere(mirror);
        }

        if (!IsWritable)
        {
            return AppendOutcome.Refused(ErrorCode.NotLeaderOrFollower);
        }

        var settings = Topic.Settings;
        var nowMs = _services.WallMs;
        var rules = settings.RulesFor(nowMs, produceVersion) with { MaxDecompressedBytes = maxDecompressedBytes };
        var verdict = BatchCheck.Validate(records.Span, rules);
        if (!verdict.IsAccepted)
        {
            return _isDeleted ? Deleted : new AppendOutcome(verdict.Error, ErrorMessage: verdict.Message, RecordErrors: Faults(verdict.RecordErrors));
        }

        var batch = records.Span[..verdict.LengthBytes];
        if (verdict.Rewrite == BatchRewrite.Header)
        {
            BatchRewriter.PatchHeader(batch, verdict, rules);
        }
        else if (verdict.Rewrite == BatchRewrite.Recompress)
        {
            batch = BatchRewriter.Recompress(batch, verdict, rules);
            if (batch.Length > rules.MaxBatchBytes)
            {
                return AppendOutcome.Refused(
                    ErrorCode.MessageTooLarge,
                    $"The batch has {batch.Length} bytes as the topic compresses it, max.message.bytes is {rules.MaxBatchBytes}.");
            }
        }

        if (batch.Length > settings.SegmentBytes)
        {
            return AppendOutcome.Refused(
                ErrorCode.RecordListTooLarge, $"The batch has {batch.Length} bytes, a segment of the topic at most {settings.SegmentBytes}.");
        }

        var outcome = Store(batch, settings, nowMs, Sender.Producer, waiter, tag, acksAll);
        return rules.TimestampType == TimestampType.LogAppendTime && outcome is { Error: ErrorCode.None, LogAppendTimeMs: < 0 }
            ? outcome with { LogAppendTimeMs = nowMs }
            : outcome;
    }

    /// <summary>
    /// Appends a batch that this broker made itself, such as the records of a consumer group, without checking it. Writes the base offset and the leader epoch into
    /// the batch. Calls the waiter once the batch is committed, unless the outcome is an error.
    /// </summary>
    /// <param name="leaderEpoch">The leader epoch in which this broker must lead; -1: any.</param>
    public AppendOutcome AppendInternal(Span<byte> batch, ICommitWaiter? waiter = null, int tag = 0, int leaderEpoch = -1) =>
        Store(batch, Topic.Settings, _services.WallMs, Sender.Broker, waiter, tag, acksAll: true, leaderEpoch);

    private AppendOutcome Store(
        Span<byte> batch, LogSettings settings, long nowMs, Sender sender, ICommitWaiter? waiter, int tag, bool acksAll, int leaderEpoch = -1)
    {
        if (OpenOrNull() is not { } log)
        {
            return Unavailable();
        }

        AppendOutcome outcome;
        var after = default(AfterAppend);
        lock (_gate)
        {
            if (_isDeleted)
            {
                return Deleted;
            }

            if (_failure is not null)
            {
                return Failed();
            }

            // Checked again under the lock: once a home has reported its end offset, no batch may follow.
            if (Topic.Mirror is { } mirror)
            {
                return HomeIsElsewhere(mirror);
            }

            if (RefuseAsReplica(acksAll) is { } refused)
            {
                return refused;
            }

            if (leaderEpoch >= 0 && leaderEpoch != _leaderEpoch)
            {
                return AppendOutcome.Refused(ErrorCode.NotLeaderOrFollower);
            }

            var header = new RecordBatchHeader(batch);
            var producer = ProducerBatch.Of(header);
            if (sender != Sender.Broker && producer.HasProducerId && Check(producer, settings, sender) is { IsAppend: false } verdict)
            {
                if (!verdict.IsDuplicate)
                {
                    return new AppendOutcome(verdict.Error, LogStartOffset: _logStartOffset, ErrorMessage: verdict.Message);
                }

                outcome = new AppendOutcome(ErrorCode.None, verdict.BaseOffset, verdict.MaxTimestamp, _logStartOffset);
                after = Await(verdict.LastOffset + 1, waiter, tag, acksAll);
            }
            else
            {
                var baseOffset = log.NextOffset;
                var epoch = Math.Max(_leaderEpoch, log.Epochs.Latest);
                RecordBatch.PatchOffsets(batch, baseOffset, epoch);
                try
                {
                    if (log.NeedsRoll(pendingBytes: 0, batch.Length, header.LastOffset, header.MaxTimestamp, settings, nowMs))
                    {
                        Roll(log, settings, nowMs);
                    }

                    log.Append(batch, settings, nowMs);
                }
                catch (IOException failure)
                {
                    return RefusedByDisk(failure);
                }

                _epochsChanged |= log.Epochs.Assign(epoch, baseOffset);
                Remember(producer with { LeaderEpoch = epoch }, baseOffset, settings, nowMs);
                CountStored(batch.Length, nowMs);
                _services.Metrics.CountAppend(batch.Length, header.RecordCount, batches: 1);
                outcome = new AppendOutcome(ErrorCode.None, baseOffset, LogStartOffset: _logStartOffset);
                after = Appended(log, waiter, tag, acksAll);
            }
        }

        Complete(after);
        return outcome;
    }

    /// <summary>Call this after a batch was written. In flush mode os, it is committed at once; otherwise after the next sync. The caller holds the lock.</summary>
    private AfterAppend Appended(SegmentedLog log, ICommitWaiter? waiter, int tag, bool acksAll = true)
    {
        Volatile.Write(ref _logEndOffset, log.NextOffset);
        if (_replica is { } replica)
        {
            return Appended(replica, log, waiter, tag, acksAll);
        }

        if (!_services.CommitsWhenDurable)
        {
            _committed = log.End();
            return Await(log.NextOffset, waiter, tag) with { IsReadable = true };
        }

        return Await(log.NextOffset, waiter, tag) with { MustEnqueue = WantFlush() };
    }

    /// <summary>
    /// Adds a waiter to the queue. If the offset is committed already, the caller must call the waiter instead, without the lock. The
    /// caller holds the lock.
    /// </summary>
    private AfterAppend Await(long endOffset, ICommitWaiter? waiter, int tag, bool acksAll = true)
    {
        if (waiter is null)
        {
            return default;
        }

        var isLocal = !acksAll && _replica is not null;
        if (endOffset <= (isLocal ? _replica!.Machine.DurableEnd : _committed!.Offset))
        {
            return new AfterAppend { Waiter = waiter, Tag = tag };
        }

        if (isLocal)
        {
            _replica!.SyncWaiters.Add(waiter, tag, _logEndOffset);
            return default;
        }

        // Waits for the log's end, although a duplicate's original may end below it. So the queue stays in the order of the offsets.
        _commitWaiters.Add(waiter, tag, _logEndOffset);
        return default;
    }

    /// <summary>Does what an append leaves to do without the lock.</summary>
    private void Complete(in AfterAppend after)
    {
        if (after.MustEnqueue)
        {
            _services.Flushes.Enqueue(this);
        }

        after.Waiter?.OnCommitted(after.Tag, ErrorCode.None);
        after.Grown?.FollowerWaiters.CallAll();
        Complete(after.Settled);
        if (after.IsReadable)
        {
            _readWaiters.CallAll();
        }
    }

    private ProducerVerdict Check(in ProducerBatch producer, LogSettings settings, Sender sender)
    {
        if (sender == Sender.FormerHome)
        {
            // The producer has written more since, so the sequence of these batches need not be the next one. Only duplicates are left out.
            return _producers?.Check(producer) is { IsDuplicate: true } duplicate ? duplicate : ProducerVerdict.Append;
        }

        if (_producers is null && settings.FailoverEpoch == 0)
        {
            return ProducerVerdict.Append;
        }

        _producers ??= new ProducerStates(settings.ProducerExpiration);
        return _producers.Check(producer, settings.FailoverEpoch);
    }

    private void Remember(in ProducerBatch producer, long baseOffset, LogSettings settings, long nowMs)
    {
        if (producer.HasProducerId)
        {
            _producers ??= new ProducerStates(settings.ProducerExpiration);
            _producers.Expiration = settings.ProducerExpiration;
            _producers.Apply(producer, baseOffset, nowMs);
            _producersChanged = true;
        }
    }

    /// <summary>Counts bytes that were written to the log. The caller holds the lock.</summary>
    private void CountStored(int bytes, long nowMs)
    {
        _isRefused = false;
        _sinceSnapshotBytes += bytes;
        _uncheckpointedSinceMs = _uncheckpointedSinceMs == 0 ? nowMs : _uncheckpointedSinceMs;
        _services.Debt.Add(bytes);
        _services.Refusals.OnTaken();
    }

    private AppendOutcome HomeIsElsewhere(MirrorOrigin mirror) => AppendOutcome.Refused(
        ErrorCode.PolicyViolation, $"Topic {Topic.Name} is the read-only copy of a topic whose home is region {mirror.Region}; produce there.");

    /// <summary>Notes that the disk refused to write. The caller holds the lock.</summary>
    private AppendOutcome RefusedByDisk(IOException refused)
    {
        _isRefused = true;
        _services.Refusals.OnRefused(refused);
        if (_log is { Active: var active } && active.SyncedTrims != active.Trims && WantFlush())
        {
            // The next segment can only begin after this sync.
            _services.Flushes.Enqueue(this);
        }

        return AppendOutcome.Refused(ErrorCode.KafkaStorageError, $"The disk refused to write: {refused.Message}");
    }

    /// <summary>Begins a new segment, and writes a snapshot of the producers at its start. The caller holds the lock.</summary>
    private void Roll(SegmentedLog log, LogSettings settings, long nowMs)
    {
        log.Roll(settings, nowMs);
        Snapshots(log).Write(log.NextOffset, ProducerSnapshots.Take(_producers), staysWithSegment: true);
        _producersChanged = false;
        _sinceSnapshotBytes = 0;
    }

    private ProducerSnapshots Snapshots(SegmentedLog log) => _snapshots ??= new ProducerSnapshots(_services.Storage, log.Folder, -1);

    /// <summary>The error if there is no log: the topic was deleted, this broker has no replica, or the log failed.</summary>
    private AppendOutcome Unavailable() =>
        _isDeleted ? Deleted : _role == ReplicaRole.None ? AppendOutcome.Refused(ErrorCode.NotLeaderOrFollower) : Failed();

    private AppendOutcome Failed() =>
        AppendOutcome.Refused(ErrorCode.KafkaStorageError, $"The log of {Name} failed: {_failure?.Message}");

    private static RecordFault[]? Faults(IReadOnlyList<RecordError>? errors)
    {
        if (errors is null)
        {
            return null;
        }

        var faults = new RecordFault[errors.Count];
        for (var i = 0; i < faults.Length; i++)
        {
            faults[i] = new RecordFault(errors[i].BatchIndex, errors[i].Message);
        }

        return faults;
    }

    /// <summary>Where a batch comes from.</summary>
    private enum Sender
    {
        /// <summary>From a client.</summary>
        Producer,

        /// <summary>From this broker.</summary>
        Broker,

        /// <summary>From a producer, through a former home that was lost before other regions had the batch.</summary>
        FormerHome,
    }

    /// <summary>The work that an append leaves to do without the lock.</summary>
    private readonly record struct AfterAppend
    {
        public ICommitWaiter? Waiter { get; init; }

        public int Tag { get; init; }

        public bool MustEnqueue { get; init; }

        public bool IsReadable { get; init; }

        /// <summary>Set if followers have new records to fetch.</summary>
        public ReplicaState? Grown { get; init; }

        public Settled Settled { get; init; }
    }
}
