using Broker.Core.Groups;
using Broker.Core.Groups.Modern;
using Broker.Core.Sharing;
using Broker.Node.Partitions;
using Broker.Node.Waiting;
using Kernel.Machines;
using Protocol.Transport.Files;
using Protocol.Wire;

namespace Broker.Node.Sharing;

/// <summary>
/// Runs the <see cref="SharePartition"/> of one group and one partition that this broker leads. It is dropped when it fails, when another broker leads, and when no session
/// reads it and nothing is left to store. Thread-safe.
/// </summary>
internal sealed class SharedLog(ShareBroker shares, string groupId, Partition partition) : WheelTimer, IReadWaiter
{
    /// <summary>Members allow 50 MB, but acquire few records. All that a fetch may return of a partition has to be in memory.</summary>
    private const int MaxReadBytes = 4 * 1024 * 1024;

    private static readonly TimeSpan ProblemLifetime = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Outbox<ShareEffect> _outbox = new();
    private readonly Dictionary<long, TaskCompletionSource<(ErrorCode, string?)>> _acknowledging = [];
    private readonly int _leaderEpoch = partition.AssignedEpoch;
    private volatile ShareSession[] _sessions = [];
    private SharePartition? _machine;
    private ColdReader? _reader;
    private Task<long>? _search;
    private Instant? _scheduledFor;
    private long _requests;
    private long _deadLetterBytes;
    private int _isWatching;
    private volatile bool _isDropped;
    private volatile Parking? _parking;
    private SentLetters? _sentLetters;
    private ReadingTenant _tenant = new("", Alias: null, IsHeld: false);

    public string GroupId => groupId;

    public string Topic => partition.Topic.Name;

    /// <summary>The topic's qualified name in the group's tenant, which may have attached it under an alias.</summary>
    public string TopicOfGroup => _tenant is { Alias: { } alias } tenant ? tenant.Prefix + alias : Topic;

    public PartitionId Id { get; } = new(partition.Topic.Id, partition.Index);

    /// <summary>A session that still reads the partition must attach to a new log.</summary>
    public bool IsDropped => _isDropped;

    /// <summary>
    /// Why the last dead letters could not be stored; null if they were. Only members cause new attempts, so without them it is soon
    /// outdated: the topic may have been repaired.
    /// </summary>
    public string? DeadLetterProblem => _parking is { } last && shares.Clock.Monotonic - last.At < ProblemLifetime ? last.Problem : null;

    /// <summary>Returns false if the log is dropped.</summary>
    public bool TryAttach(ShareSession session)
    {
        lock (_gate)
        {
            _sessions = _isDropped ? [] : [.. _sessions, session];
            _machine?.Check();
            return !_isDropped;
        }
    }

    public void Detach(ShareSession session)
    {
        lock (_gate)
        {
            _sessions = Array.FindAll(_sessions, other => other != session);
            Advance();
        }
    }

    /// <summary>Acquires records for a session. Null if there are none now: the session is woken when there may be some.</summary>
    /// <param name="hasOthers">The response has records of other partitions already.</param>
    public ShareDelivery? Acquire(ShareSession session, ShareFetchLimits limits, bool hasOthers)
    {
        lock (_gate)
        {
            if (_machine?.Failure == ErrorCode.GroupIdNotFound && !_isDropped)
            {
                // Clients repeat a fetch after this error. The group exists again after the member's next heartbeat.
                Drop();
                return new(ErrorCode.UnknownTopicOrPartition, "The group does not exist, or is not a share group.");
            }

            _tenant = new(session.TenantPrefix, session.AliasOf(Id.TopicId), session.HoldsDeadLetters);
            try
            {
                return _isDropped || !IsLed ? null : Read(session, limits, hasOthers);
            }
            catch (IOException)
            {
                return new(ErrorCode.KafkaStorageError, "The partition's log cannot be read.");
            }
            finally
            {
                Advance();
            }
        }
    }

    public Task<(ErrorCode Error, string? Message)> AcknowledgeAsync(string memberId, List<Acknowledgement> acknowledgements)
    {
        lock (_gate)
        {
            if (_machine is null || _isDropped)
            {
                return Task.FromResult<(ErrorCode, string?)>((ErrorCode.InvalidRecordState, "The member holds no records of this partition."));
            }

            var waiting = _acknowledging[++_requests] = new(TaskCreationOptions.RunContinuationsAsynchronously);
            _machine.Acknowledge(_requests, memberId, acknowledgements, shares.Clock.Now);
            Advance();
            return waiting.Task;
        }
    }

    public void Release(string memberId) => Run(machine => machine.Release(memberId));

    public void Stop() => Run(static machine => machine.Fail(ErrorCode.NotLeaderOrFollower));

    public long TakeDeadLetterBytes() => Interlocked.Exchange(ref _deadLetterBytes, 0);

    public void OnReadable()
    {
        Volatile.Write(ref _isWatching, 0);
        Wake();
    }

    protected internal override void OnTimer() => Run(_ => _scheduledFor = null);

    private bool IsLed => partition is { IsLeader: true, IsDeleted: false, IsIsolated: false } && partition.AssignedEpoch == _leaderEpoch;

