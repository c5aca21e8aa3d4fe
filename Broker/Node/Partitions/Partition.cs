using Broker.Core.Append;
using Broker.Core.Replication;
using Broker.Node.Storage;
using Kernel;
using Kernel.Ids;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>Takes whole batches in the order of the log. The bytes are valid only during the call.</summary>
public delegate void BatchVisitor(ReadOnlySpan<byte> batches);

/// <summary>
/// This broker's replica of a partition. It opens the log when that is first used, and closes or deletes it. Each other job has its own class (see
/// <see cref="PartitionPart"/>), to which this one passes the calls. Appends take the partition's lock; reads do not.
/// </summary>
public sealed partial class Partition : IFlushable
{
    internal Partition(Topic topic, int index, PartitionServices services, in ReplicaAssignment assignment)
    {
        (Topic, Index, Services, Name) = (topic, index, services, new TopicPartition(topic.Name, index));
        Log = new(topic, Name, index, services);
        Commits = new(this);
        Replication = new(this, assignment);
        Appender = new(this);
        Copier = new(this);
        Following = new(this);
        Mirror = new(this);
        Rpo = new(this);
        Flusher = new(this);
        Journaling = new(this);
        Checkpoints = new(this);
        Reader = new(this);
        Offsets = new(this);
        Retention = new(this);
        Transactions = new(this);
        Home = new(this);
        Cleaning = new(this);
        History = new(this);
    }

    /// <summary>The topic that the partition belongs to.</summary>
    public Topic Topic { get; }

    public int Index { get; }

    /// <summary>
    /// The current leader epoch (KIP-101), or the highest epoch in the log if that is higher: a mirror's log has the epochs of its source.
    /// Clients ignore metadata with a lower epoch than one that they know.
    /// </summary>
    public int LeaderEpoch => Math.Max(Replication.AssignedEpoch, OpenOrNull()?.Epochs.Latest ?? 0);

    /// <summary>Consumers can read all records below this offset.</summary>
    public long HighWatermark => OpenOrNull() is null ? 0 : Commits.End.Offset;

    /// <summary>Consumers with isolation.level=read_committed can read below this offset: each transaction there has a marker below the high watermark.</summary>
    public long LastStableOffset => Transactions.StableOffsetAt(HighWatermark);

    /// <summary>The offset of the first record that can be read.</summary>
    public long LogStartOffset => OpenOrNull() is null ? 0 : Log.StartOffset;

    /// <summary>Offset of the next record.</summary>
    public long LogEndOffset => OpenOrNull() is null ? 0 : Log.EndOffset;

    /// <summary>Bytes of all segments, for metrics and DescribeLogDirs.</summary>
    public long SizeBytes => OpenOrNull()?.SizeBytes ?? 0;

    /// <summary>Whether the topic was deleted. Then appends and reads return UNKNOWN_TOPIC_OR_PARTITION.</summary>
    public bool IsDeleted => Log.IsDeleted;

    /// <summary>Whether the log has failed. Then appends return KAFKA_STORAGE_ERROR until the broker is restarted.</summary>
    public bool HasFailed => Log.Failure is not null;

    /// <summary>Whether this broker serves the partition's producers and consumers.</summary>
    public bool IsLeader => Replication.Role == ReplicaRole.Leader;

    /// <summary>
    /// False for a new leader that has not yet committed every record that the old leader may have committed. If it answered clients now, they would see the
    /// high watermark fall (KIP-207). Opens the log first: until then, the high watermark is unknown. Also false while <see cref="AreConsumersPaused"/> or
    /// <see cref="PartitionHistory.IsEndUnknown"/>.
    /// <para>
    /// This compares the high watermark that clients get. The one in <see cref="PartitionReplica"/> rises a moment earlier, and it can still rise after the log has
    /// failed, when clients get no higher one.
    /// </para>
    /// </summary>
    public bool IsCaughtUp => !AreConsumersPaused && !History.IsEndUnknown
        && (OpenOrNull() is null || Replication.State is not { } replica || replica.Machine.IsCaughtUpAt(Commits.End.Offset));

