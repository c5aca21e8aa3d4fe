using System.Collections.Immutable;
using Kernel.Machines;

namespace Consensus;

// The leader: answers fetches, advances the high watermark, and resigns if it loses contact with the majority.
public sealed partial class RaftMachine
{
    private readonly List<Progress> _replicas = [];
    private long _epochStart = long.MaxValue;
    private Instant _leaderSince;
    private Instant _beginAt;
    private Instant _checkAt;
    private Instant _heldUntil = Never;

    /// <summary>The progress of the replicas that fetch from this leader, voters and observers.</summary>
    public IEnumerable<ReplicaProgress> Replicas =>
        _replicas.Select(r => new ReplicaProgress(r.Key, Log.Config.Has(r.Key), r.End, r.HasFetched ? r.FetchedAt : null, r.Level));

    private static Instant Never => new(long.MaxValue);

    private Instant LeaderDeadline => Earlier(_heldUntil, Earlier(_beginAt, _checkAt));

    private void BecomeLeader()
    {
        LeaveRole();
        (Role, Leader) = (RaftRole.Leader, Log.Config.Find(_self.Key.Id) ?? _self);
        (_epochStart, _leaderSince, _heldUntil, _awaitsAllUntil) = (Log.End, _now.Monotonic, Never, null);
        _checkAt = _now.Monotonic + (_settings.FetchTimeout / 2);
        if (IsWholeQuorum)
        {
            // Everything on this disk is committed, so the last entry counts as one of this epoch. Without a first write, the replica can also start on a full disk.
            _epochStart--;
            AdvanceHighWatermark();
        }
        else
        {
            Append(new LogEntry(Epoch, EntryKind.LeaderChange, default));
        }

        RaiseLevel();
        BeginEpoch();
    }

    /// <summary>Ends the current role.</summary>
    private void LeaveRole()
    {
        (_fetchedSnapshot, _hasFetched, _hasMore, _isStreaming, _heldUntil) = (null, false, false, false, Never);

        // Answer the held fetches, so that followers look for the next leader at once instead of after their timeout.
        Role = RaftRole.Unattached;
        foreach (var replica in _replicas)
        {
            if (replica.Held is { } held)
            {
                Respond(replica.Node, new RaftMessage.FetchResponse(held.Number, FetchError.NotLeader, Epoch, null, HighWatermark, null, null, []));
            }
        }

        _replicas.Clear();
        _epochStart = long.MaxValue;
    }

    private void Resign()
    {
        var others = Log.Config.Voters.Where(v => v.Key != _self.Key).ToList();
        ImmutableArray<ReplicaKey> candidates = [.. others.Select(v => v.Key).OrderByDescending(k => ProgressOf(k).End)];
        foreach (var voter in others)
        {
            Send(voter.Key.Id, voter.Endpoint, new RaftMessage.EndQuorumEpochRequest(_self.Key, Epoch, candidates));
        }

        BecomeUnattached(Epoch);
        _electionAt += 2 * _settings.ElectionTimeout;
    }

    private void OnLeaderDeadline()
    {
        var at = _now.Monotonic;
        if (at >= _heldUntil)
        {
            AnswerFetches();
        }

        if (at >= _beginAt)
        {
            BeginEpoch();
        }

        if (at >= _checkAt)
        {
            _checkAt = at + (_settings.FetchTimeout / 2);
            CheckQuorum();
        }
    }

    /// <summary>Tells voters that do not fetch who leads. Repeated, because messages may be lost.</summary>
    private void BeginEpoch()
    {
        _beginAt = _now.Monotonic + (_settings.FetchTimeout / 2);
        foreach (var voter in Log.Config.Voters)
        {
            if (voter.Key != _self.Key && ProgressOf(voter.Key) is var progress
                && !IsInTouch(progress))
            {
                Send(voter.Key.Id, voter.Endpoint, new RaftMessage.BeginQuorumEpochRequest(Leader!, voter.Key, Epoch));
            }
        }
    }

    private void CheckQuorum()
    {
        var reached = 0;
        foreach (var voter in Log.Config.Voters)
        {
            reached += voter.Key == _self.Key || ProgressOf(voter.Key).FetchedAt + (1.5 * _settings.FetchTimeout) > _now.Monotonic ? 1 : 0;
        }

        if (reached < Log.Config.Majority)
        {
            Resign();
            return;
        }

        _replicas.RemoveAll(r => r.Held is null && r.FetchedAt + _settings.ObserverTimeout < _now.Monotonic && !Log.Config.Has(r.Key));
        RaiseLevel();
    }

    private void OnFetchRequest(int from, RaftMessage.FetchRequest request)
    {
        if (request.Epoch > Epoch)
        {
            BecomeUnattached(request.Epoch);
        }

        if (!Serves(request) || request.Mode.HasFlag(FetchMode.Ahead))
        {
            Respond(from, ResponseTo(request));
            return;
        }

        var replica = ProgressOf(request.Replica);
        if (request.Mode.HasFlag(FetchMode.Probe))
        {
            Respond(from, ResponseTo(request));
        }
        else
        {
            (replica.Node, replica.Held, replica.HeldUntil) = (from, request, _now.Monotonic + _settings.MaxFetchWait);
        }

        var committed = HighWatermark;
        (replica.FetchedAt, replica.HasFetched, replica.Level) = (_now.Monotonic, true, request.Level);
        if (Role == RaftRole.Leader && IsSameLog(request))
        {
            replica.End = Math.Max(replica.End, request.Offset);
            AdvanceHighWatermark();
        }

        if (Role == RaftRole.Leader && _settings.IsDistant && HighWatermark > committed)
        {
            // Replicas near the leader have acknowledged the entries long before the majority, and wait for the commit.
            AnswerFetches();
        }
        else if (Role == RaftRole.Leader)
        {
            Answer(replica);
            _heldUntil = replica.Held is null ? _heldUntil : Earlier(_heldUntil, replica.HeldUntil);
        }
    }

