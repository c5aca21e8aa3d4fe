using System.Collections.Immutable;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Federation.Core.Mirroring;

// Reading the cluster: when a broker is asked, and what becomes of the batches that it answers with.
public sealed partial class SourceMachine
{
    // A partition that lacks more than this has a backlog.
    private const int MaxCurrentBytes = 64 * 1024;

    private void StartFetches(Now now, Outbox<SourceEffect> outbox)
    {
        ReadBacklogs(now, outbox);
        foreach (var broker in _brokers.Values)
        {
            if (broker is { FetchAttempt: not 0, IsJoinDue: true, Assigned.Count: > 0 } && JoinAt(broker) <= now.Monotonic)
            {
                EndFetch(broker);
                ForgetSession(broker);
                (broker.JoinedAt, broker.OwesPromptAnswer) = (now.Monotonic, true);
            }

            if (broker.FetchAttempt != 0 || broker.Assigned.Count == 0 || broker.RetryAt > now.Monotonic || _flow.Credits <= 0)
            {
                continue;
            }

            var isNew = broker.IsSessionNew;
            var chosen = isNew ? broker.Assigned : broker.Changed;
            var set = ImmutableArray.CreateBuilder<FetchAt>(chosen.Count);
            foreach (var partition in chosen)
            {
                set.Add(new(partition.Topic.Id, partition.Index, partition.FetchOffset) { MaxBytes = partition.WatchFrom is null ? 0 : 1 });
                partition.SessionOffset = partition.FetchOffset;
            }

            ImmutableArray<ForgetOf> forget = isNew ? [] : [.. broker.Forget];
            broker.Changed.Clear();
            broker.Forget.Clear();
            broker.IsSessionNew = false;
            broker.FetchAttempt = ++_lastAttempt;
            broker.FetchedAt = now.Monotonic;
            broker.OwingSince ??= now.Monotonic;
            var maxBytes = (int)Math.Min(_flow.Credits, settings.MaxFetchBytes);
            outbox.Add(new SourceEffect.Fetch(broker.Id, broker.FetchAttempt, isNew, set.DrainToImmutable(), forget, maxBytes)
            {
                IsPrompt = broker.OwesPromptAnswer,
            });
        }
    }

    private void OnFetched(SourceInput.Fetched fetched, Now now, Outbox<SourceEffect> outbox)
    {
        if (_brokers.TryGetValue(fetched.Broker, out var broker) && broker.Backlog.Attempt == fetched.Attempt)
        {
            OnBacklogFetched(broker, fetched, now, outbox);
            return;
        }

        if (broker is null || broker.FetchAttempt != fetched.Attempt)
        {
            foreach (var partition in fetched.Partitions)
            {
                Release(partition.Payload, outbox);
            }

            return;
        }

        EndFetch(broker);
        var wasSilent = broker.SilentSince(now.Monotonic, settings.UnreadablePatience) is not null;
        (broker.Failures, broker.OwesPromptAnswer) = (0, false);
        broker.FailingSince = null;
        NoteThrottle(broker, fetched, now);

        // If the link's quota is used up, the broker answers without partitions (KIP-219), so its high watermarks stay unknown.
        var wasThrottled = broker.IsThrottled;
        broker.IsThrottled = fetched.Throttle > TimeSpan.Zero && fetched.Partitions.IsEmpty;
        if (!broker.IsThrottled)
        {
            broker.OwingSince = null;
            if (wasThrottled || wasSilent)
            {
                // A fetch session's response contains only changed partitions, possibly none.
                TellReadable(broker);
            }
        }

        // The next long poll leaves before anything is pushed; only then is there always one outstanding.
        var pushes = new List<SourceEffect>();
        var hasRecords = fetched.Partitions.Any(static found => found.Payload is not null);
        foreach (var found in fetched.Partitions)
        {
            TakeFetched(broker, found, hasRecords, now, pushes, outbox);
        }

        if (fetched.Partitions.Length > 0 && fetched.Partitions.All(p => p.Error == ErrorCode.None))
        {
            _leaderFailures = 0;
        }

        if (!fetched.IsSessionKept)
        {
            ForgetSession(broker);
        }

        StartFetches(now, outbox);
        pushes.ForEach(outbox.Add);
    }

    private void NoteThrottle(SourceBroker broker, SourceInput.Fetched fetched, Now now)
    {
        if (fetched.Throttle > TimeSpan.Zero)
        {
            broker.RetryAt = now.Monotonic + (fetched.Throttle < settings.MaxThrottle ? fetched.Throttle : settings.MaxThrottle);
        }
    }