    /// <inheritdoc cref="PartitionReplication.Role"/>
    public ReplicaRole Role => Replication.Role;

    /// <inheritdoc cref="PartitionReplication.Leader"/>
    public int Leader => Replication.Leader;

    /// <inheritdoc cref="PartitionAppender.IsWritable"/>
    public bool IsWritable => Appender.IsWritable;

    internal PartitionServices Services { get; }

    internal PartitionLog Log { get; }

    internal PartitionCommits Commits { get; }

    internal PartitionReplication Replication { get; }

    internal PartitionAppender Appender { get; }

    internal PartitionCopier Copier { get; }

    internal PartitionFollowing Following { get; }

    internal PartitionMirror Mirror { get; }

    internal PartitionRpo Rpo { get; }

    internal PartitionFlusher Flusher { get; }

    internal PartitionJournaling Journaling { get; }

    internal PartitionCheckpoints Checkpoints { get; }

    internal PartitionReader Reader { get; }

    internal PartitionOffsets Offsets { get; }

    internal PartitionRetention Retention { get; }

    internal PartitionTransactions Transactions { get; }

    internal PartitionHome Home { get; }

    internal PartitionCleaning Cleaning { get; }

    internal PartitionHistory History { get; }

    /// <summary>The first offset on this broker's disk that can be read. The records from <see cref="LogStartOffset"/> up to it are only in the object store.</summary>
    internal long LocalStartOffset => OpenOrNull() is { } log ? Math.Max(log.LocalStart, Log.StartOffset) : 0;

    /// <summary>
    /// The leader epoch for metadata responses. Clients send it with their requests, and the broker compares it with <see cref="LeaderEpoch"/>. The two
    /// can differ while the log is closed, because this property opens only the logs of mirrors: opening thousands of others would take too long. They
    /// have higher epochs only if they were mirrors before. Then a client's first request is refused, and its next metadata request gets the right epoch.
    /// </summary>
    internal int AnnouncedEpoch => IsOpen || Topic.Mirror is not null ? LeaderEpoch : Replication.AssignedEpoch;

    /// <summary>Whether the log is open; opens it if necessary. If it cannot be opened, the offsets and epochs are those of an empty log.</summary>
    internal bool HasLog => OpenOrNull() is not null;

    /// <summary>Topic and index.</summary>
    internal TopicPartition Name { get; }

    /// <summary>Whether the log has been opened.</summary>
    internal bool IsOpen => Log.Current is not null;

    /// <summary>Whether any waiter is here now.</summary>
    internal bool HasReadWaiters => Commits.ReadWaiters.HasAny;

    /// <summary>Whether the partition has, or had, other replicas.</summary>
    internal bool HasFollowers => Replication.State is not null;

    /// <summary>Where the log begins and ends for followers.</summary>
    internal (long Start, long End) FollowersRange =>
        OpenOrNull() is not null && Replication.State is { End.Offset: var end } ? (Math.Min(LogStartOffset, end), end) : (0, 0);

    /// <summary>The high watermark that followers get. It is lower than this broker's while records are hidden from them.</summary>
    internal long FollowersHighWatermark => Math.Min(HighWatermark, Replication.State?.End.Offset ?? long.MaxValue);

    internal int AssignedEpoch => Replication.AssignedEpoch;

    internal bool IsIsolated => Replication.IsIsolated;

    internal bool MustLeave => Replication.MustLeave;

    internal ReplicaAssignment? Assignment => Replication.Assignment;

    internal bool HasDiverged => Following.HasDiverged;

    /// <inheritdoc cref="PartitionFollowing.KeepDiverged"/>
    internal void KeepDiverged() => Following.KeepDiverged();

    internal bool AreConsumersPaused => Mirror.AreConsumersPaused;

    internal string? RpoTrouble => Rpo.RpoTrouble;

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

    /// <inheritdoc cref="PartitionAppender.AppendInternal"/>
    public AppendOutcome AppendInternal(Span<byte> batch, ICommitWaiter? waiter = null, int tag = 0, int leaderEpoch = -1, VerificationGuard? guard = null) =>
        Appender.AppendInternal(batch, waiter, tag, leaderEpoch, guard);

