using Broker.Core.Fetching;
using Broker.Node.Apis;
using Broker.Node.Waiting;
using Kernel;
using Protocol.Transport;
using Protocol.Wire;

namespace Broker.Node.Fetching;

/// <summary>
/// One fetch request. Finds or opens its session, and waits until there are enough records for a response, or until the time limit. A thread
/// that appends records only counts them here (<see cref="OnReadable"/>); its event loop reads them and sends the response. The objects are
/// pooled, and a wait needs no thread.
/// </summary>
internal sealed partial class FetchOperation(FetchServices services, RequestPool<FetchOperation> pool) : AnswerSource
{
    private const sbyte ReadCommitted = 1;

    private readonly FetchRequestParts _request = new();
    private readonly WatchedSession _own = new(reusesPartitions: true);
    private readonly List<WatchedPartition> _answered = [];
    private readonly LeaderHints _leaders = new(services.NodeId, services.FindBroker);
    private RequestContext _context = null!;
    private WatchedSession _session = null!;
    private CancellationTokenRegistration _closed;
    private State _state;
    private bool _isFull;
    private bool _opensSession;
    private long _counted;
    private Answer _answer;
    private Exception? _fault;

    // Where reading continues after a wait for the disk.
    private (WatchedPartition? Next, WatchedPartition? Last, FetchBudget Budget)? _paused;

    private enum State
    {
        Preparing,
        Waiting,

        /// <summary>The wait has ended. The event loop will send the response.</summary>
        Woken,

        /// <summary>Some partitions have been read, and the next one waits for the disk.</summary>
        Reading,
        Finished,
    }

    private short Version => _context.Version;

    /// <summary>Each request of a session has its own isolation level. It does not apply to followers.</summary>
    private bool ReadsCommitted => _request.IsolationLevel == ReadCommitted && _request.ReplicaId < 0;

    /// <summary>Whether a follower or a link fetches. A gateway names the tenant of each connection, so its clients never count.</summary>
    private bool IsReplication => _context.Connection.Tenant == LoopTenants.Own
        && (_request.ReplicaId >= 0 || _context.ClientId.StartsWith("federation-link-", StringComparison.Ordinal));

    private int MinBytes => Math.Min(_request.MinBytes, Math.Min(_request.MaxBytes, services.MaxBytes));

    /// <summary>Handles a request, and releases its frame.</summary>
    public ValueTask<Answer> Run(RequestContext context)
    {
        Begin();
        _context = context;
        _state = State.Preparing;
        try
        {
            _request.Read(context.Body, context.Version);
        }
        catch
        {
            Release();
            throw;
        }
        finally
        {
            // The request has been copied from the frame, so the frame is not kept during a wait.
            context.Frame.Dispose();
        }

        if (_request.IsolationLevel is < 0 or > ReadCommitted)
        {
            return AnswerNow(RefuseIsolation());
        }

        if (_request.ReplicaId >= 0)
        {
            TakePositions();
        }

        return _request.SessionEpoch is 0 or -1 ? RunFull() : RunIncremental();
    }

    protected override void Recycle()
    {
        _request.Clear();
        _own.Clear();
        _answered.Clear();
        _leaders.Clear();
        if (_answered.Capacity > Limits.MaxPooledRequestEntries)
        {
            _answered.Capacity = 0;
        }

        _context = null!;
        _session = null!;
        _closed = default;
        _answer = default;
        _fault = null;
        _paused = null;
        pool.Return(this);
    }

    private ValueTask<Answer> AnswerNow(Answer answer) => AnswerNow(new ValueTask<Answer>(answer));

    private ValueTask<Answer> AnswerNow(ValueTask<Answer> answer)
    {
        Release();
        return answer;
    }

    private ValueTask<Answer> RunFull()
    {
        if (_request.SessionId != 0)
        {
            services.Sessions.Remove(_request.SessionId)?.Close();
        }

        _isFull = true;
        _opensSession = _request.SessionEpoch == 0 && !_request.HasEndlessName
            && services.Sessions.HasRoom(_request.Parts.Length, IsReplication);
        _session = _opensSession ? new WatchedSession(reusesPartitions: false) { IsReplication = IsReplication } : _own;
        lock (_session.Gate)
        {
            _session.UsesTopicIds = Version >= 13;
            TakeParts();
            return SurveyAndAnswer();
        }
    }

