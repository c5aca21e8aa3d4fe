using Federation.Bridge.Sessions;
using Kernel.Machines;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using static Protocol.Wire.SpecialTimestamps;
using Fetched = Protocol.Wire.Messages.FetchResponse.FetchableTopicResponse.PartitionData;
using Topic = Protocol.Wire.Messages.MetadataResponse.MetadataResponseTopic;

namespace Federation.Bridge.Reading;

/// <summary>Records that were read together. They count against the tenant's memory until the page is disposed.</summary>
/// <param name="Start">The cursor before the records.</param>
internal sealed record Page(Cursor Start, List<StoredRecord> Records, Allowance? Memory = null) : IDisposable
{
    /// <summary>The cursor for a client that gets only the first records.</summary>
    public Cursor CursorAfter(int count)
    {
        var cursor = Start.Copy();
        foreach (var record in Records.Take(count))
        {
            cursor.Move(record.Partition, record.Offset + 1, record.Epoch);
        }

        cursor.PutLast(Records[0].Partition);
        return cursor;
    }

    public void Dispose()
    {
        // A stream may refer to its last page while it waits for the next one.
        Records.Clear();
        Records.Capacity = 0;
        Memory?.Dispose();
    }
}

/// <summary>Reads a topic page by page, without a group. It has a connection only during a call. One owner. Members throw <see cref="ProblemException"/>.</summary>
internal sealed class TopicReader
{
    // These versions name the topic by its id, so a topic that was created again is noticed.
    private const short MinFetchVersion = 13;
    private const short MaxFetchVersion = 15;

    /// <summary>The longest wait of one fetch. A fetch that is no longer needed delays the connection's next answer by as much.</summary>
    private static readonly TimeSpan FetchWait = TimeSpan.FromMilliseconds(500);

    /// <summary>How long a partition is left out after an answer that would be the same at once.</summary>
    private static readonly TimeSpan PartitionPause = TimeSpan.FromMilliseconds(200);

    /// <summary>How much longer than asked a read waits for records from tiered storage.</summary>
    private static readonly TimeSpan DownloadLimit = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(5);

    private readonly Session _session;
    private readonly ReadOptions _options;
    private readonly Dictionary<int, Instant> _pausedUntil = [];

    // The partitions whose last answer was an error that may pass.
    private readonly Dictionary<int, Problem> _unavailable = [];
    private Topic _topic;

    // A position whose records the broker was still downloading from tiered storage at the last fetch; null if there is none.
    private Position? _downloading;
    private Instant? _refreshed;

    // The memory that the last page needed, if it was dropped for lack of it; else 0.
    private long _droppedPageBytes;

    private TopicReader(Session session, ReadOptions options, Topic topic, Cursor cursor) =>
        (_session, _options, _topic, Cursor, _refreshed) = (session, options, topic, cursor, session.Clock.Monotonic);

    /// <summary>The position after the last page.</summary>
    public Cursor Cursor { get; private set; }

    public static async Task<TopicReader> OpenAsync(Session session, ReadOptions options, CancellationToken cancel)
    {
        var (topic, cursor) = await session.AskAsync(connection => new CursorStart(session, options, connection, cancel).OpenAsync(), cancel, options.IsPatient).ConfigureAwait(false);
        return new(session, options, topic, cursor);
    }

    /// <summary>A cursor as the client gets it.</summary>
    public string TextOf(Cursor cursor) => _session.Services.Cursors.Write(cursor, _session.Tenant, _options.Topic);

    /// <summary>Returns as soon as there is a record. The page is empty if there is none within the time, or if the cursor is done.</summary>
    public async Task<Page> ReadAsync(int maxRecords, TimeSpan wait, CancellationToken cancel)
    {
        var end = _session.Clock.Monotonic + wait;
        var lastChance = end + DownloadLimit;
        for (Attempts? attempts = null; !Cursor.IsDone;)
        {
            try
            {
                var before = Cursor;
                var page = await FetchAsync(maxRecords, _downloading is null ? end : lastChance, cancel).ConfigureAwait(false);
                if (page is not null)
                {
                    _session.Services.Metrics.Read(page.Records.Count);
                    return page;
                }

                // An empty page would say that the topic has no more records.
                if (_unavailable.Count > 0)
                {
                    throw new ProblemException(_unavailable.Values.First());
                }

                attempts = null;
                if (Cursor == before && _session.Clock.Monotonic > (_downloading is null ? end : lastChance))
                {
                    break;
                }
            }
            catch (ProblemException e) when ((attempts ??= _session.NewAttempts()).Allows(e.Problem))
            {
                await attempts.PauseAsync(cancel).ConfigureAwait(false);
            }
        }

        return _downloading is not { } at || Cursor.IsDone ? new(Cursor, [])
            : throw ProblemKind.Unavailable.Error($"offset {at.Offset} of partition {at.Partition} is only in tiered storage, and has not arrived from there in time");
    }

