using Broker.Core.Append;
using Broker.Core.Metadata;
using Broker.Core.Replication;
using Broker.Node.Storage;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Node.Partitions;

/// <summary>The leader's appends: checks batches, and gives them their offsets.</summary>
internal sealed class PartitionAppender(Partition partition) : PartitionPart(partition)
{
    /// <summary>
    /// Whether writes may be accepted and acknowledged now. False if another region may have taken the topic over, because this broker's lease has ended. Also false
    /// while the topic's writes are held (<see cref="PartitionTableOptions.HoldsWrites"/>, <see cref="PartitionTableOptions.IsUncompared"/>,
    /// <see cref="PartitionHistory.IsEndUnknown"/>).
    /// </summary>
    public bool IsWritable => (!Topic.Settings.NeedsLease || Services.Lease.Covers(Topic.Id))
        && !Partition.Home.MayLackRecords && !Partition.History.IsEndUnknown;

    /// <summary>See <see cref="Partition.Append(Memory{byte}, short, ICommitWaiter?, int, bool)"/>.</summary>
    /// <param name="guard">For a transactional batch: the guard of its verification.</param>
    public AppendOutcome Append(Memory<byte> records, short produceVersion, ICommitWaiter? waiter, int tag, bool acksAll, int maxDecompressedBytes, VerificationGuard? guard)
    {
        if (Topic.Mirror is { } mirror)
        {
            return HomeIsElsewhere(mirror);
        }

        if (!IsReady())
        {
            return AppendOutcome.Refused(ErrorCode.NotLeaderOrFollower);
        }

        var settings = Topic.Settings;
        var nowMs = Services.WallMs;
        var rules = settings.RulesFor(nowMs, produceVersion) with { MaxDecompressedBytes = maxDecompressedBytes };
        var verdict = BatchCheck.Validate(records.Span, rules);
        if (!verdict.IsAccepted)
        {
            return Log.IsDeleted ? PartitionLog.Deleted : new AppendOutcome(verdict.Error, ErrorMessage: verdict.Message, RecordErrors: Faults(verdict.RecordErrors));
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

        var outcome = Store(batch, settings, nowMs, Sender.Producer, waiter, tag, acksAll, guard: guard);
        return rules.TimestampType == TimestampType.LogAppendTime && outcome is { Error: ErrorCode.None, LogAppendTimeMs: < 0 }
            ? outcome with { LogAppendTimeMs = nowMs }
            : outcome;
    }

    /// <summary>
    /// Appends a batch that this broker made itself, such as the records of a consumer group, without checking it. Writes the base offset and the leader epoch into
    /// the batch. Calls the waiter once the batch is committed, unless the outcome is an error.
    /// </summary>
    /// <param name="leaderEpoch">The leader epoch in which this broker must lead; -1: any.</param>
    /// <param name="guard">For a transactional batch: the guard of its verification. The batch is refused if its transaction has ended since.</param>
    public AppendOutcome AppendInternal(Span<byte> batch, ICommitWaiter? waiter, int tag, int leaderEpoch, VerificationGuard? guard) =>
        Store(batch, Topic.Settings, Services.WallMs, Sender.Broker, waiter, tag, acksAll: true, leaderEpoch, guard);

    /// <summary>
    /// Appends the marker that ends a producer's transaction, unless its producer epoch or coordinator epoch is fenced. Calls the waiter once the marker is committed,
    /// unless the outcome is an error. In a mirror, the marker may count as written without being appended: see <see cref="PartitionHome.NeedsMarker"/>.
    /// </summary>
    /// <param name="leaderEpoch">The leader epoch in which this broker must lead; -1: any.</param>
    public AppendOutcome AppendMarker(in MarkerWrite marker, ICommitWaiter? waiter, int tag, int leaderEpoch) =>
        (Topic.Mirror is null ? !IsReady() : Topic.Image.IsHandingOver && !IsReadyToHandOver())
            ? AppendOutcome.Refused(ErrorCode.NotLeaderOrFollower)
            : StoreMarker(marker, waiter, tag, leaderEpoch);

    /// <summary>The same, also if the partition is not <see cref="IsWritable"/>.</summary>
    public AppendOutcome StoreMarker(in MarkerWrite marker, ICommitWaiter? waiter, int tag, int leaderEpoch)
    {
        var nowMs = Services.WallMs;
        var batch = marker.Marker.ToBatch(marker.ProducerId, marker.ProducerEpoch, nowMs);
        return Store(batch, Topic.Settings, nowMs, Sender.Broker, waiter, tag, acksAll: true, leaderEpoch, marker: marker);
    }

    /// <summary>
    /// Adds batches that only a former home had to the end of this home's log. They keep their producers' ids and sequences. A batch that its producer has sent again
    /// is left out, if it is among the producer's last ones. The waiter is called once all is committed, unless the outcome is an error. On success BaseOffset is the
    /// log end offset.
    /// </summary>
    /// <param name="present">How many records were left out.</param>
    /// <param name="expectedEnd">The only offset at which a batch may be added; -1 for any.</param>
    public AppendOutcome AppendFork(
        ReadOnlyMemory<byte> batches, long fencingEpoch, ICommitWaiter waiter, int tag, out int present, long expectedEnd)
    {
        present = 0;
        if (CopyRules.Check(batches.Span, out _) is { } damage)
        {
            return AppendOutcome.Refused(ErrorCode.CorruptMessage, damage);
        }

        if (Topic.Mirror is not null || fencingEpoch != Topic.Image.HomeEpoch || !IsWritable)
        {
            return AppendOutcome.Refused(ErrorCode.FencedLeaderEpoch, $"This cluster accepts no writes to topic {Topic.Name} with fencing epoch {fencingEpoch}.");
        }

        var walk = new RecordBatchReader(batches.Span);
        while (walk.MoveNext())
        {
            if (walk.Header.IsTransactional || walk.Header.IsControl)
            {
                // No coordinator of this cluster would end the transaction. Control nodes of this version append such records without their transaction.
                return AppendOutcome.Refused(ErrorCode.InvalidRecord, "The fork has records of transactions. Upgrade all control nodes to append it.");
            }

            var (end, count) = (Partition.LogEndOffset, walk.Header.RecordCount);
            var outcome = Store(
                walk.Current.ToArray(), Topic.Settings, Services.WallMs, Sender.FormerHome, waiter: null, tag, acksAll: true,
                expectedEnd: expectedEnd);
            if (outcome.Error != ErrorCode.None)
            {
                return outcome;
            }

            present += outcome.BaseOffset < end ? count : 0;
        }

        return Commits.AwaitCommit(waiter, tag);
    }

    private bool IsReady() => IsWritable && Partition.Home.TryEndForgotten();

    private bool IsReadyToHandOver() => !Partition.Home.IsUnchecked && Partition.Home.TryEndForgotten();

    private AppendOutcome Store(
        Span<byte> batch, LogSettings settings, long nowMs, Sender sender, ICommitWaiter? waiter, int tag, bool acksAll, int leaderEpoch = -1,
        VerificationGuard? guard = null, MarkerWrite? marker = null, long expectedEnd = -1)
    {
        if (Partition.OpenOrNull() is not { } log)
        {
            return Partition.Unavailable();
        }

        AppendOutcome outcome;
        var after = default(AfterAppend);
        lock (Log.Gate)
        {
            if (Log.IsDeleted)
            {
                return PartitionLog.Deleted;
            }

            if (Log.Failure is not null)
            {
                return Log.Failed();
            }

            // Checked again under the lock: once a home has reported its end offset, no batch may follow.
            if (marker is null && Topic.Mirror is { } mirror)
            {
                return HomeIsElsewhere(mirror);
            }

            if (Replication.RefuseAppend(acksAll) is { } refused)
            {
                return refused;
            }

            if (leaderEpoch >= 0 && leaderEpoch != Replication.AssignedEpoch)
            {
                return AppendOutcome.Refused(ErrorCode.NotLeaderOrFollower);
            }

            if (expectedEnd >= 0 && expectedEnd != log.NextOffset)
            {
                return AppendOutcome.Refused(ErrorCode.OffsetOutOfRange, "Other records were written meanwhile.");
            }

            var header = new RecordBatchHeader(batch);
            var producer = ProducerBatch.Of(header);
            var verdict = marker is { } asked ? CheckMarker(asked, log, settings)
                : sender != Sender.Broker && producer.HasProducerId ? Check(producer, settings, sender)
                : ProducerVerdict.Append;
            if (guard is { } verified && verdict.IsAppend)
            {
                verdict = Partition.Transactions.CheckVerified(producer, verified);
            }

            if (sender == Sender.Producer && producer is { HasProducerId: true, BaseSequence: > 0 } && verdict.IsAppend)
            {
                verdict = Log.EnsureProducers(settings).CheckFirst(producer, isLogUnwritten: log.NextOffset == 0);
            }

            if (sender == Sender.Producer && verdict.IsAppend && KeyedProducerIds.Has(producer.ProducerId))
            {
                verdict = Log.EnsureProducers(settings).CheckRoomForKey(Services.WallMs);
            }

            if (!verdict.IsAppend)
            {
                if (!verdict.IsDuplicate)
                {
                    var start = verdict.IsLogUnwritten ? Sequences.StartOfUnwrittenLog : Log.StartOffset;
                    return new AppendOutcome(verdict.Error, LogStartOffset: start, ErrorMessage: verdict.Message);
                }

                outcome = new AppendOutcome(ErrorCode.None, verdict.BaseOffset, verdict.MaxTimestamp, Log.StartOffset);
                after = Commits.Await(verdict.LastOffset + 1, waiter, tag, acksAll);
            }
            else if (sender != Sender.Broker && Partition.Flusher.RefuseAtReserve(batch.Length) is { } full)
            {
                return full;
            }
            else
            {
                var baseOffset = log.NextOffset;
                var epoch = Math.Max(Replication.AssignedEpoch, log.Epochs.Latest);
                RecordBatch.PatchOffsets(batch, baseOffset, epoch);
                try
                {
                    if (log.NeedsRoll(pendingBytes: 0, batch.Length, header.LastOffset, header.MaxTimestamp, settings, nowMs))
                    {
                        Log.Roll(log, settings, nowMs);
                    }

                    Log.Append(log, batch, settings, nowMs);
                }
                catch (IOException failure)
                {
                    return Partition.Flusher.RefusedByDisk(failure);
                }

                outcome = new AppendOutcome(ErrorCode.None, baseOffset, LogStartOffset: Log.StartOffset);
                after = Commits.Appended(log, waiter, tag, acksAll);
            }
        }

        Commits.Complete(after);
        return outcome;
    }

    /// <summary>A marker that is not needed is answered like a duplicate, when the log is committed: the one that ended its transaction may not be yet.</summary>
    private ProducerVerdict CheckMarker(in MarkerWrite marker, SegmentedLog log, LogSettings settings) => Partition.Home.NeedsMarker(marker.ProducerId)
        ? Log.EnsureProducers(settings).CheckMarker(marker)
        : new(ErrorCode.None, IsDuplicate: true, log.NextOffset, log.NextOffset - 1, MaxTimestamp: -1);

    private ProducerVerdict Check(in ProducerBatch producer, LogSettings settings, Sender sender)
    {
        if (sender == Sender.FormerHome)
        {
            // The producer has written more since, so the sequence of these batches need not be the next one. Only duplicates are left out.
            return Log.Producers?.Check(producer) is { IsDuplicate: true } duplicate ? duplicate : ProducerVerdict.Append;
        }

        return Log.CheckProducer(producer, settings);
    }

    private AppendOutcome HomeIsElsewhere(MirrorOrigin mirror) => AppendOutcome.Refused(
        ErrorCode.PolicyViolation, $"Topic {Topic.Name} is the read-only copy of a topic whose home is region {mirror.Region}; produce there.");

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
}