    private bool IsSameLog(RaftMessage.FetchRequest request) =>
        request.Offset >= Log.Start && Log.EndOf(request.LastEpoch) is { } end && end.Epoch == request.LastEpoch && end.Offset >= request.Offset;

    private void AnswerFetches()
    {
        _heldUntil = Never;
        foreach (var replica in _replicas)
        {
            Answer(replica);
            _heldUntil = replica.Held is null ? _heldUntil : Earlier(_heldUntil, replica.HeldUntil);
        }
    }

    /// <summary>Answers a held fetch if there are new entries, a new high watermark or an error, or if the replica has waited long enough.</summary>
    private void Answer(Progress replica)
    {
        if (replica.Held is not { } request)
        {
            return;
        }

        var isUpToDate = Serves(request) && request.Level >= Log.Config.Level && IsPrefix(request)
            && request.Offset >= ServedEnd && request.HighWatermark >= HighWatermark;
        if (!isUpToDate || _now.Monotonic >= replica.HeldUntil)
        {
            replica.Held = null;
            Respond(replica.Node, ResponseTo(request));
        }
    }

    private RaftMessage.FetchResponse ResponseTo(RaftMessage.FetchRequest request)
    {
        var response = new RaftMessage.FetchResponse(request.Number, FetchError.None, Epoch, Leader, HighWatermark, null, null, []);
        if (!Serves(request))
        {
            return response with { Error = FetchError.NotLeader };
        }

        if (request.Level < Log.Config.Level)
        {
            return response with { Error = FetchError.LevelNotSupported };
        }

        if (request.Mode.HasFlag(FetchMode.Probe))
        {
            return response;
        }

        var (maxBytes, more) = request.Mode.HasFlag(FetchMode.InParts)
            ? (_settings.PartBytes, FetchMode.More)
            : (_settings.MaxFetchBytes, FetchMode.None);
        if (!IsPrefix(request))
        {
            return request.Offset >= Log.Start && Log.EndOf(request.LastEpoch) is { } diverging
                ? response with { Diverging = diverging }
                : response with { Snapshot = SnapshotPosition, Mode = more };
        }

        // Send only entries that are durable here. Otherwise other replicas could have an entry that the leader's disk refuses later.
        var entries = Log.Read(request.Offset, ServedEnd, maxBytes);
        return response with { Entries = entries, Mode = request.Offset + entries.Length < ServedEnd ? more : FetchMode.None };
    }

    private long ServedEnd => Has(PlantedBug.LeaderCountsItsUnsyncedEnd) ? Log.End : _durableEnd;

    /// <summary>
    /// Advances the high watermark to the end that a majority of voters has on disk. Only an entry of the leader's own epoch commits the entries before it: an
    /// entry of an older epoch may still be truncated, even if a majority has it.
    /// </summary>
    private void AdvanceHighWatermark()
    {
        var config = Log.Config;
        Span<long> ends = stackalloc long[config.Voters.Length];
        for (var i = 0; i < ends.Length; i++)
        {
            var key = config.Voters[i].Key;
            ends[i] = key == _self.Key ? ServedEnd : ProgressOf(key).End;
        }

        ends.Sort();
        var committed = Has(PlantedBug.CommitsWhatOneReplicaHas) ? ends[^1] : ends[^Math.Min(MajorityOf(config), ends.Length)];
        if (Has(PlantedBug.ObserversCommit))
        {
            committed = Math.Max(committed, _replicas.Where(r => !config.Has(r.Key)).Select(r => r.End).DefaultIfEmpty().Max());
        }

        if (committed > _epochStart || Has(PlantedBug.CommitsEntriesOfOlderEpochs))
        {
            MoveHighWatermark(committed);
        }

        // A leader that is not a voter resigns, but only after a majority of the voters has its log.
        if (!IsVoter && IsEstablishedLeader && Log.ConfigEnd <= HighWatermark)
        {
            Resign();
        }
    }

    private bool IsInTouch(Progress replica) => replica.HasFetched && replica.FetchedAt + _settings.FetchTimeout > _now.Monotonic;

    private Progress ProgressOf(ReplicaKey key)
    {
        foreach (var replica in _replicas)
        {
            if (replica.Key == key || (Has(PlantedBug.DirectoryIsIgnored) && replica.Key.Id == key.Id))
            {
                return replica;
            }
        }

        var added = new Progress(key) { FetchedAt = _now.Monotonic };
        _replicas.Add(added);
        return added;
    }

    private sealed class Progress(ReplicaKey key)
    {
        public ReplicaKey Key { get; } = key;

        /// <summary>Every entry before this offset is durable on the replica and equal to the leader's.</summary>
        public long End { get; set; }

        public int Node { get; set; } = key.Id;

        public int Level { get; set; }

        public bool HasFetched { get; set; }

        /// <summary>The time of the last fetch. Before the first fetch: when the leader started to wait for it.</summary>
        public Instant FetchedAt { get; set; }

        /// <summary>The fetch that the leader has not answered yet.</summary>
        public RaftMessage.FetchRequest? Held { get; set; }

        public Instant HeldUntil { get; set; }
    }
}

/// <summary>A replica's progress, as its leader knows it.</summary>
/// <param name="End">Every entry before this offset is durable on the replica.</param>
/// <param name="FetchedAt">The last fetch; null: none since the leader was elected.</param>
/// <param name="Level">The newest feature level that the replica can read.</param>
public sealed record ReplicaProgress(ReplicaKey Key, bool IsVoter, long End, Instant? FetchedAt, int Level);