    /// <inheritdoc cref="PartitionAppender.AppendMarker"/>
    public AppendOutcome AppendMarker(in MarkerWrite marker, ICommitWaiter? waiter = null, int tag = 0, int leaderEpoch = -1) =>
        Appender.AppendMarker(marker, waiter, tag, leaderEpoch);

    /// <summary>Appends a marker before it returns, as <see cref="AppendMarker"/> does. The task ends when the marker is committed or refused, and has no time limit.</summary>
    public Task<ErrorCode> AppendMarkerAsync(MarkerWrite marker)
    {
        var committed = new CommitCompletion();
        return AppendMarker(marker, committed).Error is not ErrorCode.None and var error ? Task.FromResult(error) : committed.Task;
    }

    /// <inheritdoc cref="PartitionTransactions.FindAborted"/>
    public List<AbortedTransaction> FindAborted(long fromOffset, long toOffset) => Transactions.FindAborted(fromOffset, toOffset);

    /// <inheritdoc cref="PartitionTransactions.ForgetAbortedBefore"/>
    public void ForgetAbortedBefore(long offset) => Transactions.ForgetAbortedBefore(offset);

    /// <inheritdoc cref="PartitionAppender.AppendFork"/>
    public AppendOutcome AppendFork(
        ReadOnlyMemory<byte> batches, long fencingEpoch, ICommitWaiter waiter, int tag, out int present, long expectedEnd = -1) =>
        Appender.AppendFork(batches, fencingEpoch, waiter, tag, out present, expectedEnd);

    /// <inheritdoc cref="PartitionMirror.AppendMirrored"/>
    public AppendOutcome AppendMirrored(
        ReadOnlyMemory<byte> batches, long fencingEpoch, long sourceLogStartOffset, ICommitWaiter? waiter = null, int tag = 0, long completeFrom = -1) =>
        Mirror.AppendMirrored(batches, fencingEpoch, sourceLogStartOffset, waiter, tag, completeFrom);

    /// <inheritdoc cref="PartitionMirror.CutMirror"/>
    public AppendOutcome? CutMirror(long offset, long fencingEpoch) => Mirror.CutMirror(offset, fencingEpoch);

    /// <inheritdoc cref="PartitionCommits.AwaitCommit"/>
    public AppendOutcome AwaitCommit(ICommitWaiter waiter, int tag) => Commits.AwaitCommit(waiter, tag);

    /// <summary>
    /// Reads committed batches for a fetch. The caller must dispose the external bytes of <see cref="FetchSlice.Records"/>; a response frame does this after it was
    /// sent. Records that are only in the object store are returned once their download has ended, which this call begins.
    /// </summary>
    /// <param name="offset">The first offset to read. The batch that contains it is returned whole.</param>
    /// <param name="maxBytes">The largest number of bytes to return. Only whole batches are returned; none if this is negative, as in Kafka.</param>
    /// <param name="minOneBatch">Whether to return the first batch even if it is larger than <paramref name="maxBytes"/>.</param>
    /// <param name="readsCommitted">Whether to stop at the last stable offset, and to list the aborted transactions.</param>
    public FetchSlice Read(long offset, int maxBytes, bool minOneBatch, bool readsCommitted = false) =>
        EmptyBatches.ReadPast(Reader, offset, maxBytes, minOneBatch, readsCommitted);

    /// <inheritdoc cref="PartitionReader.AvailableBytes"/>
    public long AvailableBytes(long offset) => Reader.AvailableBytes(offset);

    /// <inheritdoc cref="PartitionReader.ReadCommitted"/>
    public void ReadCommitted(long fromOffset, BatchVisitor visitor) => Reader.ReadCommitted(fromOffset, visitor);

