using Kernel.Machines;
using Protocol.Wire;

namespace Broker.Core.Sharing;

/// <summary>
/// One partition as one share group reads it (KIP-932), on the partition's leader. Locks are only in memory. Everything else is stored at the group's coordinator, with one call at
/// a time: an acknowledgement is answered when it is stored, and a record is done only after its dead letter is. The host calls <see cref="Advance"/> after each other method, and
/// at the <see cref="Deadline"/>. Not thread-safe.
/// </summary>
/// <param name="firstOffset">Where the group begins if it has no start offset yet.</param>
public sealed class SharePartition(long firstOffset, ShareSettings settings)
{
    /// <summary>How long the coordinator keeps a partition's turn after its last call.</summary>
    public static readonly TimeSpan TurnDuration = TimeSpan.FromSeconds(30);

    // The partition is not told when its start offset is set or lowered. It finds out with its next call.
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan CallPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan ParkPause = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DemandLasts = TimeSpan.FromSeconds(1);

    private readonly Queue<(long Revision, long Request)> _acknowledgements = new();
    private readonly List<ShareEffect> _effects = [];

    // The members of which a lock has expired. Their answers for records that are done may be about a delivery to another member.
    private readonly HashSet<string> _late = new(StringComparer.Ordinal);
    private ShareDeliveries? _deliveries;
    private ShareCall? _calling;
    private Instant _calledAt;
    private Instant _nextCall;
    private Instant _nextPark;
    private Instant _demandUntil;
    private long _epoch;
    private long _revision;
    private long _stored;
    private long _checkAfter = -1;
    private IReadOnlyList<RecordRun> _toPark = [];
    private bool _isParking;
    private bool _hasTurn;

    /// <summary>The host replaces them when they change.</summary>
    public ShareSettings Settings { get; set; } = settings;

    /// <summary>Why the partition has ended; none while it serves. A new one must read the state again.</summary>
    public ErrorCode Failure { get; private set; }

    /// <summary>When to call <see cref="Advance"/> at the latest.</summary>
    public Instant? Deadline { get; private set; }

    /// <summary>Whether nothing is lost if the host drops the partition now.</summary>
    public bool IsIdle => Failure != ErrorCode.None
        || _deliveries is null
        || (_calling is null && _stored == _revision && !_hasTurn && !_deliveries.Window.Stretches.Any(IsInProgress));

    /// <summary>The offset after the last record that was delivered; -1 until the state is read.</summary>
    public long End => _deliveries?.Window.End ?? -1;

    /// <summary>A member begins to read. The start offset may have been set while the group was empty, so no records are delivered until the coordinator confirms the state.</summary>
    public void Check() => _checkAfter = _deliveries is null ? -1 : ++_revision;

    /// <summary>The offset from which the host should read the log for a member; null if the member cannot get records now.</summary>
    /// <param name="isAlone">Set if the member must get no records of other partitions with these.</param>
    public long? NextOffset(string member, Now now, out bool isAlone)
    {
        isAlone = false;
        if (Failure != ErrorCode.None || _deliveries is not { } deliveries || _stored < _checkAfter)
        {
            return null;
        }

        _demandUntil = now.Monotonic + DemandLasts;
        var (available, attempt) = (deliveries.FirstAvailable, deliveries.LastAttempts(Settings).FirstOrDefault());
        isAlone = available is { } first && ShareDeliveries.NeedsTurn(first, Settings);

        // A turn that is being given back, or that the coordinator may have given to another partition, does not count.
        var hasTurn = _hasTurn && _calling?.WantsTurn != false && now.Monotonic - _calledAt < TurnDuration / 2;
        return attempt?.Member == member || (isAlone && (attempt is not null || !hasTurn)) ? null
            : available?.First ?? (deliveries.Window.InFlight < Settings.MaxInFlight ? deliveries.Window.End : null);
    }

    /// <summary>Locks records for a member.</summary>
    /// <param name="from">What <see cref="NextOffset"/> has just returned.</param>
    /// <param name="batches">The batches from there on, in the order of the log.</param>
    /// <param name="isStrict">Whether <paramref name="maxRecords"/> holds even within a batch.</param>
    public List<AcquiredRecords> Acquire(string member, long from, IReadOnlyList<LoggedBatch> batches, int maxRecords, bool isStrict, Now now)
    {
        var acquired = _deliveries!.Acquire(from, batches, LockFor(member, now), maxRecords, isStrict, Settings);
        _revision += batches.Any(static batch => !batch.IsDeliverable) || (batches.Count > 0 && batches[0].First > from) ? 1 : 0;
        return acquired;
    }

