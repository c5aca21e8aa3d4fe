using Broker.Core.Replication;
using Broker.Node.Storage;
using Protocol.Wire;

namespace Broker.Node.Partitions;

/// <summary>
/// The partition as one of several replicas. <see cref="PartitionReplica"/> decides, and this class acts. If the only replica is on this broker, there is no
/// <see cref="PartitionReplica"/>, and every durable record is committed.
/// </summary>
internal sealed class PartitionReplication : PartitionPart
{
    /// <summary>The partition's state in the metadata; null while this broker has the only replica.</summary>
    private ReplicaAssignment? _assignment;

    /// <summary>Set once the partition has, or had, other replicas and the log is open.</summary>
    private volatile ReplicaState? _replica;

    private volatile ReplicaRole _role = ReplicaRole.Leader;
    private volatile int _leader;
    private volatile int _leaderEpoch;

    public PartitionReplication(Partition partition, in ReplicaAssignment assignment)
        : base(partition)
    {
        (_leader, _leaderEpoch) = (assignment.Leader, assignment.LeaderEpoch);
        if (!IsOnlyHere(assignment))
        {
            (_assignment, _role) = (assignment, RoleIn(assignment, Services.Options.NodeId));
        }
    }

    /// <summary>Null until the partition has, or had, other replicas and the log is open.</summary>
    public ReplicaState? State => _replica;

    /// <summary>This broker's role for the partition, as far as it knows.</summary>
    public ReplicaRole Role => _role;

    /// <summary>The leader's node id, as far as this broker knows; -1 if there is none.</summary>
    public int Leader => _leader;

    /// <summary>The leader epoch in the metadata log. The log's own epochs may be higher.</summary>
    public int AssignedEpoch => _leaderEpoch;

    /// <summary>Whether this broker leads as far as it knows, but there is probably another leader. See <see cref="PartitionReplica.IsIsolated"/>.</summary>
    public bool IsIsolated => _replica is { Machine.IsIsolated: true };

    /// <summary>
    /// Whether this broker must leave the ISR, so that acks=all does not wait for it and another broker leads: the log failed, or the disk refuses records.
    /// False if no other replica has every committed record.
    /// </summary>
    public bool MustLeave
    {
        get
        {
            lock (Log.Gate)
            {
                // ObjectDisposedException: the broker stops, and has handed its partitions over.
                return (Log.Failure is not (null or ObjectDisposedException) || (Log.IsRefused && (_role == ReplicaRole.Follower || MayHandOver))) && !Log.IsDeleted
                    && _assignment is { } assignment && assignment.InSync.Contains(Services.Options.NodeId)
                    && (assignment.InSync.Count > 1 || assignment.HasEligible);
            }
        }
    }

    /// <summary>The partition's state in the metadata that was applied last, for fetchers; null while this broker has the only replica.</summary>
    public ReplicaAssignment? Assignment
    {
        get
        {
            lock (Log.Gate)
            {
                return _assignment;
            }
        }
    }

    /// <summary>
    /// Whether a leader whose disk refuses records may leave. The other replicas must be enough for acks=all. And it leaves only once until its disk accepts records again:
    /// if all disks are full, it is soon back in the ISR, and the leaders would change without end. The caller holds the lock.
    /// </summary>
    private bool MayHandOver => !Log.HasHandedOver && _replica?.Machine is { Role: ReplicaRole.Leader } machine && machine.InSync.Count > machine.MinInSync;

    /// <summary>Raises the leader epoch after this broker was elected again.</summary>
    public void RaiseLeaderEpoch(int leaderEpoch) => _leaderEpoch = Math.Max(_leaderEpoch, leaderEpoch);

    /// <summary>Finds out how much of a log that was just opened is committed. The caller holds the lock.</summary>
    public void Opened(SegmentedLog log)
    {
        if (_assignment is null)
        {
            Commits.Publish(log.End());
            return;
        }

        // Only records that the whole ISR has are committed. The leader will send the current high watermark.
        var stored = log.EndAt(Math.Clamp(Services.Directory.HighWatermark(Name), Log.StartOffset, log.NextOffset), Topic.Settings.IndexIntervalBytes);
        Replicate(log, stored.Offset, log.NextOffset);

        // If this is the only replica, its whole log is committed, even above the stored high watermark.
        Commits.Publish(_replica!.TakeCommitted() is { } more && more.Offset > stored.Offset ? more : stored);
        _role = _replica.Machine.Role;
    }

