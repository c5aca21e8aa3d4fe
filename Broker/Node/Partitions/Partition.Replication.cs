using Broker.Core.Replication;
using Broker.Node.Storage;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>
/// The partition as one of several replicas. <see cref="PartitionReplica"/> decides, and this class acts. If the only replica is on this broker, there is no
/// <see cref="PartitionReplica"/>, and every durable record is committed.
/// </summary>
public sealed partial class Partition
{
    /// <summary>The partition's state in the metadata; null while this broker has the only replica.</summary>
    private ReplicaAssignment? _assignment;

    /// <summary>Set once the partition has, or had, other replicas and the log is open.</summary>
    private volatile ReplicaState? _replica;

    private volatile ReplicaRole _role = ReplicaRole.Leader;
    private volatile int _leader;

    /// <summary>This broker's role for the partition, as far as it knows.</summary>
    public ReplicaRole Role => _role;

    /// <summary>Whether this broker serves the partition's producers and consumers.</summary>
    public bool IsLeader => _role == ReplicaRole.Leader;

    /// <summary>
    /// False for a new leader that has not yet committed every record that the old leader may have committed. If it answered clients now, they would see the
    /// high watermark fall (KIP-207). Opens the log first: until then, the high watermark is unknown. Also false while <see cref="AreConsumersPaused"/>.
    /// <para>
    /// This compares the high watermark that clients get. The one in <see cref="PartitionReplica"/> rises a moment earlier, and it can still rise after the log has
    /// failed, when clients get no higher one.
    /// </para>
    /// </summary>
    public bool IsCaughtUp => !AreConsumersPaused && (OpenOrNull() is null || _replica is not { } replica || replica.Machine.IsCaughtUpAt(_committed!.Offset));

    /// <summary>Whether this broker leads as far as it knows, but there is probably another leader. See <see cref="PartitionReplica.IsIsolated"/>.</summary>
    internal bool IsIsolated => _replica is { Machine.IsIsolated: true };

    /// <summary>
    /// Whether this broker must leave the ISR, so that acks=all does not wait for it and another broker leads: the log failed, or a follower's disk refuses records.
    /// False if no other replica has every committed record.
    /// </summary>
    internal bool MustLeave
    {
        get
        {
            lock (_gate)
            {
                // ObjectDisposedException: the broker stops, and has handed its partitions over.
                return (_failure is not (null or ObjectDisposedException) || (_isRefused && _role == ReplicaRole.Follower)) && !_isDeleted
                    && _assignment is { } assignment && assignment.InSync.Contains(_services.Options.NodeId)
                    && (assignment.InSync.Count > 1 || assignment.HasEligible);
            }
        }
    }

    /// <summary>Whether the partition has, or had, other replicas.</summary>
    internal bool HasFollowers => _replica is not null;

    /// <summary>The leader's node id, as far as this broker knows; -1 if there is none.</summary>
    public int Leader => _leader;

    /// <summary>Calls <see cref="IReadWaiter.OnReadable"/> once when the log grows beyond an offset, or when this broker does not lead.</summary>
    /// <param name="knownHighWatermark">Also calls the waiter when the high watermark is higher than this.</param>
    internal void AddFollowerWaiter(IReadWaiter waiter, long seenEnd, long knownHighWatermark)
    {
        if (_replica is { } replica)
        {
            replica.FollowerWaiters.AddOrCall(waiter, () =>
            {
                if (knownHighWatermark != long.MaxValue)
                {
                    // Set this under the waiters' lock. Otherwise, a thread that calls the earlier waiters could clear it before this one is added.
                    replica.HasHighWatermarkWaiter = true;
                }

                return _isDeleted || _role != ReplicaRole.Leader || replica.End.Offset > seenEnd || FollowersHighWatermark > knownHighWatermark;
            });
        }
    }

    /// <summary>Removes a waiter. Does nothing if it was called already or is unknown.</summary>
    internal void RemoveFollowerWaiter(IReadWaiter waiter) => _replica?.FollowerWaiters.Remove(waiter);

    /// <summary>The partition's state in the metadata that was applied last, for fetchers; null while this broker has the only replica.</summary>
    internal ReplicaAssignment? Assignment
    {
        get
        {
            lock (_gate)
            {
                return _assignment;
            }
        }
    }

    /// <summary>
    /// Applies the partition's metadata. When this broker stops leading, waiting producers get an error. Returns false if nothing changed, which is always so
    /// while this broker has the only replica.
    /// </summary>
    internal bool Assign(in ReplicaAssignment assignment)
    {
        var nodeId = _services.Options.NodeId;
        Settled settled;
        lock (_gate)
        {
            // First the limit: no follower may read the removed records in the new leader epoch.
            LimitFollowers(assignment);
            RaiseLeaderEpoch(assignment.LeaderEpoch);
            if (_assignment is null ? IsOnlyHere(assignment) : _assignment == assignment)
            {
                return false;
            }

            // The next append shows whether the disk still refuses records.
            _isRefused = false;
            _assignment = assignment;
            if (_replica is { } replica)
            {
                // The same metadata may have a higher min.insync.replicas. With the old one, this leader could commit records alone, although the controller would
                // still elect a replica that lacks them.
                SetMinInSync(replica.Machine);
                replica.Machine.Assign(assignment, _services.Options.Clock.Now);
            }
            else if (_log is { } log)
            {
                Replicate(log, _committed!.Offset, _services.CommitsWhenDurable ? _committed.Offset : log.NextOffset);
            }

            // Readers hold no lock: when they see the new role, they must also see the high watermark that belongs to it.
            settled = Settle();
            _leader = assignment.Leader;
            _role = _replica?.Machine.Role ?? RoleIn(assignment, nodeId);
        }

        Complete(settled);

        // Waiting fetches must go to the new leader, or begin again in the new leader epoch.
        _readWaiters.CallAll();
        _replica?.FollowerWaiters.CallAll();
        return true;
    }

