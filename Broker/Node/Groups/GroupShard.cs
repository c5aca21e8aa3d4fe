using System.Collections.Concurrent;
using Broker.Core.Groups;
using Broker.Node.Partitions;
using Broker.Node.Waiting;
using Hosting;
using Kernel;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Wire;

namespace Broker.Node.Groups;

/// <summary>
/// Owns the groups of one partition of __consumer_offsets. Requests go into a queue. A thread that adds one also handles the queue, unless
/// another thread is doing so already. So a single request needs no other thread, and the records of many requests share a batch. A reply
/// that depends on records is sent once these are committed.
/// </summary>
internal sealed partial class GroupShard : WheelTimer, ICommitWaiter, IThreadPoolWorkItem
{
    // After this many requests, their records are written, even if there are more requests in the queue.
    private const int MaxRequestsPerBatch = 256;

    private readonly ConcurrentQueue<Work> _work = new();
    private readonly Dictionary<long, GroupWaiter> _waiters = [];
    private readonly Outbox<GroupEffect> _outbox = new();
    private readonly GroupSettings _settings;
    private readonly GroupBatchWriter _writer;
    private readonly PacedReplies _replies;
    private readonly TimingWheel _wheel;
    private readonly IGroupLog _log;
    private readonly Clock _clock;
    private readonly ExpiryClock _expiryClock;
    private readonly ILogger _logger;
    private readonly string _name;
    private readonly Action<GroupShard>? _whenStopped;

    private GroupMachine? _machine;
    private long _committed;
    private int _busy;
    private volatile int _refusal = (int)ErrorCode.CoordinatorLoadInProgress;
    private Instant? _scheduledFor;
    private bool _isStopped;

    /// <param name="expiryClock">The clock by which committed offsets expire.</param>
    /// <param name="whenStopped">
    /// Called once if the shard stops after an error, but its log still accepts appends. Then a new shard must take over the log. Until
    /// then, requests get the error COORDINATOR_LOAD_IN_PROGRESS.
    /// </param>
    public GroupShard(
        IGroupLog log, string name, GroupSettings settings, TimingWheel wheel, Clock clock, ExpiryClock expiryClock, ILogger logger,
        Action<GroupShard>? whenStopped = null)
    {
        _log = log;
        _whenStopped = whenStopped;
        _name = name;
        _settings = settings;
        _wheel = wheel;
        _clock = clock;
        _expiryClock = expiryClock;
        _logger = logger;
        _writer = new GroupBatchWriter(log, this);
        _replies = new PacedReplies(clock.Provider);
    }

    /// <summary>The error for all requests: COORDINATOR_LOAD_IN_PROGRESS, or the reason why the shard has stopped. None while it serves.</summary>
    public ErrorCode Refusal => (ErrorCode)_refusal;

    /// <summary>The shard's log.</summary>
    public IGroupLog Log => _log;

    /// <summary>Whether the shard has stopped appending.</summary>
    public bool HasStopped => Volatile.Read(ref _isStopped);

    /// <summary>Sends a request to the <see cref="GroupMachine"/>. Requests are handled in the order of the calls.</summary>
    /// <param name="request">The number in the input, which must be unique.</param>
    public ValueTask<GroupReply> SubmitAsync(GroupInput input, long request)
    {
        if (Refusal is var refusal and not ErrorCode.None)
        {
            return new(new GroupReply.Plain(refusal));
        }

        var waiter = new GroupWaiter();
        _work.Enqueue(new Work(input, request, waiter));
        WorkOff();
        return waiter.Task;
    }

    /// <summary>Sends an input without a reply to the <see cref="GroupMachine"/>. Another thread handles it.</summary>
    public void Post(GroupInput input)
    {
        _work.Enqueue(new Work(input));
        Wake();
    }

    /// <summary>Stops the shard. All waiting and later requests get the error.</summary>
    public void Close(ErrorCode error)
    {
        _work.Enqueue(new Work(Stop: error));
        Wake();
    }

    public void OnCommitted(int tag, ErrorCode error)
    {
        // The log may call this during this shard's own append. Then the appending thread handles the queue next.
        _work.Enqueue(new Work(Tag: tag, IsCommit: true, Stop: error));
        Wake();
    }

    void IThreadPoolWorkItem.Execute() => WorkOff();

    protected internal override void OnTimer()
    {
        _work.Enqueue(new Work(IsTimer: true));
        Wake();
    }

