using Broker.Core.Fetching;
using Kernel;
using Protocol.Transport;
using Protocol.Wire;

namespace Broker.Node.Fetching;

/// <summary>How a fetch waits, and how it is answered.</summary>
internal sealed partial class FetchOperation
{
    /// <summary>A watched partition has new records. Counts their bytes, and continues to wait if there are too few. The caller holds the session's lock.</summary>
    public void OnReadable(WatchedPartition partition)
    {
        if (_state != State.Waiting)
        {
            return;
        }

        partition.ReadsCommitted = ReadsCommitted;
        var bytes = PartitionFetch.Survey(partition, MinBytes > 1);
        _counted += bytes - partition.CountedBytes;
        partition.CountedBytes = bytes;
        if (bytes < 0 || _counted >= MinBytes)
        {
            FinishSoon();
        }
        else
        {
            WatchedSession.Watch(partition);
        }
    }

    /// <summary>Ends the wait, so that the client gets the records that there are now. The caller holds the session's lock.</summary>
    public void FinishSoon()
    {
        if (_state == State.Waiting)
        {
            _state = State.Woken;
            ExecuteSoon();
        }
    }

    /// <summary>Continues a fetch that waits for the disk. The caller holds the session's lock.</summary>
    public void ResumeReading()
    {
        if (_state == State.Reading)
        {
            _state = State.Waiting;
            FinishSoon();
        }
    }

    public override void Execute()
    {
        lock (_session.Gate)
        {
            if (_state == State.Woken && !TryFinish(mayPause: true))
            {
                return;
            }
        }

        StopTimer();
        _closed.Dispose();
        if (_fault is null)
        {
            Deliver(_answer);
        }
        else
        {
            Fail(_fault);
        }
    }

    protected override void OnTimeout() => EndWait();

    private ValueTask<Answer> SurveyAndAnswer()
    {
        var waits = _request.MaxWaitMs > 0 && MinBytes > 0 && _session.Count > 0 && !_session.IsClosed;
        _counted = 0;
        for (var partition = _session.FirstDue; partition is not null; partition = WatchedSession.DueAfter(partition))
        {
            PartitionFetch.Resolve(partition, services.Partitions);
            partition.ReadsCommitted = ReadsCommitted;
            partition.IsHeldBack = MustWait(partition);
            partition.PreferredReplica = partition is { HasRack: true, Found: { IsLeader: true } found } && services.Selector is { } selector
                ? selector.Select(found, partition.FetchOffset, _request.RackId, _context.Connection.Listener)
                : -1;
            if (waits)
            {
                var bytes = PartitionFetch.Survey(partition, MinBytes > 1);
                partition.CountedBytes = bytes;
                _counted += bytes;
                waits = bytes >= 0 && _counted < MinBytes;
            }
        }

        if (waits)
        {
            Wait();
            return Later();
        }

        if (!TryFinish(mayPause: true))
        {
            return Later();
        }

        return _fault is null ? AnswerNow(_answer) : AnswerNow(ValueTask.FromException<Answer>(_fault));
    }

    /// <summary>Watches the partitions that are due, starts the timer, and notices when the connection goes away.</summary>
    private void Wait()
    {
        _state = State.Waiting;
        _session.Waiting = this;
        var last = _session.LastDue;
        for (var partition = _session.FirstDue; partition is not null && _state == State.Waiting;)
        {
            // This may call OnReadable before it returns. That does not change which partitions are due.
            WatchedSession.Watch(partition);
            partition = partition == last ? null : WatchedSession.DueAfter(partition);
        }

        if (_state == State.Waiting)
        {
            StartTimer(services.Wheel, TimeSpan.FromMilliseconds(_request.MaxWaitMs));
            _closed = _context.Closed.UnsafeRegister(static operation => ((FetchOperation)operation!).EndWait(), this);
        }

        // Otherwise a partition had new records already, and a later turn sends the response.
    }

    private void EndWait()
    {
        lock (_session.Gate)
        {
            FinishSoon();
        }
    }

    /// <summary>
    /// Ends the wait and builds the response before it returns, because a later request is about to change the session. A later turn
    /// then sends the response.
    /// </summary>
    private void FinishHere()
    {
        ResumeReading();
        FinishSoon();
        if (_state == State.Woken)
        {
            TryFinish(mayPause: false);
        }
    }