    /// <summary>Acknowledges all records, or none. The answer is an effect.</summary>
    public void Acknowledge(long request, string member, IReadOnlyList<Acknowledgement> acknowledgements, Now now)
    {
        Expire(now);
        if (!Settings.AllowsRenewal && acknowledgements.Any(static ack => ack.Type == AcknowledgeType.Renew))
        {
            _effects.Add(new ShareEffect.Answer(request, ErrorCode.InvalidRecordState, "The group does not allow renewals: share.renew.acknowledge.enable is false."));
        }
        else if (Failure != ErrorCode.None || (_late.Contains(member) && acknowledgements.Any(ack => ack.First < _deliveries!.Window.Start))
            || _deliveries?.TryAcknowledge(acknowledgements, LockFor(member, now), Settings) != true)
        {
            _effects.Add(NotHeld(request));
        }
        else
        {
            _acknowledgements.Enqueue((Settings.Bug == ShareBug.AnsweredBeforeStored ? _revision++ : ++_revision, request));
            _effects.Add(new ShareEffect.Wake());
        }
    }

    /// <summary>A member's session has ended. Its records become available, and their deliveries count.</summary>
    public void Release(string member)
    {
        _late.Remove(member);
        Abandon(held => held.Member == member);
    }

    /// <summary>The log has other bounds than the group expects: retention has deleted records, or the log has lost its end.</summary>
    /// <param name="end">Null if a shorter log will get its records again.</param>
    public void Confine(long start, long? end)
    {
        if (_deliveries?.Window is not { } window)
        {
            return;
        }

        if (end < window.End)
        {
            window.Cut(end.Value);
            (_toPark, _revision) = ([], _revision + 1);
        }

        if (start > window.Start && (start > window.End || window.Within(window.Start, start - 1).Any(static stretch => stretch.CanBeAcquired)))
        {
            window.Extend(start);
            window.Change([(window.Start, start - 1, static stretch => stretch.CanBeAcquired ? stretch.AsDone() : stretch)]);
            _revision++;
        }
    }

    /// <summary>The coordinator has answered a call, or the call has failed.</summary>
    public void OnAnswer(ShareAnswer answer, Now now)
    {
        var call = _calling!;
        _calling = null;
        if (answer.Error is ErrorCode.FencedStateEpoch or ErrorCode.GroupIdNotFound)
        {
            Fail(answer.Error);
        }
        else if (answer.Error != ErrorCode.None || Failure != ErrorCode.None)
        {
            (_nextCall, _hasTurn, _revision) = (now.Monotonic + CallPause, false, _revision + (call.IsRead ? 0 : 1));
        }
        else
        {
            if (call.IsRead)
            {
                (_deliveries, _epoch) = (new(new(answer.StartOffset, answer.State!.Runs)), answer.State.Epoch);
            }

            (_stored, _hasTurn) = (call.State.Revision, answer.HasTurn);
            _toPark = [.. (answer.State ?? call.State).Runs.Where(static run => run.State is RecordState.Rejected or RecordState.Exhausted)];
            _effects.Add(new ShareEffect.Wake());
        }
    }

    /// <summary>Dead letters were stored.</summary>
    /// <param name="runs">The records that have one now; none after a failure.</param>
    public void OnParked(IReadOnlyList<RecordRun> runs, Now now)
    {
        _isParking = false;
        runs = Settings.Bug == ShareBug.SkippedBeforeParked ? _toPark : runs;
        if (runs.Count == 0)
        {
            _nextPark = now.Monotonic + ParkPause;
            return;
        }

        _deliveries!.Window.Change(runs.Select(static run => (run.First, run.Last, (Func<Stretch, Stretch>)(static stretch => stretch.AwaitsDeadLetter ? stretch.AsDone() : stretch))));
        _revision++;
    }

    /// <summary>Ends the partition, for example because another broker leads. Acknowledgements that wait may be stored or not.</summary>
    public void Fail(ErrorCode error)
    {
        Failure = Failure == ErrorCode.None ? error : Failure;
        while (_acknowledgements.TryDequeue(out var waiting))
        {
            _effects.Add(error == ErrorCode.NotLeaderOrFollower ? new ShareEffect.Answer(waiting.Request, error) : NotHeld(waiting.Request));
        }

        _effects.Add(new ShareEffect.Wake());
    }

