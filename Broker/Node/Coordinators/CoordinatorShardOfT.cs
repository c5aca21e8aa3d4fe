using System.Collections.Concurrent;
using Broker.Core.Coordinators;
using Broker.Node.Partitions;
using Broker.Node.Waiting;
using Hosting;
using Kernel;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Node.Coordinators;

/// <summary>
/// Runs a coordinator's state machine over its log: loads the log, appends the machine's records, and tells the machine when they are committed. Requests go into
/// a queue. A thread that adds one also handles the queue, unless another thread is doing so already. So a single request needs no other thread, and the records
/// of many requests share a batch. Unless a member says otherwise, only the thread that handles the queue uses the protected members.
/// </summary>
internal abstract partial class CoordinatorShard<TInput, TRecord, TReply> : CoordinatorShard, ICommitWaiter, IThreadPoolWorkItem
    where TInput : class
    where TRecord : class
    where TReply : class
{
    // After this many requests, their records are written, even if there are more requests in the queue.
    private const int MaxRequestsPerBatch = 256;

    // How long a shard waits for the log's last records to be committed before it checks again.
    private const int CommitPauseMs = 10;

    private readonly ConcurrentQueue<Work> _work = new();
    private readonly Dictionary<long, ReplyWaiter<TReply>> _waiters = [];
    private readonly ShardContext _context;
    private readonly ICoordinatorCodec<TRecord> _codec;

    private long _committed;
    private int _busy;
    private volatile int _refusal = (int)ErrorCode.CoordinatorLoadInProgress;
    private Instant? _scheduledFor;
    private bool _isServing;
    private bool _isStopped;

    protected CoordinatorShard(ShardContext context, ICoordinatorCodec<TRecord> codec)
    {
        _context = context;
        _codec = codec;
        Writer = new CoordinatorBatchWriter<TRecord>(context.Log, codec, this);
    }

    private enum WorkKind
    {
        Input,
        Action,
        Timer,
        Loaded,
        Committed,
        Failed,
        Close,
    }

    /// <summary>The error for all requests: COORDINATOR_LOAD_IN_PROGRESS, or the reason why the shard has stopped. None while it serves.</summary>
    public ErrorCode Refusal => (ErrorCode)_refusal;

    public sealed override ICoordinatorLog Log => _context.Log;

    public sealed override bool HasStopped => Volatile.Read(ref _isStopped);

    protected Clock Clock => _context.Clock;

    protected ILogger Logger => _context.Logger;

    /// <summary>The name of the partition.</summary>
    protected string Name => _context.Name;

    /// <summary>Has the records that are not appended to the log yet.</summary>
    protected CoordinatorBatchWriter<TRecord> Writer { get; }

    /// <summary>The size of the log when it was loaded.</summary>
    protected long LoadedBytes { get; private set; }

    /// <summary>The log is not loaded while this is false. A pool thread asks.</summary>
    protected virtual bool MayLoad => true;

    /// <summary>When the machine wants its next <see cref="Tick"/>.</summary>
    protected abstract Instant? Deadline { get; }

    /// <summary>Sends a request to the machine. Requests are handled in the order of the calls.</summary>
    /// <param name="request">The number in the input, which must be unique.</param>
    public ValueTask<TReply> SubmitAsync(TInput input, long request)
    {
        if (Refusal is var refusal and not ErrorCode.None)
        {
            return new(Refuse(refusal));
        }

        var waiter = new ReplyWaiter<TReply>();
        _work.Enqueue(new Work(WorkKind.Input, input, request, waiter));
        WorkOff();
        return waiter.Task;
    }

    /// <summary>Sends an input without a reply to the machine. Another thread handles it. It is dropped if the shard does not serve then.</summary>
    public void Post(TInput input) => Post(new Work(WorkKind.Input, input));

    public sealed override void Open() => ThreadPool.UnsafeQueueUserWorkItem(static shard => shard.Load(), this, preferLocal: false);

    public sealed override void OpenNew() => Run(new Work(WorkKind.Loaded));

    public sealed override void Close(ErrorCode error) => Post(new Work(WorkKind.Close, Error: error));

    // The log may call this during this shard's own append. Then the appending thread handles the queue next.
    public void OnCommitted(int tag, ErrorCode error)
        => Post(error == ErrorCode.None ? new Work(WorkKind.Committed, Number: tag) : new Work(WorkKind.Failed, Error: ToClients(error)));

    void IThreadPoolWorkItem.Execute() => WorkOff();

    protected internal sealed override void OnTimer() => Post(new Work(WorkKind.Timer));

    /// <summary>Applies a record of the log. A pool thread calls this before <see cref="Serve"/>.</summary>
    protected abstract void Replay(TRecord record, in RecordBatchHeader batch);

    /// <summary>Applies a marker of the log, like <see cref="Replay"/>.</summary>
    protected virtual void ReplayMarker(long producerId, TransactionMarker marker)
    {
    }

    /// <summary>The whole log was replayed: creates the machine.</summary>
    protected abstract void Serve(Now now);

    /// <summary>Steps the machine, and performs its effects with <see cref="Append"/> and <see cref="Answer"/>.</summary>
    protected abstract void Step(TInput input, Now now);

    /// <summary>The input which says that all appends up to this one are committed.</summary>
    protected abstract TInput Committed(long sequence);

    /// <summary>The input which says that the <see cref="Deadline"/> has passed.</summary>
    protected abstract TInput Tick();

    /// <summary>The reply to a request that the shard does not serve. Any thread calls this.</summary>
    protected abstract TReply Refuse(ErrorCode error);

    /// <summary>The shard has stopped: drops the machine. This is the last call.</summary>
    protected virtual void Unload()
    {
    }

    /// <summary>Appends records that the machine has applied already. If that fails, the shard stops, and another one loads the log.</summary>
    /// <param name="sequence">Rises by one with each append, from 1.</param>
    /// <param name="records">At least one.</param>
    protected void Append(long sequence, IReadOnlyList<TRecord> records) => Writer.Add(sequence, records, Clock.WallMs);

    /// <summary>Answers a request now. The machine must hold a reply back until the records that it depends on are committed.</summary>
    protected void Answer(long request, TReply reply)
    {
        var isWaiting = _waiters.Remove(request, out var waiter);
        Ensure.That(isWaiting, "a request is answered once");
        waiter!.Complete(reply);
    }

    /// <summary>Lets the thread that handles the queue run an action, if the shard serves then. Any thread may call this.</summary>
    protected void PostAction(Action action) => Post(new Work(WorkKind.Action, Action: action));

    /// <summary>The error for clients after an error of the log. Both make clients look for the coordinator again.</summary>
    private static ErrorCode ToClients(ErrorCode error) => error switch
    {
        ErrorCode.KafkaStorageError or ErrorCode.NotLeaderOrFollower => ErrorCode.NotCoordinator,
        _ => ErrorCode.CoordinatorNotAvailable,
    };

    private void Load()
    {
        if (!HasStopped && !(Log.IsCommitted && MayLoad))
        {
            if (Log.HasEnded)
            {
                // The disk failed, or another broker leads: here the records will never be committed.
                Run(new Work(WorkKind.Failed, Error: ErrorCode.NotCoordinator));
                return;
            }

            // A new leader cannot know which records the old leader committed until its followers have fetched.
            _context.Wheel.Schedule(new LaterLoad(this), TimeSpan.FromMilliseconds(CommitPauseMs));
            return;
        }

        Work result;
        try
        {
            var reader = new CoordinatorLogReader<TRecord>(_codec, Replay, ReplayMarker, Name, Logger);
            reader.Read(Log);
            result = new Work(WorkKind.Loaded, Number: reader.ReadBytes);
        }
        catch (Exception e)
        {
            LogNotLoaded(Logger, e, Name);
            result = new Work(WorkKind.Failed, Error: ErrorCode.CoordinatorNotAvailable);
        }

        Run(result);
    }

    private void Run(in Work work)
    {
        _work.Enqueue(work);
        WorkOff();
    }

    /// <summary>Adds work, and makes sure that a thread handles the queue: the one that does so already, or a pool thread.</summary>
    private void Post(in Work work)
    {
        _work.Enqueue(work);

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
                if (_isServing && (_work.IsEmpty || ++taken % MaxRequestsPerBatch == 0))
                {
                    Writer.Flush();
                }

                if (_isServing && Writer.Error != ErrorCode.None)
                {
                    Stop(ToClients(Writer.Error), null);
                }
            }
            catch (Exception e)
            {
                // The machine's state may differ from the log now. A new shard will load the log again.
                Stop(ErrorCode.CoordinatorNotAvailable, e);
            }
        }

        if (_isServing && Deadline is { } deadline && (_scheduledFor is not { } at || deadline < at))
        {
            _scheduledFor = deadline;
            _context.Wheel.Schedule(this, deadline - Clock.Monotonic);
        }
    }

    private void Do(in Work work)
    {
        switch (work.Kind)
        {
            case WorkKind.Close or WorkKind.Failed:
                Stop(work.Error, null, isOrderly: work.Kind == WorkKind.Close);
                break;
            case WorkKind.Loaded when _isStopped:
                Unload();
                break;
            case WorkKind.Loaded:
                (_isServing, LoadedBytes) = (true, work.Number);
                Serve(Clock.Now);
                _refusal = (int)ErrorCode.None;
                break;
            case var _ when !_isServing:
                work.Waiter?.Complete(Refuse(Refusal));
                break;
            case WorkKind.Committed:
                // The tag has the low 32 bits of the sequence. This is enough to find the sequence, because fewer than 2^31 appends are pending.
                _committed = Math.Max(_committed, _committed + unchecked((int)work.Number - (int)_committed));
                Step(Committed(_committed), Clock.Now);
                break;
            case WorkKind.Timer:
                _scheduledFor = null;
                Step(Tick(), Clock.Now);
                break;
            case WorkKind.Action:
                work.Action!();
                break;
            default:
                if (work.Waiter is { } waiter)
                {
                    _waiters.Add(work.Number, waiter);
                }

                Step(work.Input!, Clock.Now);
                break;
        }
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
        var isReplaced = !isOrderly && _context.WhenStopped is not null && !Log.HasEnded;
        if (!isOrderly)
        {
            LogStopped(Logger, cause, Name, error);
        }

        _refusal = (int)(isReplaced ? ErrorCode.CoordinatorLoadInProgress : error);
        _context.Wheel.Cancel(this);
        Writer.Dispose();
        if (_isServing)
        {
            // A shard that is still loading is unloaded once it has read its log.
            _isServing = false;
            Unload();
        }

        var reply = Refuse(error);
        foreach (var waiter in _waiters.Values)
        {
            waiter.Complete(reply);
        }

        _waiters.Clear();
        if (isReplaced)
        {
            _context.WhenStopped!(this);
        }
    }

    [LoggerMessage(LogLevel.Warning, "{Shard}: its coordinator stops with {Error}")]
    private static partial void LogStopped(ILogger logger, Exception? cause, string shard, ErrorCode error);

    [LoggerMessage(LogLevel.Error, "{Shard}: cannot be loaded, so its coordinator is not available")]
    private static partial void LogNotLoaded(ILogger logger, Exception cause, string shard);

    /// <summary>An entry of the queue.</summary>
    /// <param name="Number">The number of a request, the tag of a commit, or the bytes that were loaded.</param>
    private readonly record struct Work(
        WorkKind Kind, TInput? Input = null, long Number = 0, ReplyWaiter<TReply>? Waiter = null, ErrorCode Error = ErrorCode.None, Action? Action = null);

    private sealed class LaterLoad(CoordinatorShard shard) : WheelTimer
    {
        protected internal override void OnTimer() => shard.Open();
    }
}