    /// <param name="hasRecords">The answer has records, so it may have had no room for those of this partition.</param>
    private void TakeFetched(
        SourceBroker broker, FetchedPartition found, bool hasRecords, Now now, List<SourceEffect> pushes, Outbox<SourceEffect> outbox)
    {
        if (!_byId.TryGetValue(found.TopicId, out var topic) || (uint)found.Partition >= (uint)topic.Partitions.Count
            || topic.Partitions[found.Partition] is not { IsFetchable: true } partition || partition.Leader != broker.Id)
        {
            Release(found.Payload, outbox);
            return;
        }

        // The destination has resumed, or the backlog has ended, while the fetch was under way. The session will not repeat the ends.
        if (partition.SessionOffset != partition.FetchOffset)
        {
            if (partition.HasHadTurn && found.Error == ErrorCode.None)
            {
                NoteEnds(partition, found, now);
            }

            Release(found.Payload, outbox);
            return;
        }

        if (found.Error != ErrorCode.None)
        {
            Release(found.Payload, outbox);
            OnFetchError(broker, partition, found.Error, now, outbox);
            return;
        }

        NoteEnds(partition, found, now);
        if (partition.WatchFrom is { } watched)
        {
            partition.WatchFrom = Math.Max(watched, Math.Max(found.HighWatermark, found.ReadTo));
            broker.Changed.Add(partition);
            Release(found.Payload, outbox);
        }
        else if (!TakeBatches(broker, partition, found, pushes, outbox) && hasRecords && HasBacklog(partition, partition.Position))
        {
            Watch(broker, partition, partition.HighWatermark);
        }
    }

    private void NoteEnds(SourcePartition partition, FetchedPartition found, Now now)
    {
        partition.AheadSince = null;
        found = partition.Topic.HidesStart ? found with { LogStart = 0 } : found;
        var (end, start) = partition.HasHadTurn
            ? (Math.Max(partition.HighWatermark, found.HighWatermark), Math.Max(partition.LogStart, found.LogStart))
            : (found.HighWatermark, found.LogStart);
        if (found.HighWatermark >= 0 && (partition.IsStallTold || end != partition.HighWatermark || start != partition.LogStart))
        {
            (partition.IsStallTold, partition.HighWatermark, partition.LogStart) = (false, end, start);
            EndDue(partition);
            partition.Marks.Reached(start);
            if (end > Math.Max(partition.AckedEnd, start))
            {
                partition.Marks.Add(end, partition.EarlierMs ?? now.WallMs);
            }

            partition.EarlierMs = null;
        }
    }

    /// <summary>Pushes what a fetch has found, or lets it wait. Returns false if it has found nothing new.</summary>
    private bool TakeBatches(
        SourceBroker broker, SourcePartition partition, FetchedPartition found, List<SourceEffect> pushes, Outbox<SourceEffect> outbox)
    {
        if (found.Payload is not { } payload)
        {
            if (found.ReadTo <= partition.Position)
            {
                return false;
            }

            partition.Advance(found.ReadTo, partition.PushedTo);
            Continue(broker, partition);
            return true;
        }

        var range = payload.Range;
        var readTo = Math.Max(found.ReadTo, range.NextOffset);
        if (range.IsMalformed && readTo <= partition.Position)
        {
            Release(payload, outbox);
            Stop(partition, ErrorCode.CorruptMessage, $"what {Cluster} has at offset {partition.Position} is not a record batch", outbox);
            return true;
        }

        if (range.WholeBytes == 0 || readTo <= partition.Position)
        {
            Release(payload, outbox);
            return false;
        }

        if (partition.IsPushed && partition.PushedEpoch != range.FirstEpoch && partition.ComparedEpoch < range.FirstEpoch)
        {
            // Another leader may have come and gone unseen.
            partition.ComparedEpoch = range.FirstEpoch;
            Release(payload, outbox);
            AskToResume(partition, outbox);
            return true;
        }

        partition.BytesPerOffset = (double)range.WholeBytes / (readTo - range.BaseOffset);
        partition.BatchBytes = RecordBatch.WholeLengthBytes(payload.Bytes.Span);
        if (PathOf(partition, range.WholeBytes, readTo) is not { } path
            || !_pacer.Admit(partition, range.WholeBytes, isCurrent: !HasBacklog(partition, readTo)))
        {
            // The batches are read again in the partition's turn.
            Release(payload, outbox);
            Watch(broker, partition, Math.Max(partition.HighWatermark, readTo));
            return true;
        }

        pushes.Add(Push(partition, payload, path));
        partition.Advance(readTo, range.NextOffset);
        Continue(broker, partition);
        return true;
    }