    /// <summary>Calls <see cref="IReadWaiter.OnReadable"/> once when the log grows beyond an offset, or when this broker does not lead.</summary>
    /// <param name="knownHighWatermark">Also calls the waiter when the high watermark is higher than this.</param>
    public void AddFollowerWaiter(IReadWaiter waiter, long seenEnd, long knownHighWatermark)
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

                return Log.IsDeleted || _role != ReplicaRole.Leader || replica.End.Offset > seenEnd || Partition.FollowersHighWatermark > knownHighWatermark;
            });
        }
    }

    /// <summary>
    /// Applies the partition's metadata. When this broker stops leading, waiting producers get an error. Returns false if nothing changed, which is always so
    /// while this broker has the only replica.
    /// </summary>
    public bool Assign(in ReplicaAssignment assignment)
    {
        var nodeId = Services.Options.NodeId;
        Settled settled;
        lock (Log.Gate)
        {
            // First the limit: no follower may read the removed records in the new leader epoch.
            Partition.Mirror.LimitFollowers(assignment);
            RaiseLeaderEpoch(assignment.LeaderEpoch);
            if (_assignment is null ? IsOnlyHere(assignment) : _assignment == assignment)
            {
                return false;
            }

            Log.HasHandedOver |= Log.IsRefused && _role == ReplicaRole.Leader && assignment.Leader != nodeId;

            // The next append shows whether the disk still refuses records.
            Log.IsRefused = false;
            _assignment = assignment;
            if (_replica is { } replica)
            {
                // The same metadata may have a higher min.insync.replicas. With the old one, this leader could commit records alone, although the controller would
                // still elect a replica that lacks them.
                SetMinInSync(replica.Machine);
                replica.Machine.Assign(assignment, Services.Options.Clock.Now);
            }
            else if (Log.Current is { } log)
            {
                Replicate(log, Commits.End.Offset, Services.CommitsWhenDurable ? Commits.End.Offset : log.NextOffset);
            }

            // Readers hold no lock: when they see the new role, they must also see the high watermark that belongs to it.
            settled = Commits.Settle();
            _leader = assignment.Leader;
            _role = _replica?.Machine.Role ?? RoleIn(assignment, nodeId);
        }

        Commits.Complete(settled);

        // Waiting fetches must go to the new leader, or begin again in the new leader epoch.
        Commits.ReadWaiters.CallAll();
        _replica?.FollowerWaiters.CallAll();
        return true;
    }

    /// <summary>Reads min.insync.replicas and rpo.max from the topic's settings.</summary>
    public void RefreshSettings()
    {
        Partition.Rpo.Refresh();
        if (_replica is null)
        {
            return;
        }

        Settled settled;
        lock (Log.Gate)
        {
            SetMinInSync(_replica.Machine);
            settled = Commits.Settle();
        }

        Commits.Complete(settled);
    }

    /// <summary>
    /// Notes a follower's fetch: the follower has every record below the offset on disk. Returns false if this broker does not lead in that leader epoch, or does
    /// not know the follower; it may read so in the metadata right after. Do not call this under a fetch session's lock: it may complete produce requests and
    /// other fetches.
    /// </summary>
    /// <param name="lastFetchedEpoch">The epoch of the follower's last record; -1 if its log is empty.</param>
    /// <param name="logStart">The follower's log start offset.</param>
    public bool OnFollowerFetch(int replicaId, long brokerEpoch, int leaderEpoch, long fetchOffset, int lastFetchedEpoch, long logStart = 0)
    {
        if (Partition.OpenOrNull() is not { } log || _replica is not { } replica)
        {
            return false;
        }

        Settled settled;
        FollowerFetch verdict;
        lock (Log.Gate)
        {
            if (leaderEpoch != replica.Machine.LeaderEpoch)
            {
                return false;
            }

            if (!Log.IsUsable)
            {
                return replica.Machine.Role == ReplicaRole.Leader;
            }

            var hasDiverged = fetchOffset > replica.End.Offset || (lastFetchedEpoch >= 0 &&
                LeaderEpochs.HasDiverged(log.Epochs.EndOf(lastFetchedEpoch, Partition.LeaderEpoch, log.NextOffset), lastFetchedEpoch, fetchOffset));
            verdict = replica.Machine.Fetched(replicaId, brokerEpoch, fetchOffset, fetchOffset, hasDiverged, Services.Options.Clock.Now, logStart);
            settled = Commits.Settle();
        }

        Commits.Complete(settled);
        return verdict == FollowerFetch.Taken;
    }

    /// <inheritdoc cref="PartitionReplica.Stopped"/>
    public void OnFollowerStopped(int replica, long brokerEpoch) => Step(machine => machine.Stopped(replica, brokerEpoch));

    /// <inheritdoc cref="PartitionReplica.FindFollower"/>
    public int FindFollower(long fetchOffset, Func<int, bool> isWanted)
    {
        lock (Log.Gate)
        {
            return _replica?.Machine.FindFollower(fetchOffset, isWanted) ?? -1;
        }
    }

    /// <summary>Removes followers from the ISR that have fallen behind, and repeats unanswered requests to the controller. Called at intervals.</summary>
    /// <param name="isActive">Whether a broker is registered and not fenced.</param>
    /// <param name="hasController">Whether a controller has answered this broker within the session timeout.</param>
    public void TickReplica(Func<int, bool> isActive, bool hasController)
    {
        if (_replica is not { } replica || _role != ReplicaRole.Leader)
        {
            return;
        }

        Settled settled;
        lock (Log.Gate)
        {
            replica.Machine.Tick(Services.Options.Clock.Now, isActive);
            replica.Machine.CheckContact(hasController);
            settled = Commits.Settle();
        }

        Commits.Complete(settled);
    }

    /// <summary>
    /// The controller accepted an ISR change. If a member leaves, the change takes effect with the metadata, which may also have a higher
    /// min.insync.replicas. With the old one, this leader could commit records alone, although the controller would still elect the replica that left.
    /// </summary>
    public void OnIsrChanged(IsrChange change, int partitionEpoch) => Step(machine =>
    {
        if (change.InSync.Count > machine.InSync.Count)
        {
            machine.IsrChanged(change, partitionEpoch);
        }
    });

    /// <summary>The controller refused the ISR change, or did not answer.</summary>
    public void OnIsrNotChanged(IsrChange change, IsrAnswer answer) =>
        Step(machine => machine.IsrNotChanged(change, answer, Services.Options.Clock.Now));

    /// <summary>The reason why this replica refuses records from clients now; null if it accepts them. The caller holds the lock.</summary>
    public AppendOutcome? RefuseAppend(bool acksAll)
    {
        var machine = _replica?.Machine;
        return CommitRule.RefusalOfAppend(_role, machine, acksAll) switch
        {
            ErrorCode.None => null,
            ErrorCode.NotEnoughReplicas => AppendOutcome.Refused(
                ErrorCode.NotEnoughReplicas, $"The ISR of {Name} has {machine!.InSync.Count} members, min.insync.replicas is {machine.MinInSync}."),
            var error => AppendOutcome.Refused(error),
        };
    }

    /// <summary>Notes the high watermark of a replicated log, so that the partition starts with it after a restart.</summary>
    public void NoteHighWatermark()
    {
        lock (Log.Gate)
        {
            if (_replica is not null && !Log.IsDeleted)
            {
                Services.Directory.SetHighWatermark(Name, Commits.End.Offset);
            }
        }
    }

    private bool IsOnlyHere(in ReplicaAssignment assignment) =>
        assignment.Replicas.Count == 1 && assignment.Leader == Services.Options.NodeId;

    private static ReplicaRole RoleIn(in ReplicaAssignment assignment, int nodeId) =>
        !assignment.Replicas.Contains(nodeId) ? ReplicaRole.None : assignment.Leader == nodeId ? ReplicaRole.Leader : ReplicaRole.Follower;

    /// <summary>From now on <see cref="PartitionReplica"/> decides the high watermark. The caller holds the lock, and the log is open.</summary>
    private void Replicate(SegmentedLog log, long highWatermark, long durableEnd)
    {
        var machine = new PartitionReplica(Services.Options.NodeId, highWatermark, durableEnd, log.NextOffset)
        {
            MaxLag = Services.Options.ReplicaMaxLag,
        };
        var replica = new ReplicaState(machine, log.End(), Services.Options.Logger);
        SetMinInSync(machine);
        machine.Assign(_assignment!.Value, Services.Options.Clock.Now);
        _replica = replica;
    }

    private void SetMinInSync(PartitionReplica machine) =>
        machine.MinInSync = CommitRule.MinInSync(Topic.Settings.MinInSyncReplicas, _assignment?.Replicas.Count ?? 1);

    private void Step(Action<PartitionReplica> step)
    {
        Settled settled;
        lock (Log.Gate)
        {
            if (_replica is not { } replica)
            {
                return;
            }

            step(replica.Machine);
            settled = Commits.Settle();
        }

        Commits.Complete(settled);
    }
}
