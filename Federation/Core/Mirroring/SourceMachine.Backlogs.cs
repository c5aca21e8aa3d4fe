using Federation.Core.Links;
using Kernel.Machines;
using Protocol.Wire;

namespace Federation.Core.Mirroring;

// Partitions whose records have to wait. The long poll only watches their ends, and they are read when the pacer gives them a turn.
public sealed partial class SourceMachine
{
    private LinkPacer _pacer = new(null, default);

    /// <summary>The bytes per second that each tenant needs; infinite for one whose records wait. Empty without a limit.</summary>
    public IReadOnlyDictionary<string, double> Demands(Now now) => _pacer.Demands(now.Monotonic);

    private long FreeRoom => Math.Min(_flow.RoomAt(_now), (long)settings.MaxFetchBytes * _brokers.Count)
        - _brokers.Values.Sum(broker => broker.Backlog.ReservedAt(_now));

    private Instant? BacklogDeadline()
    {
        var due = _pacer.HasWaiting && FreeRoom > 0 ? _pacer.Deadline : null;
        foreach (var broker in _brokers.Values)
        {
            var reads = broker.Backlog;
            if (reads.IsDue)
            {
                due = Earliest(due, Latest(reads.RetryAt, broker.RetryAt));
            }
            else if (reads.SlowAt is { } slowAt)
            {
                due = Earliest(due, slowAt > _now ? slowAt : reads.StartedAt + FetchLimitAfter(reads.Failures));
            }
        }

        return due;
    }

    private void OnRate(LinkRate? rate)
    {
        if (rate is not null && _pacer.HasLimit)
        {
            _pacer.Change(rate);
        }
        else if (rate is not null || _pacer.HasLimit)
        {
            _pacer.Partitions.ToList().ForEach(Unwatch);
            _pacer = new(rate, _now);
        }
    }

    private void ReadBacklogs(Now now, Outbox<SourceEffect> outbox)
    {
        var turnBytes = (int)Math.Min(_flow.TurnBytesAt(_now), settings.MaxPartitionFetchBytes);
        for (var room = _pacer.HasWaiting ? FreeRoom : 0; room > 0 && _pacer.NextTurn(turnBytes) is { } turn; room -= turn.Bytes)
        {
            _brokers[turn.Partition.Leader].Backlog.Add(turn);
        }

        foreach (var broker in _brokers.Values)
        {
            if (broker.Backlog.IsDue && Latest(broker.Backlog.RetryAt, broker.RetryAt) <= now.Monotonic)
            {
                var turns = broker.Backlog.Begin(++_lastAttempt, settings.MaxFetchBytes, now.Monotonic);
                var set = turns.Select(static turn =>
                    new FetchAt(turn.Partition.Topic.Id, turn.Partition.Index, turn.Partition.Position) { MaxBytes = turn.Bytes });
                outbox.Add(new SourceEffect.Fetch(broker.Id, _lastAttempt, IsNewSession: true, [.. set], [], settings.MaxFetchBytes)
                {
                    IsBacklog = true,
                });
            }
        }
    }

    private void OnBacklogFetched(SourceBroker broker, SourceInput.Fetched fetched, Now now, Outbox<SourceEffect> outbox)
    {
        var turns = broker.Backlog.End();
        var unanswered = turns.ToDictionary(static turn => (turn.Partition.Topic.Id, turn.Partition.Index), static turn => turn.Partition);
        var pushes = new List<SourceEffect>();
        broker.Backlog.Failures = 0;
        NoteThrottle(broker, fetched, now);
        foreach (var found in fetched.Partitions)
        {
            if (!unanswered.TryGetValue((found.TopicId, found.Partition), out var partition))
            {
                Release(found.Payload, outbox);
            }
            else if (found.Error != ErrorCode.None)
            {
                unanswered.Remove((found.TopicId, found.Partition));
                Release(found.Payload, outbox);
                OnFetchError(broker, partition, found.Error, now, outbox);
            }
            else
            {
                partition.HasHadTurn = true;
                NoteEnds(partition, found, now);
                if (TakeBatches(broker, partition, found, pushes, outbox))
                {
                    unanswered.Remove((found.TopicId, found.Partition));
                }
            }
        }

        // If no partition had anything, the records are not readable yet, or are gone. The long poll waits for them.
        var hadNoChance = unanswered.Count < turns.Count || fetched.Throttle > TimeSpan.Zero;
        turns.RemoveAll(turn => !unanswered.ContainsKey((turn.Partition.Topic.Id, turn.Partition.Index)));
        if (hadNoChance)
        {
            broker.Backlog.PutFirst(turns);
        }
        else
        {
            turns.ForEach(turn => Unwatch(turn.Partition));
        }

        StartFetches(now, outbox);
        pushes.ForEach(outbox.Add);
    }

    private void OnBacklogFailed(SourceBroker broker, string reason, Now now, Outbox<SourceEffect> outbox)
    {
        broker.Backlog.RetryAt = now.Monotonic + Backoff.After(++broker.Backlog.Failures, settings.MinBackoff, settings.MaxBackoff, prng);
        if (broker.Backlog.Failures == 1)
        {
            var text = $"old records of broker {broker.Id} of {Route.Source.Cluster} cannot be read: {reason}";
            outbox.Add(new SourceEffect.Log(text, IsTrouble: true));
        }

        foreach (var (partition, _) in broker.Backlog.End())
        {
            Unwatch(partition);
            AskToResume(partition, outbox);
        }
    }

    /// <param name="end">The end of its log.</param>
    private void Watch(SourceBroker broker, SourcePartition partition, long end)
    {
        _pacer.Queue(partition, (end - partition.Position) * partition.BytesPerOffset, partition.BatchBytes);
        partition.WatchFrom ??= end;
        broker.Changed.Add(partition);
    }

    private void Unwatch(SourcePartition partition)
    {
        EndWait(partition);
        var broker = _brokers[partition.Leader];
        broker.Changed.Add(partition);

        // A long poll at a lower offset is answered at once, so it need not be abandoned.
        broker.IsJoinDue |= broker.FetchAttempt != 0 && partition.SessionOffset > partition.Position;
    }

    private void EndWait(SourcePartition partition)
    {
        if (partition.WatchFrom is not null)
        {
            partition.WatchFrom = null;
            _pacer.Remove(partition);
            _brokers[partition.Leader].Backlog.Cancel(partition);
        }
    }

    private static Instant Latest(Instant a, Instant b) => a > b ? a : b;
}