    /// <summary>Makes sure that a thread handles the queue: the one that does so already, or a pool thread.</summary>
    private void Wake()
    {
        // A thread checks the queue once more after it has cleared this flag. So if the flag is still set, that thread will find the new work.
        Interlocked.MemoryBarrier();
        if (Volatile.Read(ref _busy) == 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    private void WorkOff()
    {
        while (!_work.IsEmpty)
        {
            if (Interlocked.CompareExchange(ref _busy, 1, 0) != 0)
            {
                return;
            }

            try
            {
                WorkOffOwned();
            }
            finally
            {
                Interlocked.Exchange(ref _busy, 0);
            }
        }
    }

    private void WorkOffOwned()
    {
        var taken = 0;
        while (_work.TryDequeue(out var work))
        {
            try
            {
                Do(work);
                if (_machine is not null && (_work.IsEmpty || ++taken % MaxRequestsPerBatch == 0))
                {
                    _writer.Flush();
                    if (_writer.Error != ErrorCode.None)
                    {
                        Stop(ToClients(_writer.Error), null);
                    }
                    else
                    {
                        RewriteWhenLarge();
                    }
                }
            }
            catch (Exception e)
            {
                // The machine's state may differ from the log now. A new shard will load the log again.
                Stop(ErrorCode.CoordinatorNotAvailable, e);
            }
        }

        Schedule();
    }

    private void Do(in Work work)
    {
        if (work.Loaded is { } ledger)
        {
            Serve(ledger, work.LoadedBytes);
            if (work.TopicExists is { } exists)
            {
                Reconcile(exists);
            }
        }
        else if (work.IsCommit)
        {
            if (work.Stop != ErrorCode.None)
            {
                Stop(ToClients(work.Stop), null);
                return;
            }

            // The tag has the low 32 bits of the sequence. This is enough to find the sequence, because fewer than 2^31 appends are pending.
            _committed = Math.Max(_committed, _committed + unchecked(work.Tag - (int)_committed));
            Step(new GroupInput.Committed(_committed));
        }
        else if (work.Stop != ErrorCode.None)
        {
            Stop(work.Stop, null, isOrderly: !work.IsFailure);
        }
        else if (work.TopicExists is { } topicExists)
        {
            Reconcile(topicExists);
        }
        else if (work.IsRewritten)
        {
            EndRewrite(work.LoadedBytes);
        }
        else if (_machine is null)
        {
            work.Waiter?.Complete(new GroupReply.Plain(Refusal));
        }
        else
        {
            if (work.IsTimer)
            {
                _scheduledFor = null;
            }

            if (work.Waiter is { } waiter)
            {
                _waiters.Add(work.Request, waiter);
            }

            Step(work.IsTimer ? new GroupInput.Tick(_expiryClock.NowMs) : work.Input!);
        }
    }

    private void Step(GroupInput input)
    {
        if (_machine is null)
        {
            return;
        }

        var now = _clock.Now;
        _machine.Step(input, now, _outbox);
        foreach (var effect in _outbox.Effects)
        {
            switch (effect)
            {
                case GroupEffect.Append append:
                    _writer.Add(append.Sequence, append.Records, now.WallMs);
                    break;
                case GroupEffect.Answer answer:
                    var isWaiting = _waiters.Remove(answer.Request, out var waiter);
                    Ensure.That(isWaiting, "a request is answered once");
                    _replies.Send(waiter!, answer.Reply);
                    break;
            }
        }

        _replies.EndStep();
        _outbox.Clear();
    }

    private void Stop(ErrorCode error, Exception? cause, bool isOrderly = false)
    {
        if (_isStopped)
        {
            // After an orderly stop, no new shard takes over.
            _refusal = isOrderly ? (int)error : _refusal;
            return;
        }

        _isStopped = true;
        var isReplaced = !isOrderly && _whenStopped is not null && !_log.HasEnded;
        if (!isOrderly)
        {
            LogStopped(_logger, cause, _name, error);
        }

        _refusal = (int)(isReplaced ? ErrorCode.CoordinatorLoadInProgress : error);
        _machine = null;
        _wheel.Cancel(this);
        _writer.Dispose();
        _outbox.Clear();
        _replies.EndStep();
        var reply = new GroupReply.Plain(error);
        foreach (var waiter in _waiters.Values)
        {
            waiter.Complete(reply);
        }

        _waiters.Clear();
        if (isReplaced)
        {
            _whenStopped!(this);
        }
    }

    private void Schedule()
    {
        if (_machine?.Deadline is { } deadline && (_scheduledFor is not { } at || deadline < at))
        {
            _scheduledFor = deadline;
            _wheel.Schedule(this, deadline - _clock.Monotonic);
        }
    }

    /// <summary>The error for clients after an error of the log. Both make clients look for the coordinator again.</summary>
    private static ErrorCode ToClients(ErrorCode error) => error switch
    {
        ErrorCode.KafkaStorageError or ErrorCode.NotLeaderOrFollower => ErrorCode.NotCoordinator,
        _ => ErrorCode.CoordinatorNotAvailable,
    };

    [LoggerMessage(LogLevel.Warning, "{Shard}: stops serving its groups with {Error}")]
    private static partial void LogStopped(ILogger logger, Exception? cause, string shard, ErrorCode error);

    /// <summary>An entry of the queue. Its kind depends on which fields are set.</summary>
    private readonly record struct Work(
        GroupInput? Input = null,
        long Request = 0,
        GroupWaiter? Waiter = null,
        bool IsTimer = false,
        bool IsCommit = false,
        int Tag = 0,
        ErrorCode Stop = ErrorCode.None,
        bool IsFailure = false,
        GroupLedger? Loaded = null,
        long LoadedBytes = 0,
        bool IsRewritten = false,
        Func<TopicKey, bool>? TopicExists = null);
}