    /// <summary>
    /// Reads the partitions that are due, builds the response, and prepares the session for the next request. Returns false if it has
    /// to wait for the disk first. The caller holds the session's lock.
    /// </summary>
    /// <param name="mayPause">If false, partitions that wait for the disk get no records in this response.</param>
    private bool TryFinish(bool mayPause)
    {
        // A consumer that asks for more than one byte has chosen to get its records later.
        var isTimed = _state == State.Woken && _paused is null && _request.ReplicaId < 0 && MinBytes == 1;
        _state = State.Finished;
        if (_session.Waiting == this)
        {
            _session.Waiting = null;
        }

        var isClosed = _context.Closed.IsCancellationRequested;
        try
        {
            // A follower or a link does not wait for one tenant's records: the next fetch of its session gets them.
            if (!isClosed && !TryReadDue(mayPause && !_session.IsReplication))
            {
                (_state, _session.Waiting) = (State.Reading, this);
                return false;
            }

            _answer = isClosed ? Answer.Close : Encode();
        }
        catch (Exception e)
        {
            // This closes the connection.
            _fault = e;
        }

        if (isClosed || _fault is not null)
        {
            foreach (var partition in _answered)
            {
                partition.Records.External?.Dispose();
            }
        }

        foreach (var partition in _answered)
        {
            if (isTimed && partition.Records.LengthBytes > 0 && partition.Found?.Commits.ReadWaiters.Probe.AgeIn(partition.FetchOffset, partition.ReadableEnd, NodeMetrics.Now) is { } age)
            {
                services.DeliveryTimes?.Add(age);
            }

            (partition.Records, partition.Aborted) = (default, null);
        }

        // A session gets its id last. Without one, no request can follow: the fetch wants no session, there is no room for one, or the client is gone.
        if (_session.Id == 0 || _session.IsClosed)
        {
            _session.UnwatchAll();
        }

        return true;
    }

    private Answer Encode()
    {
        if (_opensSession && !services.Sessions.TryOpen(_session))
        {
            _opensSession = false;
        }

        var sessionId = _isFull && !_opensSession ? 0 : _session.Id;
        var readCommitted = _request.IsolationLevel == ReadCommitted;
        return new(FetchAnswer.Write(Version, _context.Header.CorrelationId, ErrorCode.None, sessionId, _answered, readCommitted, _leaders));
    }

    /// <summary>Whether a throttle delays the follower's next records. The follower asks again soon, because its fetches do not wait for long.</summary>
    private bool MustWait(WatchedPartition partition) =>
        partition is { IsFollower: true, Found: { } source } && services.Throttle?.DelayOf(source, _request.ReplicaId) > TimeSpan.Zero;

    private bool TryReadDue(bool mayPause)
    {
        var (first, last, budget) = _paused ?? (_session.FirstDue, _session.LastDue, new(_request.MaxBytes, services.MaxBytes));
        for (var partition = first; partition is not null;)
        {
            var next = partition == last ? null : WatchedSession.DueAfter(partition);
            partition.IsHeldBack = MustWait(partition);
            partition.ReadsCommitted = ReadsCommitted;
            PartitionFetch.Read(partition, ref budget, Version, mayBlock: false);
            if (partition.IsCold && mayPause)
            {
                _paused = (partition, last, budget);
                return false;
            }

            if (partition is { IsFollower: true, Found: { } source })
            {
                services.Throttle?.Count(source, _request.ReplicaId, partition.Records.LengthBytes);
            }

            if (FetchAnswer.NamesLeader(Version, partition))
            {
                _leaders.Add(partition.Found!.Leader, _context.Connection.Listener);
            }

            var finding = new FetchFinding(
                partition.Error,
                partition.HighWatermark,
                partition.LogStartOffset,
                partition.Records.LengthBytes,
                MustTell: partition.Diverging.Epoch >= 0 || partition.PreferredReplica >= 0)
            {
                ReadableEnd = partition.ReadableEnd,
            };
            if (_session.Settle(partition, finding, _isFull))
            {
                _answered.Add(partition);
            }

            if (!partition.IsDue && (!_isFull || _opensSession))
            {
                (partition.SeenEnd, partition.AwaitsDownload) = (partition.ReadableEnd, false);
                partition.CountedBytes = 0;
                WatchedSession.Watch(partition);
            }

            partition = next;
        }

        ListMissingLast();
        return true;
    }

    /// <summary>Puts the partitions in Kafka's order: first those that were read, then those with an unknown topic id, then the other unknown ones.</summary>
    private void ListMissingLast()
    {
        if (!_answered.Exists(static partition => partition.Found is null))
        {
            return;
        }

        var missing = _answered.FindAll(static partition => partition.Found is null);
        _answered.RemoveAll(static partition => partition.Found is null);
        _answered.AddRange(missing.FindAll(static partition => partition.Missing == ErrorCode.UnknownTopicId));
        _answered.AddRange(missing.FindAll(static partition => partition.Missing != ErrorCode.UnknownTopicId));
    }
}