    private bool IsOnlyHere(in ReplicaAssignment assignment) =>
        assignment.Replicas.Count == 1 && assignment.Leader == _services.Options.NodeId;

    private static ReplicaRole RoleIn(in ReplicaAssignment assignment, int nodeId) =>
        !assignment.Replicas.Contains(nodeId) ? ReplicaRole.None : assignment.Leader == nodeId ? ReplicaRole.Leader : ReplicaRole.Follower;

    /// <summary>From now on <see cref="PartitionReplica"/> decides the high watermark. The caller holds the lock, and the log is open.</summary>
    private void Replicate(SegmentedLog log, long highWatermark, long durableEnd)
    {
        var machine = new PartitionReplica(_services.Options.NodeId, highWatermark, durableEnd, log.NextOffset)
        {
            MaxLag = _services.Options.ReplicaMaxLag,
        };
        var replica = new ReplicaState(machine, log.End(), _services.Options.Logger);
        SetMinInSync(machine);
        machine.Assign(_assignment!.Value, _services.Options.Clock.Now);
        _replica = replica;
    }

    /// <summary>Reads min.insync.replicas and rpo.max from the topic's settings.</summary>
    internal void RefreshSettings()
    {
        RefreshOtherRegions();
        if (_replica is null)
        {
            return;
        }

        Settled settled;
        lock (_gate)
        {
            SetMinInSync(_replica.Machine);
            settled = Settle();
        }

        Complete(settled);
    }

    private void SetMinInSync(PartitionReplica machine) =>
        machine.MinInSync = Math.Min(Topic.Settings.MinInSyncReplicas, Math.Max(1, _assignment?.Replicas.Count ?? 1));

    /// <summary>
    /// Notes a follower's fetch: the follower has every record below the offset on disk. Returns false if this broker does not lead in that leader epoch, or does
    /// not know the follower; it may read so in the metadata right after. Do not call this under a fetch session's lock: it may complete produce requests and
    /// other fetches.
    /// </summary>
    /// <param name="lastFetchedEpoch">The epoch of the follower's last record; -1 if its log is empty.</param>
    /// <param name="logStart">The follower's log start offset.</param>
    internal bool OnFollowerFetch(int replicaId, long brokerEpoch, int leaderEpoch, long fetchOffset, int lastFetchedEpoch, long logStart = 0)
    {
        if (OpenOrNull() is not { } log || _replica is not { } replica)
        {
            return false;
        }

        Settled settled;
        FollowerFetch verdict;
        lock (_gate)
        {
            if (leaderEpoch != replica.Machine.LeaderEpoch)
            {
                return false;
            }

            if (_failure is not null || _isDeleted)
            {
                return replica.Machine.Role == ReplicaRole.Leader;
            }

            var hasDiverged = fetchOffset > replica.End.Offset || (lastFetchedEpoch >= 0 &&
                LeaderEpochs.HasDiverged(log.Epochs.EndOf(lastFetchedEpoch, LeaderEpoch, log.NextOffset), lastFetchedEpoch, fetchOffset));
            verdict = replica.Machine.Fetched(replicaId, brokerEpoch, fetchOffset, fetchOffset, hasDiverged, _services.Options.Clock.Now, logStart);
            settled = Settle();
        }

        Complete(settled);
        return verdict == FollowerFetch.Taken;
    }

    /// <inheritdoc cref="PartitionReplica.Stopped"/>
    internal void OnFollowerStopped(int replica, long brokerEpoch) => Step(machine => machine.Stopped(replica, brokerEpoch));

    /// <inheritdoc cref="PartitionReplica.Lacks"/>
    internal bool Lacks(int replica, long fetchOffset) => _replica?.Machine.Lacks(replica, fetchOffset) == true;

    /// <inheritdoc cref="PartitionReplica.FindFollower"/>
    internal int FindFollower(long fetchOffset, Func<int, bool> isWanted)
    {
        lock (_gate)
        {
            return _replica?.Machine.FindFollower(fetchOffset, isWanted) ?? -1;
        }
    }

