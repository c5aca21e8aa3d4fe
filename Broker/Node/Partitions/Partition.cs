using Broker.Core.Append;
using Broker.Core.Replication;
using Broker.Node.Storage;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>Takes whole batches in the order of the log. The bytes are valid only during the call.</summary>
public delegate void BatchVisitor(ReadOnlySpan<byte> batches);

/// <summary>
/// This broker's replica of a partition: its log, its producers, its high watermark and its waiters. Appends take the partition's lock; reads do not. The log
/// is opened when it is first used.
/// </summary>
public sealed partial class Partition
{
    private readonly Lock _gate = new();
    private readonly PartitionServices _services;
    private readonly CommitWaiters _commitWaiters = new();
    private readonly ReadWaiters _readWaiters;
    private readonly Instant _createdAt;
    private volatile SegmentedLog? _log;
    private volatile LogEnd? _committed;
    private volatile bool _isDeleted;
    private volatile Exception? _failure;
    private volatile int _leaderEpoch;
    private ProducerStates? _producers;
    private ProducerSnapshots? _snapshots;
    private long _logStartOffset;
    private long _logEndOffset;

    internal Partition(Topic topic, int index, PartitionServices services, in ReplicaAssignment assignment)
    {
        (Topic, Index, _services, _leaderEpoch) = (topic, index, services, assignment.LeaderEpoch);
        (_leader, _createdAt) = (assignment.Leader, services.Options.Clock.Monotonic);
        if (!IsOnlyHere(assignment))
        {
            (_assignment, _role) = (assignment, RoleIn(assignment, services.Options.NodeId));
        }

        Name = new TopicPartition(topic.Name, index);
        _readWaiters = new ReadWaiters(services.Options.Logger);
    }

    /// <summary>The topic that the partition belongs to.</summary>
    public Topic Topic { get; }

    public int Index { get; }

    /// <summary>
    /// The current leader epoch (KIP-101), or the highest epoch in the log if that is higher: a mirror's log has the epochs of its source.
    /// Clients ignore metadata with a lower epoch than one that they know.
    /// </summary>
    public int LeaderEpoch => Math.Max(_leaderEpoch, OpenOrNull()?.Epochs.Latest ?? 0);

    /// <summary>The leader epoch in the metadata log. The log's own epochs may be higher.</summary>
    internal int AssignedEpoch => _leaderEpoch;

    /// <summary>
    /// The leader epoch for metadata responses. Clients send it with their requests, and the broker compares it with <see cref="LeaderEpoch"/>. The two
    /// can differ while the log is closed, because this property opens only the logs of mirrors: opening thousands of others would take too long. They
    /// have higher epochs only if they were mirrors before. Then a client's first request is refused, and its next metadata request gets the right epoch.
    /// </summary>
    internal int AnnouncedEpoch => IsOpen || Topic.Mirror is not null ? LeaderEpoch : _leaderEpoch;

    /// <summary>Consumers can read all records below this offset.</summary>
    public long HighWatermark => OpenOrNull() is null ? 0 : _committed!.Offset;

    /// <summary>The offset of the first record that can be read.</summary>
    public long LogStartOffset => OpenOrNull() is null ? 0 : Volatile.Read(ref _logStartOffset);

    /// <summary>Offset of the next record.</summary>
    public long LogEndOffset => OpenOrNull() is null ? 0 : Volatile.Read(ref _logEndOffset);

    /// <summary>Bytes of all segments, for metrics and DescribeLogDirs.</summary>
    public long SizeBytes => OpenOrNull()?.SizeBytes ?? 0;

    /// <summary>Whether the topic was deleted. Then appends and reads return UNKNOWN_TOPIC_OR_PARTITION.</summary>
    public bool IsDeleted => _isDeleted;

    /// <summary>Whether the log has failed. Then appends return KAFKA_STORAGE_ERROR until the broker is restarted.</summary>
    public bool HasFailed => _failure is not null;

    /// <summary>Whether the log is open; opens it if necessary. If it cannot be opened, the offsets and epochs are those of an empty log.</summary>
    internal bool HasLog => OpenOrNull() is not null;

    /// <summary>Topic and index.</summary>
    internal TopicPartition Name { get; }

    /// <summary>Whether the log has been opened.</summary>
    internal bool IsOpen => _log is not null;

    /// <summary>Raises the leader epoch after this broker was elected again.</summary>
    internal void RaiseLeaderEpoch(int leaderEpoch) => _leaderEpoch = Math.Max(_leaderEpoch, leaderEpoch);

    /// <summary>
    /// Calls <see cref="IReadWaiter.OnReadable"/> once, when the high watermark rises above <paramref name="seenHighWatermark"/> or the topic is deleted. If
    /// that is so already, calls it before this returns. If the waiter stops waiting earlier, it must call <see cref="RemoveReadWaiter"/>.
    /// </summary>
    /// <param name="readsFollower">Whether the waiter also waits while this broker is a follower. If false, a follower calls it at once.</param>
    public void AddReadWaiter(IReadWaiter waiter, long seenHighWatermark, bool readsFollower = false) => _readWaiters.AddOrCall(
        waiter,
        () => _isDeleted || (_role != ReplicaRole.Leader && !(readsFollower && _role == ReplicaRole.Follower)) || HighWatermark > seenHighWatermark);

    /// <summary>Whether any waiter is here now.</summary>
    internal bool HasReadWaiters => _readWaiters.HasAny;

    /// <summary>Removes a waiter. Does nothing if it was called already or is unknown.</summary>
    public void RemoveReadWaiter(IReadWaiter waiter) => _readWaiters.Remove(waiter);

    /// <summary>Returns the log, and opens it if necessary. If that fails, returns null, and appends and reads get an error from then on.</summary>
    internal SegmentedLog? OpenOrNull() => _log ?? Open();