    /// <summary>One fetch. Returns null if it has no records. <see cref="Cursor"/> is replaced if it has moved.</summary>
    private async Task<Page?> FetchAsync(int maxRecords, Instant end, CancellationToken cancel)
    {
        using var lease = await _session.Connections.TakeAsync().ConfigureAwait(false);
        var connection = lease.Connection;
        if (!_options.IsPatient)
        {
            Session.RefuseIfThrottled(connection);
        }

        var now = _session.Clock.Monotonic;
        _downloading = null;
        if (_refreshed is not { } refreshed || now - refreshed > RefreshInterval)
        {
            (_topic, _refreshed) = (await new CursorStart(_session, _options, connection, cancel).RefreshAsync(Cursor).ConfigureAwait(false), now);
        }

        // A mirror gets new partitions a little later than the home.
        var positions = Cursor.Positions.FindAll(at => !at.IsDone && at.Partition < _topic.Partitions.Count && !(_pausedUntil.TryGetValue(at.Partition, out var until) && until > now));
        var wait = TimeSpan.FromTicks(Math.Clamp((end - now).Ticks, 0, (positions.Count < Cursor.Positions.Count ? PartitionPause : FetchWait).Ticks));
        if (positions.Count == 0)
        {
            await Task.Delay(wait, _session.Clock.Provider, cancel).ConfigureAwait(false);
            return null;
        }

        var before = Cursor;
        var (memory, mayWait) = await _session.ReserveFetchAsync(connection, _options.MaxBytes, cancel).ConfigureAwait(false);
        Page? page;
        using (memory)
        {
            page = await FetchAsync(connection, positions, maxRecords, mayWait ? wait : TimeSpan.Zero, cancel).ConfigureAwait(false);
        }

        if (!mayWait && Cursor == before)
        {
            await Task.Delay(wait < PartitionPause ? wait : PartitionPause, _session.Clock.Provider, cancel).ConfigureAwait(false);
        }

        return page;
    }

    private async Task<Page?> FetchAsync(
        GatewayConnection connection, List<Position> positions, int maxRecords, TimeSpan wait, CancellationToken cancel)
    {
        // Readers that copy large pages only to drop them again make garbage faster than a small heap can free it.
        using var scratch = _session.NewAllowance();
        scratch.Grow(_droppedPageBytes);
        _droppedPageBytes = 0;
        using var reply = await SendAsync(connection, positions, wait, _options.MaxBytes, cancel).ConfigureAwait(false);
        var answer = reply.Message;
        if (answer is { ThrottleTimeMs: > 0, Responses: [] })
        {
            return _options.IsPatient ? null : throw new ProblemException(Session.Throttled(connection, TimeSpan.FromMilliseconds(answer.ThrottleTimeMs)));
        }

        if (answer.ErrorCode != 0)
        {
            throw new ProblemException(KafkaErrors.ProblemOf(answer.ErrorCode, TopicCalls.Describe(_options.Topic)));
        }

        var (copier, next) = (new RecordCopier(_session.Share, maxRecords, _options.MaxBytes, scratch), Cursor.Copy());
        var fetched = answer.Responses.SelectMany(static topic => topic.Partitions).DistinctBy(static data => data.PartitionIndex).ToDictionary(static data => data.PartitionIndex);
        foreach (var at in positions)
        {
            if (fetched.TryGetValue(at.Partition, out var data))
            {
                _unavailable.Remove(at.Partition);
                var moved = data is { ErrorCode: 0, DivergingEpoch.EndOffset: < 0 }
                    ? await CopyAsync(at, data, copier, cancel).ConfigureAwait(false)
                    : await RecoverAsync(connection, at, data, cancel).ConfigureAwait(false);
                next.Move(at.Partition, moved.Offset, moved.Epoch);
            }
        }

        if (copier.Records.Count == 0)
        {
            _downloading = await FindDownloadAsync(connection, positions.FindAll(at => IsWithheld(at, fetched.GetValueOrDefault(at.Partition))), cancel).ConfigureAwait(false);
        }

        scratch.Dispose();
        return Finish(copier, next);
    }