    private PushPath? PathOf(SourcePartition partition, int bytes, long readTo)
    {
        if (!HasBacklog(partition, readTo) && _flow.PathOfCurrent(partition.Topic, bytes, _now) is { } path)
        {
            return path;
        }

        var isItsTurn = partition.WatchFrom is not null || !_pacer.HasWaiting;
        return isItsTurn ? _flow.PathOfBacklog(_now) : null;
    }

    private SourceEffect.SendBatches Push(SourcePartition partition, BatchPayload payload, PushPath path)
    {
        var (topic, range) = (partition.Topic, payload.Range);
        var push = new SourceEffect.SendBatches(
            topic.Handle, partition.Index, partition.Session, partition.PushedTo, partition.HighWatermark, partition.LogStart, payload)
        {
            Tenant = topic.Tenant,
            SchemaCheck = MayNeedSchemas(topic) ? _schemas.Ask(topic.SchemaLog) : 0,
            AfterLanes = partition.LanesEnd,
            LanePosition = _flow.Push(partition, range.WholeBytes, path, _now),
        };

        // Batches that may be late do not take the place of a heartbeat.
        partition.IsEndDue &= _flow.IsOnLanes(partition);
        (partition.IsPushed, partition.PushedEpoch) = (true, range.LastEpoch);
        PushedBytes += range.WholeBytes;
        return push;
    }

    private bool MayNeedSchemas(SourceTopic topic) => settings.ChecksSchemas && !Route.ReadsRanges && topic.Name != topic.SchemaLog
        && _image.Topics.GetValueOrDefault(topic.SchemaLog)?.IsIn(region) == true;

    /// <summary>Decides who reads a partition next, after its position has moved.</summary>
    private void Continue(SourceBroker broker, SourcePartition partition)
    {
        // Before the watched end, the long poll would have to be abandoned for the partition.
        var end = Math.Max(partition.HighWatermark, partition.WatchFrom ?? -1);
        if (partition.WatchFrom > partition.Position || HasBacklog(partition, partition.Position))
        {
            Watch(broker, partition, end);
        }
        else
        {
            Unwatch(partition);
        }
    }

    private static bool HasBacklog(SourcePartition partition, long from) =>
        (partition.HighWatermark - from) * partition.BytesPerOffset > MaxCurrentBytes;

    private void GiveUpLateFetches(Now now, Outbox<SourceEffect> outbox)
    {
        List<SourceInput.FetchFailed>? late = null;
        foreach (var broker in _brokers.Values)
        {
            Check(broker.Id, broker.FetchAttempt, broker.FetchedAt, broker.Failures);
            Check(broker.Id, broker.Backlog.Attempt, broker.Backlog.StartedAt, broker.Backlog.Failures);
        }

        late?.ForEach(failed => OnFetchFailed(failed, now, outbox));

        void Check(int broker, int attempt, Instant startedAt, int failures)
        {
            if (attempt != 0 && FetchLimitAfter(failures) is var limit && startedAt + limit <= now.Monotonic)
            {
                (late ??= []).Add(new(broker, attempt, IsSessionLost: false, $"no answer within {limit.TotalSeconds:0.#} s"));
            }
        }
    }

    private TimeSpan FetchLimitAfter(int failures) =>
        Backoff.After(failures + 1, settings.FetchLimit, settings.MaxFetchLimit);

    private Instant? JoinAt(SourceBroker broker)
    {
        if (broker.OwesPromptAnswer)
        {
            return null;
        }

        var patient = broker.FetchedAt + settings.JoinPatience;
        return broker.JoinedAt is { } joined && joined + settings.JoinPause > patient ? joined + settings.JoinPause : patient;
    }

    private static void EndFetch(SourceBroker broker) => (broker.FetchAttempt, broker.IsJoinDue) = (0, false);

    private void EndDue(SourcePartition partition)
    {
        if (!partition.IsEndDue)
        {
            partition.IsEndDue = true;
            _endsDue.Add(partition);
        }
    }

    private static void Release(BatchPayload? payload, Outbox<SourceEffect> outbox)
    {
        if (payload is not null)
        {
            outbox.Add(new SourceEffect.Release(payload));
        }
    }
}