    /// <summary>Lets locks expire, and hands over all effects.</summary>
    public void Advance(Now now, Outbox<ShareEffect> outbox)
    {
        Deadline = null;
        if (Failure == ErrorCode.None)
        {
            Expire(now);
            while (_acknowledgements.TryPeek(out var waiting) && waiting.Revision <= _stored)
            {
                _effects.Add(new ShareEffect.Answer(_acknowledgements.Dequeue().Request, ErrorCode.None));
            }

            CallIfDue(now.Monotonic);
            ParkIfDue(now.Monotonic);
            WakeAt(Settings.Bug == ShareBug.LocksStay ? null : _deliveries?.FirstExpiry);
        }

        _effects.ForEach(outbox.Add);
        _effects.Clear();
    }

    private static ShareEffect.Answer NotHeld(long request) => new(
        request, ErrorCode.InvalidRecordState, "The member does not hold these records. Their lock has expired, or it never had one. They may be delivered again.");

    /// <summary>Without a dead-letter topic, a stored record may wait for ever, also after its group was deleted.</summary>
    private bool IsInProgress(Stretch stretch) =>
        stretch.Lock is not null || (stretch.AwaitsDeadLetter && Settings.DeadLetterTopic.Length > 0);

    private RecordLock LockFor(string member, Now now) => new(member, now.Monotonic + TimeSpan.FromMilliseconds(Settings.LockMs));

    private void Expire(Now now)
    {
        if (_deliveries?.FirstExpiry <= now.Monotonic && Settings.Bug != ShareBug.LocksStay)
        {
            _late.UnionWith(_deliveries.Window.Stretches.Where(stretch => stretch.Lock?.Until <= now.Monotonic).Select(static stretch => stretch.Lock!.Member));
            Abandon(held => held.Until <= now.Monotonic);
        }
    }

    private void Abandon(Func<RecordLock, bool> isOver)
    {
        if (_deliveries?.Abandon(isOver, Settings) == true)
        {
            _revision++;
            _effects.Add(new ShareEffect.Wake());
        }
    }

    private void CallIfDue(Instant now)
    {
        if (_calling is not null)
        {
            return;
        }

        var (isInDemand, isAttempting) = (now < _demandUntil, _deliveries?.LastAttempts(Settings).Any() == true);
        var wantsTurn = isAttempting || (isInDemand && _deliveries?.FirstAvailable is { } first && ShareDeliveries.NeedsTurn(first, Settings));
        Instant? due = _deliveries is null || _revision > _stored || (_hasTurn && !wantsTurn) ? _nextCall
            : wantsTurn && !_hasTurn ? _calledAt + CallPause
            : isInDemand || _hasTurn ? _calledAt + CheckInterval
            : null;
        if (due <= now)
        {
            _calling = new(_deliveries is null, _deliveries?.Window.Start ?? firstOffset, new(_epoch, _deliveries is null ? 0 : _revision, Runs()), wantsTurn);
            _calledAt = now;
            _effects.Add(new ShareEffect.Call(_calling));
            return;
        }

        WakeAt(due);
        WakeAt(_hasTurn && isInDemand ? _demandUntil : null);
    }

    /// <summary>Only records that are stored as rejected or exhausted are parked. Otherwise another leader could deliver a record that has a dead letter.</summary>
    private void ParkIfDue(Instant now)
    {
        if (_isParking || _toPark.Count == 0)
        {
            return;
        }

        _toPark = [.. _toPark.SelectMany(run => _deliveries!.Window.Within(run.First, run.Last)).Where(static s => s.AwaitsDeadLetter).Select(ToRun)];
        if (_toPark.Count > 0 && now < _nextPark)
        {
            WakeAt(_nextPark);
        }
        else if (_toPark.Count > 0)
        {
            _isParking = true;
            _effects.Add(new ShareEffect.Park(_toPark));
        }
    }

    private static RecordRun ToRun(Stretch stretch) => new(stretch.First, stretch.Last, stretch.State, stretch.Deliveries);

    /// <summary>An acquired record is stored as it was before. So a delivery that a change of the leader interrupts does not count.</summary>
    private List<RecordRun> Runs() => [.. (_deliveries?.Window.Stretches ?? [])
        .Select(stretch => ToRun(stretch.Lock is not null && Settings.Bug == ShareBug.AcquiredStoredAsDone ? stretch.AsDone() : stretch))
        .Where(static run => run is not { State: RecordState.Available, Deliveries: 0 })];

    private void WakeAt(Instant? time) => Deadline = Deadline is null || time < Deadline ? time ?? Deadline : Deadline;
}