    private bool IsWithheld(Position at, Fetched? data) =>
        data is { ErrorCode: 0, Records.LengthBytes: 0, DivergingEpoch.EndOffset: < 0 } && at.Offset < (_options.IsCommitted ? data.LastStableOffset : data.HighWatermark);

    /// <summary>One of the positions that are only in tiered storage; null if all are in gaps of the local logs.</summary>
    private async Task<Position?> FindDownloadAsync(GatewayConnection connection, List<Position> withheld, CancellationToken cancel)
    {
        var starts = withheld.Count == 0 ? []
            : await connection.OffsetsAsync(_topic.Name!, withheld.Select(static at => at.Partition), EarliestLocal, isCommitted: false, cancel).ConfigureAwait(false);
        return withheld.FindIndex(at => at.Offset < starts[at.Partition].Offset) is >= 0 and var found ? withheld[found] : null;
    }

    private Page? Finish(RecordCopier copier, Cursor next)
    {
        if (copier.Records.Count == 0)
        {
            Cursor = next.Positions.SequenceEqual(Cursor.Positions) ? Cursor : next;
            return null;
        }

        // A page that waits for memory would hold what it is waiting for. So it is dropped, and fetched again.
        var (memory, bytes) = (_session.NewAllowance(), copier.SizeBytes + AnswerBytes(copier));
        if (!memory.TryGrow(bytes))
        {
            _droppedPageBytes = bytes;
            throw new ProblemException(Allowance.NoMemory);
        }

        var page = new Page(Cursor, copier.Records, memory);
        next.PutLast(copier.Records[0].Partition);
        Cursor = next;
        return page;
    }

    /// <summary>gRPC sends a page as one message. HTTP sends record by record, but a byte can take six in JSON.</summary>
    private long AnswerBytes(RecordCopier copier) =>
        _session.Caller.Protocol == Caller.Grpc ? 2 * copier.SizeBytes : 6L * copier.Records.Max(static record => record.SizeBytes);

    private ValueTask<FrameReply<FetchResponse>> SendAsync(GatewayConnection connection, List<Position> positions, TimeSpan wait, int maxBytes, CancellationToken cancel)
    {
        var partitions = positions.ConvertAll(
            at => new FetchRequest.FetchTopic.FetchPartition { Partition = at.Partition, FetchOffset = at.Offset, LastFetchedEpoch = at.Epoch, PartitionMaxBytes = maxBytes });
        var request = new FetchRequest
        {
            MaxWaitMs = (int)Math.Ceiling(wait.TotalMilliseconds),
            MinBytes = 1,
            MaxBytes = maxBytes,
            IsolationLevel = (sbyte)(_options.IsCommitted ? 1 : 0),
            Topics = [new() { TopicId = Cursor.TopicId, Partitions = partitions }],
        };
        return connection.CallAsync<FetchRequest, FetchResponse>(request, MinFetchVersion, MaxFetchVersion, cancel);
    }

