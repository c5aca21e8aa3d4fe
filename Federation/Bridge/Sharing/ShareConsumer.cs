using System.Threading.Channels;
using Federation.Bridge.Reading;
using Federation.Bridge.Sessions;
using Federation.Core.Tenancy;
using Kernel;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Bridge.Sharing;

/// <summary>What a consumer wants. See records.proto.</summary>
internal sealed record ShareOptions(string Topic, string Group, int MaxRecords, long MaxBytes, bool IsFromEarliest);

/// <summary>A client's acknowledgement of one record.</summary>
internal readonly record struct Ack(int Partition, long Offset, AckType Type);

/// <summary>One message to the client.</summary>
/// <param name="Acknowledged">Acknowledgements, each with its problem if it has failed.</param>
internal sealed record ShareUpdate(List<Delivery> Records, TimeSpan LockTime, List<(Ack Ack, Problem? Problem)> Acknowledged);

/// <summary>Takes records from a share group for one client, and passes its acknowledgements on. Its requests follow each other on a connection of its own.</summary>
/// <param name="acks">The client's acknowledgements. When they end, the consumer leaves the group.</param>
/// <param name="send">Sends a message to the client.</param>
internal sealed class ShareConsumer(Session session, ShareOptions options, ChannelReader<Ack> acks, Func<ShareUpdate, Task> send)
{
    private const int MaxFetchRecords = 500;
    private const int MaxFetchBytes = 1024 * 1024;

    /// <summary>The most memory for the records of one fetch, after decompression.</summary>
    private const int MaxCopiedBytes = 2 * Limits.MaxBridgeRecordBytes;

    /// <summary>A record is in memory as it was copied, and in its message.</summary>
    private const int CopiesOfRecord = 2;

    /// <summary>Acknowledgements wait behind a fetch, so it is short.</summary>
    private static readonly TimeSpan FetchWait = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan TopicCheckInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan LeaveTime = TimeSpan.FromSeconds(2);

    /// <summary>A consumer waits longer than other requests, because it loses nothing meanwhile, and a new coordinator needs time.</summary>
    private const int RetryTimes = 3;

    private static readonly Problem NotHeld = ProblemKind.Invalid.Because("this stream does not hold the record: it was not delivered here, it was acknowledged before, or its lock has expired");

    private readonly HeldRecords _held = new(options.MaxRecords, options.MaxBytes);
    private readonly List<AckRange> _skipped = [];
    private ConnectionPool.Lease? _lease;
    private ShareMember _member = null!;
    private ShareSession? _share;
    private Guid _topicId;
    private Instant _topicChecked;
    private TimeSpan _lockTime;
    private int _fetchRecords = MaxFetchRecords;
    private bool _hasGreeted;