    /// <summary>
    /// Calls <see cref="IReadWaiter.OnReadable"/> once, when the high watermark rises above <paramref name="seenHighWatermark"/> or the topic is deleted. If
    /// that is so already, calls it before this returns. If the waiter stops waiting earlier, it must call <see cref="RemoveReadWaiter"/>.
    /// </summary>
    /// <param name="readsFollower">Whether the waiter also waits while this broker is a follower. If false, a follower calls it at once.</param>
    /// <param name="readsCommitted">Whether the last stable offset counts in place of the high watermark.</param>
    /// <param name="remoteOffset">An offset whose download from the object store the waiter also waits for; -1: none.</param>
    public void AddReadWaiter(IReadWaiter waiter, long seenHighWatermark, bool readsFollower = false, bool readsCommitted = false, long remoteOffset = -1) =>
        Commits.ReadWaiters.AddOrCall(
            waiter,
            () => Log.IsDeleted || (Replication.Role != ReplicaRole.Leader && !(readsFollower && Replication.Role == ReplicaRole.Follower))
                || (readsCommitted ? LastStableOffset : HighWatermark) > seenHighWatermark || (remoteOffset >= 0 && !History.AwaitsDownload(remoteOffset, readsCommitted)));

    /// <summary>Removes a waiter. Does nothing if it was called already or is unknown.</summary>
    public void RemoveReadWaiter(IReadWaiter waiter) => Commits.ReadWaiters.Remove(waiter);

    /// <inheritdoc cref="PartitionOffsets.FindByTimestamp"/>
    public OffsetAtTime? FindByTimestamp(long timestampMs) => Offsets.FindByTimestamp(timestampMs);

    /// <inheritdoc cref="PartitionOffsets.FindMaxTimestamp"/>
    public OffsetAtTime? FindMaxTimestamp() => Offsets.FindMaxTimestamp();

    /// <inheritdoc cref="PartitionOffsets.EpochAt"/>
    public int EpochAt(long offset) => Offsets.EpochAt(offset);

    /// <inheritdoc cref="PartitionOffsets.EndOfEpoch"/>
    public (int Epoch, long EndOffset) EndOfEpoch(int epoch) => Offsets.EndOfEpoch(epoch);

    /// <inheritdoc cref="PartitionRetention.DeleteRecordsBefore"/>
    public (ErrorCode Error, long LogStartOffset) DeleteRecordsBefore(long offset) => Retention.DeleteRecordsBefore(offset);

    /// <summary>The producers that the partition knows, with their open transactions (KIP-664). KAFKA_STORAGE_ERROR if its log cannot be opened.</summary>
    public (ErrorCode Error, List<ActiveProducer> Producers) DescribeProducers()
    {
        if (OpenOrNull() is null)
        {
            return (Unavailable().Error, []);
        }

        lock (Log.Gate)
        {
            return (ErrorCode.None, Log.Producers?.Describe() ?? []);
        }
    }

    /// <inheritdoc cref="ProducerStates.LastSequenceOf"/>
    public (ErrorCode Error, int Sequence) LastSequenceOf(long producerId)
    {
        if (OpenOrNull() is null)
        {
            return (Unavailable().Error, -1);
        }

        lock (Log.Gate)
        {
            return (ErrorCode.None, Log.Producers?.LastSequenceOf(producerId) ?? -1);
        }
    }

    /// <summary>How many records producers have left out since the last failover of the topic's home: see <see cref="ProducerStates.SkippedSince"/>.</summary>
    public long SkippedRecords()
    {
        lock (Log.Gate)
        {
            return Log.Producers?.SkippedSince(Topic.Settings.FailoverEpoch) ?? 0;
        }
    }

    void IFlushable.Flush() => Flusher.Flush();

    internal AppendOutcome Append(
        Memory<byte> records, short produceVersion, ICommitWaiter? waiter, int tag, bool acksAll, int maxDecompressedBytes, VerificationGuard? guard = null) =>
        Appender.Append(records, produceVersion, waiter, tag, acksAll, maxDecompressedBytes, guard);

    /// <summary>The same for a follower, which reads up to the log's end.</summary>
    internal FetchSlice ReadForFollower(long offset, int maxBytes, bool minOneBatch) => Reader.Read(offset, maxBytes, minOneBatch, isFollower: true);