    private ValueTask<Answer> RunIncremental()
    {
        if (_request.HasEndlessName || services.Sessions.Find(_request.SessionId) is not { } session)
        {
            return Refuse(ErrorCode.FetchSessionIdNotFound);
        }

        var empty = false;
        lock (session.Gate)
        {
            if (session.IsClosed)
            {
                return Refuse(ErrorCode.FetchSessionIdNotFound);
            }

            if (session.UsesTopicIds != Version >= 13)
            {
                return Refuse(ErrorCode.FetchSessionTopicIdError);
            }

            if (!session.Advance(_request.SessionEpoch))
            {
                return Refuse(ErrorCode.InvalidFetchSessionEpoch);
            }

            // If the session's last request still waits, it gets its response now, because this request changes the session.
            session.Waiting?.FinishHere();
            _session = session;
            _isFull = false;
            _opensSession = false;
            TakeParts();
            foreach (ref readonly var forgotten in _request.Forgotten)
            {
                session.Forget(forgotten);
            }

            empty = session.Count == 0;
            if (!empty && services.Sessions.Use(session))
            {
                LookAtSomeResting();
                return SurveyAndAnswer();
            }
        }

        // As in Kafka, a session without partitions ends. If it has too many partitions now, the client must open a new one.
        services.Sessions.Remove(session);
        session.Close();
        return Refuse(empty ? ErrorCode.None : ErrorCode.FetchSessionIdNotFound);
    }

    private ValueTask<Answer> Refuse(ErrorCode error)
    {
        return AnswerNow(new Answer(FetchAnswer.Write(Version, _context.Header.CorrelationId, error, 0, _answered, false)));
    }

    /// <summary>The same response as Kafka's: with topic names, every partition has the error; with topic ids, the response lists no partitions.</summary>
    private Answer RefuseIsolation()
    {
        if (Version < 13)
        {
            foreach (ref readonly var part in _request.Parts)
            {
                var partition = _own.Put(part.Key);
                partition.Error = ErrorCode.UnknownServerError;
                partition.HighWatermark = partition.LastStableOffset = partition.LogStartOffset = -1;
                partition.Records = Protocol.Wire.Codec.WireRecords.Empty;
                _answered.Add(partition);
            }
        }

        return new(FetchAnswer.Write(
            Version, _context.Header.CorrelationId, ErrorCode.UnknownServerError, _request.SessionId, _answered, false));
    }

    /// <summary>
    /// A follower has every record below its fetch offsets on disk. That may commit records, which completes produce requests and other fetches. So this runs
    /// before the fetch session is locked.
    /// </summary>
    private void TakePositions()
    {
        foreach (ref var part in _request.Parts)
        {
            var isNoted = services.Partitions.Find(part.Key)?.OnFollowerFetch(
                _request.ReplicaId, _request.BrokerEpoch, part.CurrentLeaderEpoch, part.FetchOffset, part.LastFetchedEpoch, part.LogStartOffset) == true;

            // Without a leader epoch in the request, the position is never noted, so an error would not help.
            part.IsIgnored = !isNoted && part.CurrentLeaderEpoch >= 0;
        }

        foreach (ref readonly var forgotten in _request.Forgotten)
        {
            services.Partitions.Find(forgotten)?.OnFollowerStopped(_request.ReplicaId, _request.BrokerEpoch);
        }
    }

    private void TakeParts()
    {
        foreach (ref readonly var part in _request.Parts)
        {
            var partition = _session.Put(part.Key);
            if (_request.ReplicaId >= 0)
            {
                // A follower may send new positions before it reads the last response. Then it ignores what that response says about these partitions.
                partition.ForgetSent();
            }

            partition.FetchOffset = part.FetchOffset;
            partition.MaxBytes = part.MaxBytes;
            partition.CurrentLeaderEpoch = part.CurrentLeaderEpoch;
            partition.LastFetchedEpoch = part.LastFetchedEpoch;
            partition.IsFollower = _request.ReplicaId >= 0;
            partition.NeedsEmptyBatches = partition.IsFollower || _context.IsFromFederation;
            partition.IsIgnored = part.IsIgnored;
            partition.KnownHighWatermark = part.HighWatermark;
            partition.HasRack = _request.RackId.Length > 0 && !partition.IsFollower;
        }
    }

    /// <summary>
    /// Nothing reports a changed log start, that this leader has lost the position of a follower, or that an offset is no longer expected. So each fetch checks a few of the
    /// partitions at rest.
    /// </summary>
    private void LookAtSomeResting()
    {
        for (var left = Math.Min(Limits.MaxRestingPartitionsPerFetch, _session.Count - _session.DueCount); left > 0; left--)
        {
            var partition = _session.NextResting()!;
            partition.IsIgnored = partition is { IsFollower: true, CurrentLeaderEpoch: >= 0, Found: { } leader }
                && leader.Lacks(_request.ReplicaId, partition.FetchOffset);
            if (partition.IsIgnored || partition.Found is not { IsDeleted: false } found || found.LogStartOffset != partition.SentLogStartOffset ||
                    (partition.IsFollower ? found.HighWatermark != partition.SentHighWatermark : partition.FetchOffset > found.LogEndOffset))
            {
                _session.MarkDue(partition);
            }
        }
    }
}