    /// <summary>Returns when the client's last acknowledgement is answered. Throws <see cref="ProblemException"/>.</summary>
    public async Task RunAsync(CancellationToken cancel)
    {
        _topicId = await session.AskAsync(connection => PrepareAsync(connection, cancel), cancel, isPatient: true).ConfigureAwait(false);
        (_member, _topicChecked) = (new(options.Group, options.Topic, _topicId, session.Clock), session.Clock.Monotonic);
        using var memory = session.NewAllowance();
        try
        {
            for (Attempts? attempts = null; !acks.Completion.IsCompleted;)
            {
                cancel.ThrowIfCancellationRequested();
                try
                {
                    await StepAsync(memory, cancel).ConfigureAwait(false);
                    attempts = null;
                }
                catch (ProblemException e) when ((attempts ??= new(session.Clock, session.Services.Options.RetryTime * RetryTimes)).Allows(e.Problem))
                {
                    await attempts.PauseAsync(cancel).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            await LeaveAsync().ConfigureAwait(false);
        }
    }

    private async Task<Guid> PrepareAsync(GatewayConnection connection, CancellationToken cancel)
    {
        var topic = await connection.FindAsync(options.Topic, cancel).ConfigureAwait(false);
        if (options.IsFromEarliest)
        {
            var request = new IncrementalAlterConfigsRequest
            {
                Resources = [new() { ResourceType = ResourceTypes.Group, ResourceName = options.Group, Configs = [new() { Name = "share.auto.offset.reset", Value = "earliest" }] }],
            };
            var answer = await connection.AskAsync<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(request, 0, 1, cancel).ConfigureAwait(false);
            if (answer.Responses.Find(static resource => resource.ErrorCode != 0) is { } refused)
            {
                throw new ProblemException(KafkaErrors.ProblemOf(refused.ErrorCode, $"changing the settings of group {Problem.Quote(options.Group)}", refused.ErrorMessage));
            }
        }

        return topic.TopicId;
    }

    private async Task StepAsync(Allowance memory, CancellationToken cancel)
    {
        var connection = await ConnectAsync().ConfigureAwait(false);
        _held.Expire(session.Clock.Monotonic);
        await AcknowledgeAsync(connection, cancel).ConfigureAwait(false);
        if (acks.Completion.IsCompleted)
        {
            return;
        }

        await CheckTopicAsync(connection, cancel).ConfigureAwait(false);
        await _member.BeatAsync(connection, cancel).ConfigureAwait(false);
        var hasWaited = _held.Room > 0 && _member.Partitions.Count > 0 && memory.HasRoom
            && await FetchAsync(connection, memory, cancel).ConfigureAwait(false);
        memory.Count(CopiesOfRecord * _held.WaitingBytes);
        while (_held.Take() is { Count: > 0 } records)
        {
            session.Services.Metrics.Read(records.Count);
            await send(new(records, _lockTime, [])).ConfigureAwait(false);
            records.Clear();
            memory.Count(CopiesOfRecord * _held.WaitingBytes);
            hasWaited = true;
        }

        if (!hasWaited)
        {
            using var pause = new CancellationTokenSource(FetchWait, session.Clock.Provider);
            await ((Task)acks.WaitToReadAsync(pause.Token).AsTask()).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async ValueTask<GatewayConnection> ConnectAsync()
    {
        if (_lease is { Connection.IsOpen: false } closed)
        {
            closed.Discard();
            _lease = null;
            _member.JoinAgain();
            LoseSession();
        }

        _lease ??= await session.Connections.TakeAsync().ConfigureAwait(false);
        if (_lease.Connection.IsExpiring)
        {
            await _lease.Connection.SignInAsync().ConfigureAwait(false);
        }

        return _lease.Connection;
    }

    private async ValueTask CheckTopicAsync(GatewayConnection connection, CancellationToken cancel)
    {
        if (session.Clock.Monotonic - _topicChecked > TopicCheckInterval)
        {
            var topic = await connection.FindAsync(options.Topic, cancel).ConfigureAwait(false);
            _topicChecked = topic.TopicId == _topicId ? session.Clock.Monotonic : throw ProblemKind.TopicRecreated.Error($"{TopicCalls.Describe(options.Topic)} was deleted and created again");
        }
    }

    /// <summary>Returns whether the fetch has waited for records. A partition with an error answers at once.</summary>
    private async Task<bool> FetchAsync(GatewayConnection connection, Allowance memory, CancellationToken cancel)
    {
        var (count, bytes) = (Math.Min(_held.Room, _fetchRecords), (int)Math.Min(_held.RoomBytes, MaxFetchBytes));
        var (reserved, mayWait) = await session.ReserveFetchAsync(connection, bytes, cancel).ConfigureAwait(false);
        using var answerMemory = reserved;
        var wait = mayWait ? FetchWait : TimeSpan.Zero;
        using var reply = await InSessionAsync(share => share.FetchAsync(connection, count, bytes, wait, cancel)).ConfigureAwait(false);
        if (reply.Message.Responses.Exists(static topic => topic.Partitions.Exists(static data => data.Records.LengthBytes > 0)))
        {
            await memory.GrowAsync(MaxCopiedBytes, cancel).ConfigureAwait(false);
        }

        var acquired = new AcquiredRecords(new RecordCopier(session.Share, int.MaxValue, MaxCopiedBytes));
        var hasAllAnswered = true;
        foreach (var data in reply.Message.Responses.SelectMany(static topic => topic.Partitions))
        {
            await acquired.AddAsync(data, cancel).ConfigureAwait(false);
            hasAllAnswered &= data.ErrorCode == 0;

            // The check of the topic finds out whether it was deleted.
            if ((ErrorCode)data.ErrorCode is not (ErrorCode.None or ErrorCode.UnknownTopicId or ErrorCode.UnknownTopicOrPartition)
                && KafkaErrors.ProblemOf(data.ErrorCode, TopicCalls.Describe(options.Topic), data.ErrorMessage) is { IsRetriable: false } problem)
            {
                throw new ProblemException(problem);
            }
        }

        // Each release counts as a delivery, so it must not happen again and again.
        _fetchRecords = acquired.IsCut ? Math.Max(1, acquired.Deliveries.Count / 2) : Math.Min(MaxFetchRecords, _fetchRecords + 1);
        _lockTime = reply.Message.AcquisitionLockTimeoutMs > 0 ? TimeSpan.FromMilliseconds(reply.Message.AcquisitionLockTimeoutMs) : _lockTime;
        _skipped.AddRange(acquired.Skipped);
        acquired.Deliveries.ForEach(delivery => _held.Add(delivery, session.Clock.Monotonic + _lockTime));

        // The first fetch decides where a new group begins. So the client gets every record that is written after this message.
        if (!_hasGreeted && (hasAllAnswered || acquired.Deliveries.Count > 0))
        {
            _hasGreeted = true;
            await send(new([], _lockTime, [])).ConfigureAwait(false);
        }

        return hasAllAnswered && mayWait;
    }

    private async Task AcknowledgeAsync(GatewayConnection connection, CancellationToken cancel)
    {
        var results = new List<(Ack Ack, Problem? Problem)>();
        var types = new Dictionary<(int Partition, long Offset), AckType>();
        while (results.Count < Limits.MaxBridgeRecords && acks.TryRead(out var ack))
        {
            // A broker would refuse all acknowledgements of the partition because of one that is wrong.
            var isHeld = _held.Has(ack.Partition, ack.Offset);
            results.Add((ack, isHeld ? null : NotHeld));
            if (isHeld)
            {
                types[(ack.Partition, ack.Offset)] = ack.Type;
            }

            if (ack.Type != AckType.Renew)
            {
                _held.Remove(ack.Partition, ack.Offset);
            }
        }

        List<AckRange> ranges = [.. _skipped, .. types.Select(static entry => new AckRange(entry.Key.Partition, entry.Key.Offset, entry.Key.Offset, entry.Value))];
        _skipped.Clear();
        var (expires, refused, lost) = (session.Clock.Monotonic + _lockTime, new Dictionary<int, Problem>(), default(Problem));
        try
        {
            refused = ranges.Count == 0 ? refused : await InSessionAsync(share => share.AcknowledgeAsync(connection, ranges, cancel)).ConfigureAwait(false);
        }
        catch (ProblemException e)
        {
            lost = e.Problem;
        }

        results = results.ConvertAll(result => (result.Ack, result.Problem ?? lost ?? refused.GetValueOrDefault(result.Ack.Partition)));
        foreach (var (renewed, _) in results.Where(static result => result is { Ack.Type: AckType.Renew, Problem: null }))
        {
            _held.Renew(renewed.Partition, renewed.Offset, expires);
        }

        if (results.Count > 0)
        {
            await send(new([], _lockTime, results)).ConfigureAwait(false);
        }

        if (lost is not null)
        {
            throw new ProblemException(lost);
        }
    }

    private async Task<T> InSessionAsync<T>(Func<ShareSession, Task<T>> call)
    {
        try
        {
            return await call(_share ??= new(_member, _topicId)).ConfigureAwait(false);
        }
        catch (ProblemException)
        {
            LoseSession();
            throw;
        }
    }

    private void LoseSession()
    {
        _share = null;
        _held.Clear();
        _skipped.Clear();
    }

    private async Task LeaveAsync()
    {
        if (_lease is not { } lease)
        {
            return;
        }

        try
        {
            using var late = new CancellationTokenSource(LeaveTime, session.Clock.Provider);
            await (_share?.CloseAsync(lease.Connection, late.Token) ?? Task.CompletedTask).ConfigureAwait(false);
            await _member.LeaveAsync(lease.Connection, late.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is ProblemException or OperationCanceledException)
        {
            // The brokers release the records when the connection closes, and remove the member when its session times out.
        }
        finally
        {
            lease.Discard();
        }
    }
}