    /// <summary>Removes a waiter. Does nothing if it was called already or is unknown.</summary>
    internal void RemoveFollowerWaiter(IReadWaiter waiter) => Replication.State?.FollowerWaiters.Remove(waiter);

    /// <inheritdoc cref="PartitionReplica.Lacks"/>
    internal bool Lacks(int replica, long fetchOffset) => Replication.State?.Machine.Lacks(replica, fetchOffset) == true;

    internal void RaiseLeaderEpoch(int leaderEpoch) => Replication.RaiseLeaderEpoch(leaderEpoch);

    internal void AddFollowerWaiter(IReadWaiter waiter, long seenEnd, long knownHighWatermark) => Replication.AddFollowerWaiter(waiter, seenEnd, knownHighWatermark);

    internal bool Assign(in ReplicaAssignment assignment) => Replication.Assign(in assignment);

    internal void RefreshSettings()
    {
        Replication.RefreshSettings();
        History.Refresh();
    }

    internal bool OnFollowerFetch(int replicaId, long brokerEpoch, int leaderEpoch, long fetchOffset, int lastFetchedEpoch, long logStart = 0) =>
        Replication.OnFollowerFetch(replicaId, brokerEpoch, leaderEpoch, fetchOffset, lastFetchedEpoch, logStart);

    internal void OnFollowerStopped(int replica, long brokerEpoch) => Replication.OnFollowerStopped(replica, brokerEpoch);

    internal int FindFollower(long fetchOffset, Func<int, bool> isWanted) => Replication.FindFollower(fetchOffset, isWanted);

    internal void TickReplica(Func<int, bool> isActive, bool hasController) => Replication.TickReplica(isActive, hasController);

    internal void OnIsrChanged(IsrChange change, int partitionEpoch) => Replication.OnIsrChanged(change, partitionEpoch);

    internal void OnIsrNotChanged(IsrChange change, IsrAnswer answer) => Replication.OnIsrNotChanged(change, answer);

    internal void NoteHighWatermark() => Replication.NoteHighWatermark();

    internal FetchPosition? NextFetch() => Following.NextFetch();

    internal AppendOutcome AppendFetched(
        ReadOnlyMemory<byte> batches, int leaderEpoch, long fetchOffset, long leaderHighWatermark, long leaderLogStart,
        ICommitWaiter? waiter = null, int tag = 0)
    {
        var outcome = Following.AppendFetched(batches, leaderEpoch, fetchOffset, leaderHighWatermark, leaderLogStart, waiter, tag);
        Following.WriteJournal();
        return outcome;
    }

    internal ErrorCode CutTo(int leaderEpoch, int divergingEpoch, long divergingEnd) => Following.CutTo(leaderEpoch, divergingEpoch, divergingEnd);

    internal ErrorCode RestartAtLeaderStart(int leaderEpoch, long leaderLogStart) => Following.RestartAtLeaderStart(leaderEpoch, leaderLogStart);

    internal void PauseConsumers() => Mirror.PauseConsumers();

    internal void ResumeConsumers() => Mirror.ResumeConsumers();

    internal AppendOutcome? BeginCut(long offset, long fencingEpoch) => Mirror.BeginCut(offset, fencingEpoch);

    internal bool TryCut(long fencingEpoch, out AppendOutcome? refused) => Mirror.TryCut(fencingEpoch, out refused);

    internal void EndCut() => Mirror.EndCut();

    internal OtherRegions? OtherRegionsOrNull() => Rpo.OtherRegionsOrNull();

    internal bool NoteCopy(string region, long end, bool isCommittedOnly = false) => Rpo.NoteCopy(region, end, isCommittedOnly);

    internal bool IsExpected(long offset) => Offsets.IsExpected(offset);

    internal bool IsEndExpectedOf(int epoch) => Offsets.IsEndExpectedOf(epoch);

    internal (int Epoch, long EndOffset) EndForFollower(int epoch, long fetchOffset) => Offsets.EndForFollower(epoch, fetchOffset);

    internal void DeleteOldSegments() => Retention.DeleteOldSegments();