    /// <summary>Returns the position after what it has copied or skipped.</summary>
    private async ValueTask<Position> CopyAsync(Position at, Fetched data, RecordCopier copier, CancellationToken cancel)
    {
        var (aborted, next) = (new AbortedRecords(data.AbortedTransactions), at);
        foreach (var batch in RecordCopier.BatchesOf(data.Records.Memory).TakeWhile(_ => !copier.IsFull && !next.IsDone))
        {
            var header = new RecordBatchHeader(batch.Span);
            var (first, after, epoch, isSkipped) = (header.BaseOffset, header.NextOffset, header.PartitionLeaderEpoch, aborted.Contains(batch.Span) || header.IsControl);
            if (after <= next.Offset)
            {
                continue;
            }

            var stop = isSkipped ? null : await copier.CopyAsync(batch, at.Partition, next.Offset, at.End, cancel).ConfigureAwait(false);
            if (stop is { Unreadable: { } why } bad && next == at && (copier.Records.Count == 0 || copier.Records[^1].Partition != at.Partition))
            {
                throw Stopped(ProblemKind.Unreadable.Because($"the record at offset {bad.Offset} of partition {at.Partition} cannot be read: {why}"), at with { Offset = bad.Next, Epoch = epoch });
            }

            // The epoch is that of the record before the position, so it changes only if the position is behind one of this batch.
            var offset = Math.Min(stop?.Offset ?? after, at.End);
            next = next with { Offset = offset, Epoch = offset > first ? epoch : next.Epoch };
            if (stop is not null)
            {
                break;
            }
        }

        return next;
    }

    /// <summary>Handles a partition that has answered with an error or with a diverging epoch. Returns the position at which to try again.</summary>
    private async Task<Position> RecoverAsync(GatewayConnection connection, Position at, Fetched data, CancellationToken cancel)
    {
        var (error, next) = ((ErrorCode)data.ErrorCode, at);
        Problem? problem;
        if (error is ErrorCode.None or ErrorCode.OffsetOutOfRange)
        {
            try
            {
                (next, problem) = PositionCheck.Judge(at, await FactsOfAsync(connection, at, data, cancel).ConfigureAwait(false));
            }
            catch (ProblemException e) when (e.Problem.Kind == ProblemKind.Unavailable)
            {
                problem = e.Problem;
            }
        }
        else
        {
            // The next refresh finds out whether the topic was deleted.
            var isUnknown = error is ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition;
            _refreshed = isUnknown ? null : _refreshed;
            problem = KafkaErrors.ProblemOf(isUnknown ? (short)ErrorCode.LeaderNotAvailable : data.ErrorCode, $"partition {at.Partition} of {TopicCalls.Describe(_options.Topic)}");
        }

        if (problem is { IsRetriable: false })
        {
            throw next == at ? new ProblemException(problem) : Stopped(problem, next);
        }

        if (problem is not null)
        {
            _unavailable[at.Partition] = problem;
        }

        if (next == at)
        {
            _pausedUntil[at.Partition] = _session.Clock.Monotonic + PartitionPause;
        }

        return next;
    }

    private async Task<PartitionFacts> FactsOfAsync(GatewayConnection connection, Position at, Fetched data, CancellationToken cancel)
    {
        var mayCatchUp = _session.Services.Options.IsMirror(_session.Tenant, _topic.Name!);
        var leaderEpoch = _topic.Partitions[at.Partition].LeaderEpoch;
        if (data.ErrorCode != 0)
        {
            var start = await connection.OffsetsAsync(_topic.Name!, [at.Partition], Earliest, isCommitted: false, cancel).ConfigureAwait(false);
            var end = mayCatchUp ? null : await connection.OffsetsAsync(_topic.Name!, [at.Partition], Latest, isCommitted: false, cancel).ConfigureAwait(false);
            return new(start[at.Partition].Offset, end?[at.Partition].Offset ?? -1, leaderEpoch, mayCatchUp, null);
        }

        // A home that still copies records back from its mirrors accepts a fetch beyond its end.
        if (!mayCatchUp && at.Offset > data.HighWatermark)
        {
            using var probe = await SendAsync(connection, [at with { Epoch = -1 }], TimeSpan.Zero, maxBytes: 1, cancel).ConfigureAwait(false);
            mayCatchUp = probe.Message.Responses is not [{ Partitions: [{ ErrorCode: (short)ErrorCode.OffsetOutOfRange }] }];
        }

        return new(data.LogStartOffset, data.HighWatermark, leaderEpoch, mayCatchUp, (data.DivergingEpoch.Epoch, data.DivergingEpoch.EndOffset));
    }

    /// <summary>A problem with the cursor at which the client can continue if it accepts that.</summary>
    private ProblemException Stopped(Problem problem, Position next)
    {
        var cursor = Cursor.Copy();
        cursor.Move(next.Partition, next.Offset, next.Epoch);
        return new(problem with { Cursor = TextOf(cursor) });
    }
}