    private ShareDelivery? Read(ShareSession session, ShareFetchLimits limits, bool hasOthers)
    {
        // A new leader's high watermark may be lower than the last one's, and a mirror may be removing records.
        var (settings, now) = (session.Settings, shares.Clock.Now);
        var end = settings.ReadsCommitted ? partition.LastStableOffset : partition.HighWatermark;
        if (!partition.IsCaughtUp)
        {
            Watch(end, settings);
            return null;
        }

        if (_machine is null && shares.Groups.AwaitsOffsets(Topic))
        {
            // Nothing wakes the session when the offsets are back. The member's next fetch gets the records.
            return null;
        }

        _machine ??= FirstOffset(settings, end, now) is { } first ? new(first, settings) : null;
        if (_machine is null)
        {
            return null;
        }

        _machine.Settings = settings;
        _machine.Confine(partition.LogStartOffset, partition.Topic.Mirror is null && !partition.IsExpected(_machine.End) ? partition.LogEndOffset : null);
        if (_machine.NextOffset(session.MemberId, now, out var isAlone) is not { } from || (isAlone && hasOthers))
        {
            return null;
        }

        if (from < end && partition.History.AwaitsDownload(from, settings.ReadsCommitted))
        {
            Watch(end, settings, from);
            return null;
        }

        var read = new LogRead(from, Math.Clamp(limits.Bytes, 0, MaxReadBytes), !hasOthers, IsFollower: false, settings.ReadsCommitted);
        if (from >= end || SharedBatches.Of((_reader ??= new(Wake)).Read(partition, read), from, limits.Records) is not { } batches)
        {
            Watch(end, settings);
            return null;
        }

        var acquired = _machine.Acquire(session.MemberId, from, batches.Headers, limits.Records, limits.IsStrict, now);
        if (acquired.Count == 0)
        {
            // There were only markers, aborted records or gaps. Others may follow.
            batches.Dispose();
            session.Wake();
            return null;
        }

        return new(ErrorCode.None) { Records = new(batches.Around(acquired[0].First, acquired[^1].Last)), Acquired = acquired, IsAlone = isAlone };
    }

    /// <summary>Null while a search by time reads the disk. Throws what the search has thrown.</summary>
    private long? FirstOffset(ShareSettings settings, long end, Now now)
    {
        var timeMs = now.WallMs - settings.StartsBackMs;
        if (settings.StartsBackMs == 0 || timeMs <= 0)
        {
            return settings.StartsBackMs == 0 ? end : partition.LogStartOffset;
        }

        if (_search is { IsCompleted: true } done)
        {
            _search = null;
            return done.GetAwaiter().GetResult();
        }

        if (_search is null)
        {
            long Search() => partition.History.FirstSegmentAfter(timeMs) ?? partition.FindByTimestamp(timeMs)?.Offset ?? end;
            _search = DiskReads.RunAsync(ColdReader.TenantOf(Topic), Search);
            _ = _search.ContinueWith(_ => Wake(), TaskScheduler.Default);
        }

        return null;
    }

    private void Watch(long seenEnd, ShareSettings settings, long remoteOffset = -1)
    {
        if (Interlocked.Exchange(ref _isWatching, 1) == 0)
        {
            partition.AddReadWaiter(this, seenEnd, readsCommitted: settings.ReadsCommitted, remoteOffset: remoteOffset);
        }
    }

    private void Wake()
    {
        foreach (var session in _sessions)
        {
            session.Wake();
        }
    }

    private void Run(Action<SharePartition> step)
    {
        lock (_gate)
        {
            if (_machine is not null && !_isDropped)
            {
                step(_machine);
            }

            Advance();
        }
    }

    /// <summary>Performs the machine's effects. The caller holds the lock.</summary>
    private void Advance()
    {
        if (_isDropped)
        {
            return;
        }

        var (now, isLed) = (shares.Clock.Now, IsLed);
        if (!isLed)
        {
            _machine?.Fail(ErrorCode.NotLeaderOrFollower);
        }

        _machine?.Advance(now, _outbox);
        foreach (var effect in _outbox.Effects)
        {
            Perform(effect);
        }

        _outbox.Clear();
        if (!isLed || _machine?.Failure is not (null or ErrorCode.None or ErrorCode.GroupIdNotFound) || (_sessions.Length == 0 && _machine?.IsIdle != false))
        {
            Drop();
        }
        else if (_machine?.Deadline is { } deadline && (_scheduledFor is not { } at || deadline < at))
        {
            _scheduledFor = deadline;
            shares.Wheel.Schedule(this, deadline - now.Monotonic);
        }
    }

    private void Perform(ShareEffect effect)
    {
        switch (effect)
        {
            case ShareEffect.Call call:
                _ = CallAsync(call.Value);
                break;
            case ShareEffect.Park park:
                _ = ParkAsync(park.Runs, _tenant);
                break;
            case ShareEffect.Answer answer when _acknowledging.Remove(answer.Request, out var waiting):
                waiting.SetResult((answer.Error, answer.Message));
                break;
            case ShareEffect.Wake:
                Wake();
                break;
        }
    }

    private async Task CallAsync(ShareCall call)
    {
        // The coordinator's shard may work on the calling thread, which holds the lock.
        await Task.Yield();
        var answer = await shares.States.CallAsync(groupId, new TopicKey(Topic, Id.TopicId), Id.Index, call).ConfigureAwait(false);
        Run(machine => machine.OnAnswer(answer, shares.Clock.Now));
    }

    private async Task ParkAsync(IReadOnlyList<RecordRun> runs, ReadingTenant tenant)
    {
        await Task.Yield();
        var settings = ShareSettings.Of(shares.Groups.Cluster, groupId);
        var result = await shares.DeadLetters.WriteAsync(partition, groupId, settings, tenant, runs, _sentLetters).ConfigureAwait(false);
        _sentLetters = result.Sent;
        Interlocked.Add(ref _deadLetterBytes, result.Bytes);
        _parking = new(result.Problem, shares.Clock.Monotonic);
        Run(machine => machine.OnParked(result.Parked, shares.Clock.Now));
    }

    private void Drop()
    {
        shares.Remove(this);
        _isDropped = true;
        shares.Wheel.Cancel(this);
        partition.RemoveReadWaiter(this);
        Wake();
        _sessions = [];
    }

    private sealed record Parking(string? Problem, Instant At);
}