    internal (ErrorCode Error, long LogStartOffset) RaiseLogStartTo(long offset) => Retention.RaiseLogStartTo(offset);

    internal ErrorCode CheckDeletion(long offset) => Retention.CheckDeletion(offset);

    internal ErrorCode KeepLogStart() => Retention.KeepLogStart();

    internal void ExpireProducers(long expiryMs) => Log.ExpireProducers(expiryMs);

    internal void UnloadIdle() => Log.UnloadIdle();

    internal bool WantsCheckpoint(long nowMs, long manyBytes, TimeSpan interval) => Log.WantsCheckpoint(nowMs, manyBytes, interval);

    /// <inheritdoc cref="PartitionLog.HasNewEpochs"/>
    internal bool HasNewEpochs => Log.HasNewEpochs;

    internal void NoteRecoveryPoint() => Log.NoteRecoveryPoint();

    internal void RepeatCheckpoint() => Log.RepeatCheckpoint();

    internal void Checkpoint(bool isDurable, bool isClosing) => Checkpoints.Checkpoint(isDurable, isClosing);

    /// <summary>Returns the log, and opens it if necessary. If that fails, returns null, and appends and reads get an error from then on.</summary>
    internal SegmentedLog? OpenOrNull() => Log.Current ?? Open();

    /// <summary>The error if there is no log: the topic was deleted, this broker has no replica, or the log failed.</summary>
    internal AppendOutcome Unavailable() =>
        Log.IsDeleted ? PartitionLog.Deleted : Replication.Role == ReplicaRole.None ? AppendOutcome.Refused(ErrorCode.NotLeaderOrFollower) : Log.Failed();

    /// <summary>
    /// Deletes the log, because its topic was deleted or the replica was moved. Waiters get an error, and appends and reads are refused.
    /// The folder is renamed, and deleted later. Throws <see cref="IOException"/> if it cannot be renamed; everything else is done even
    /// then.
    /// </summary>
    internal void Delete()
    {
        CommitWait[]? waits;
        bool hasFolder;

        // Wait until the current sync or checkpoint has ended. It opens files by name, and a new topic may soon use the same folder name.
        lock (Log.FlushGate)
        {
            lock (Log.Gate)
            {
                if (Log.IsDeleted)
                {
                    return;
                }

                Log.IsDeleted = true;
                hasFolder = Log.Current is { HasFolder: true };
                waits = Commits.TakeAllWaits();
                Log.CloseFiles();
            }
        }

        CommitWaiters.Complete(waits, ErrorCode.UnknownTopicOrPartition, Services.Options.Logger);
        Rpo.End(ErrorCode.UnknownTopicOrPartition);
        History.Refresh();
        Commits.ReadWaiters.CallAll();
        Replication.State?.FollowerWaiters.CallAll();
        Services.Directory.RetireFolder(Name, hasFolder, Services.WallMs + (long)Topic.Settings.FileDeleteDelay.TotalMilliseconds);
    }

    /// <summary>Closes the files, and refuses all later appends. Responses that are being sent can still read their records.</summary>
    internal void Close()
    {
        CommitWait[]? waits;
        lock (Log.Gate)
        {
            Log.CloseFiles();
            Log.Failure ??= new ObjectDisposedException(nameof(PartitionTable));
            waits = Commits.TakeAllWaits();
        }

        CommitWaiters.Complete(waits, ErrorCode.KafkaStorageError, Services.Options.Logger);
    }

    private SegmentedLog? Open()
    {
        Exception? failure = null;
        lock (Log.Gate)
        {
            if (Log.Current is not null || !Log.IsUsable || Replication.Role == ReplicaRole.None)
            {
                return Log.Current;
            }

            try
            {
                var log = Log.Open();
                Replication.Opened(log);
                Log.Current = log;
            }
            catch (Exception broken) when (broken is IOException or UnauthorizedAccessException)
            {
                Log.Failure = failure = broken;
                Services.Metrics.CountFailure();
            }
        }

        if (failure is not null)
        {
            Commits.Report(failure);
        }

        return Log.Current;
    }
}