    private SegmentedLog? Open()
    {
        Exception? failure = null;
        lock (_gate)
        {
            if (_log is not null || _failure is not null || _isDeleted || _role == ReplicaRole.None)
            {
                return _log;
            }

            try
            {
                Adopt(OpenLog());
            }
            catch (Exception broken) when (broken is IOException or UnauthorizedAccessException)
            {
                _failure = failure = broken;
                _services.Metrics.CountFailure();
            }
        }

        if (failure is not null)
        {
            Report(failure);
        }

        return _log;
    }

    private OpenedLog OpenLog()
    {
        var directory = _services.Directory;
        var folder = directory.FolderOf(Name);
        try
        {
            if (!directory.Claim(Name, Topic.Id))
            {
                return new OpenedLog(
                    new SegmentedLog(_services.Storage, _services.OpenFiles, folder, Topic.Id, _services.WallMs), 0, null, -1, EpochsChanged: false);
            }

            var opened = _services.Opening.Open(
                folder, Topic.Id, Topic.Settings, directory.RecoveryPoint(Name), directory.LogStart(Name), _services.WallMs, directory.WasCleanlyShutDown);

            // After damage or a power failure, the log may end below the stored checkpoints.
            directory.LowerCheckpoints(Name, opened.Log.NextOffset);
            return opened;
        }
        catch
        {
            directory.GiveBack(Name);
            throw;
        }
    }

    private void Adopt(OpenedLog opened)
    {
        var log = opened.Log;
        _producers = opened.Producers;
        _snapshots = opened.SnapshotOffset >= 0 ? new ProducerSnapshots(_services.Storage, log.Folder, opened.SnapshotOffset) : null;
        _epochsChanged = opened.EpochsChanged;
        _logStartOffset = opened.LogStartOffset;
        _logEndOffset = log.NextOffset;
        _sinceSnapshotBytes = opened.SnapshotOffset < log.NextOffset ? log.SizeBytes : 0;
        _checkpointedEnd = _services.Directory.RecoveryPoint(Name);
        _committed = log.End();
        if (_assignment is not null)
        {
            // Only records that the whole ISR has are committed. The leader will send the current high watermark.
            _committed = log.EndAt(Math.Clamp(_services.Directory.HighWatermark(Name), _logStartOffset, log.NextOffset), Topic.Settings.IndexIntervalBytes);
            Replicate(log, _committed.Offset, log.NextOffset);

            // If this is the only replica, its whole log is committed, even above the stored high watermark.
            _committed = _replica!.TakeCommitted() is { } more && more.Offset > _committed.Offset ? more : _committed;
            _role = _replica.Machine.Role;
        }

        // Set the log last. Threads without the lock that see it then also see the other fields.
        _log = log;
    }

    /// <summary>
    /// Marks the log as failed: from now on, it acknowledges no record. Call this before you release the flush lock, so that no other thread syncs
    /// the log again. Then call <see cref="Report(FailedLog?)"/> without any lock, which answers the waiters. If the log had failed before or is
    /// deleted, there is nothing to report.
    /// </summary>
    private FailedLog Fail(Exception failure)
    {
        lock (_gate)
        {
            if (_failure is not null || _isDeleted)
            {
                return default;
            }

            _failure = failure;
            _services.Metrics.CountFailure();
            return new FailedLog(failure, TakeAllWaits());
        }
    }

    /// <summary>All waiters for the disk or for the ISR. The caller holds the lock.</summary>
    private CommitWait[]? TakeAllWaits() =>
        _replica?.SyncWaiters.TakeAll() is { } local ? [.. local, .. _commitWaiters.TakeAll() ?? []] : _commitWaiters.TakeAll();

    private void Report(FailedLog? failed)
    {
        if (failed is { Failure: { } failure, Waits: var waits })
        {
            Report(failure);
            CommitWaiters.Complete(waits, ErrorCode.KafkaStorageError, _services.Options.Logger);
            Volatile.Read(ref _otherRegions)?.End(ErrorCode.KafkaStorageError);
        }
    }

    private void Report(Exception failure)
    {
        _services.Opening.NoteFailure(_services.Directory.FolderOf(Name));
        _services.Options.Logger.LogError(failure, "The log of {Partition} failed; it takes no more records until the node starts again", Name);
        _services.Options.OnFailure?.Invoke(Name.ToString(), failure);
    }

    /// <summary>A log's failure, to be reported without locks; no failure: there is nothing to report.</summary>
    private readonly record struct FailedLog(Exception? Failure, CommitWait[]? Waits);
}

/// <summary>The result of a read for a fetch. As in Kafka's responses, all offsets are -1 if there is an error.</summary>
/// <param name="Error">None, OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC_OR_PARTITION (deleted), KAFKA_STORAGE_ERROR.</param>
/// <param name="Records">Whole batches, as a range of the segment's file that the transport hands to sendfile; empty when there is nothing.</param>
public readonly record struct FetchSlice(ErrorCode Error, Protocol.Wire.Codec.WireRecords Records, long HighWatermark, long LogStartOffset)
{
    /// <summary>Where reading ends: at the high watermark for a consumer, at the log's end for a follower.</summary>
    internal long ReadableEnd { get; init; } = HighWatermark;
}

/// <summary>A record found by time.</summary>
public readonly record struct OffsetAtTime(long Offset, long TimestampMs, int LeaderEpoch);

/// <summary>Waits for new records in one or more partitions, for a fetch.</summary>
public interface IReadWaiter
{
    /// <summary>
    /// Called when there may be new records, or an error. Any thread may call this, for several partitions at the same time, and without the partition's lock. Must
    /// not block.
    /// </summary>
    void OnReadable();
}