    /// <summary>Removes followers from the ISR that have fallen behind, and repeats unanswered requests to the controller. Called at intervals.</summary>
    /// <param name="isActive">Whether a broker is registered and not fenced.</param>
    /// <param name="hasController">Whether a controller has answered this broker within the session timeout.</param>
    internal void TickReplica(Func<int, bool> isActive, bool hasController)
    {
        if (_replica is not { } replica || _role != ReplicaRole.Leader)
        {
            return;
        }

        Settled settled;
        lock (_gate)
        {
            replica.Machine.Tick(_services.Options.Clock.Now, isActive);
            replica.Machine.CheckContact(hasController);
            settled = Settle();
        }

        Complete(settled);
    }

    /// <summary>
    /// The controller accepted an ISR change. If a member leaves, the change takes effect with the metadata, which may also have a higher
    /// min.insync.replicas. With the old one, this leader could commit records alone, although the controller would still elect the replica that left.
    /// </summary>
    internal void OnIsrChanged(IsrChange change, int partitionEpoch) => Step(machine =>
    {
        if (change.InSync.Count > machine.InSync.Count)
        {
            machine.IsrChanged(change, partitionEpoch);
        }
    });

    /// <summary>The controller refused the ISR change, or did not answer.</summary>
    internal void OnIsrNotChanged(IsrChange change, IsrAnswer answer) =>
        Step(machine => machine.IsrNotChanged(change, answer, _services.Options.Clock.Now));

    private void Step(Action<PartitionReplica> step)
    {
        Settled settled;
        lock (_gate)
        {
            if (_replica is not { } replica)
            {
                return;
            }

            step(replica.Machine);
            settled = Settle();
        }

        Complete(settled);
    }

    /// <summary>The reason why this replica refuses records from clients now; null if it accepts them. The caller holds the lock.</summary>
    private AppendOutcome? RefuseAsReplica(bool acksAll)
    {
        if (_role != ReplicaRole.Leader || (acksAll && IsIsolated))
        {
            return AppendOutcome.Refused(ErrorCode.NotLeaderOrFollower);
        }

        return acksAll && _replica is { Machine: { HasEnoughInSync: false } machine }
            ? AppendOutcome.Refused(
                ErrorCode.NotEnoughReplicas, $"The ISR of {Name} has {machine.InSync.Count} members, min.insync.replicas is {machine.MinInSync}.")
            : null;
    }

    /// <summary>Called under the lock after batches were written. Followers may fetch them at once; they are committed when the ISR has them.</summary>
    private AfterAppend Appended(ReplicaState replica, SegmentedLog log, ICommitWaiter? waiter, int tag, bool acksAll)
    {
        replica.Appended(log.End());
        replica.Machine.Appended(log.NextOffset, isDurable: !_services.CommitsWhenDurable);
        var settled = Settle();
        return Await(log.NextOffset, waiter, tag, acksAll) with
        {
            MustEnqueue = _services.CommitsWhenDurable && WantFlush(),
            Grown = replica,
            Settled = settled,
        };
    }

    /// <summary>
    /// Publishes the newly committed records and collects the waiters to notify. Call it under the lock after every call of <see cref="PartitionReplica"/>.
    /// </summary>
    private Settled Settle()
    {
        if (_replica is not { } replica || _isDeleted || _failure is not null)
        {
            return default;
        }

        var machine = replica.Machine;
        var settled = new Settled { Ask = machine.TakeIsrChange() };
        if (replica.TakeCommitted() is { } committed && committed.Offset > _committed!.Offset)
        {
            _committed = committed;
            settled = settled with { IsReadable = true, Committed = _commitWaiters.TakeUpTo(committed.Offset) };
        }

        if (machine.Role != ReplicaRole.Leader)
        {
            return settled with { Refused = _commitWaiters.TakeAll(), Error = ErrorCode.NotLeaderOrFollower };
        }

        if (machine.IsIsolated)
        {
            // Consumers that wait for more records must look for the next leader too.
            return settled with { Refused = _commitWaiters.TakeAll(), Error = ErrorCode.NotLeaderOrFollower, IsReadable = true };
        }

        return machine.HasEnoughInSync ? settled : settled with { Refused = _commitWaiters.TakeAll(), Error = ErrorCode.NotEnoughReplicasAfterAppend };
    }

    /// <summary>Notifies the waiters. The caller holds no lock.</summary>
    private void Complete(in Settled settled)
    {
        CommitWaiters.Complete(settled.Committed, ErrorCode.None, _services.Options.Logger);
        CommitWaiters.Complete(settled.Refused, settled.Error, _services.Options.Logger);
        if (settled.IsReadable)
        {
            _readWaiters.CallAll();
            if (_replica is { HasHighWatermarkWaiter: true } replica)
            {
                replica.HasHighWatermarkWaiter = false;
                replica.FollowerWaiters.CallAll();
            }
        }

        if (settled.Ask is { } change)
        {
            _services.Options.OnIsrChange?.Invoke(this, change);
        }
    }

    /// <summary>The work that remains to be done outside the locks.</summary>
    private readonly record struct Settled
    {
        public CommitWait[]? Committed { get; init; }

        public CommitWait[]? Refused { get; init; }

        /// <summary>The error for the refused waiters.</summary>
        public ErrorCode Error { get; init; }

        public bool IsReadable { get; init; }

        public IsrChange? Ask { get; init; }
    }
}
