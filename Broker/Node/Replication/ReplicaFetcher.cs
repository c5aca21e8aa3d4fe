using Broker.Core.Metadata;
using Broker.Node.Partitions;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Replication;

/// <summary>What a fetcher needs from its node.</summary>
/// <param name="NodeId">This broker.</param>
/// <param name="BrokerEpoch">This broker's current epoch.</param>
/// <param name="FindBroker">Finds the address of another broker; null while it is unknown.</param>
internal sealed record FetcherSettings(int NodeId, Func<long> BrokerEpoch, Func<int, BrokerEndPoint?> FindBroker, Clock Clock, ILogger Logger)
{
    public int PartitionMaxBytes { get; init; } = 1024 * 1024;

    public int MaxBytes { get; init; } = 10 * 1024 * 1024;

    /// <summary>How long a leader without new records holds back its response (replica.fetch.wait.max.ms).</summary>
    public TimeSpan MaxWait { get; init; } = TimeSpan.FromMilliseconds(500);

    /// <summary>If the leader does not answer within <see cref="MaxWait"/> plus this time, the fetcher opens a new connection.</summary>
    public TimeSpan AnswerWithin { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Delays replicas that catch up; null: no replica is delayed.</summary>
    public ReplicationThrottle? Throttle { get; init; }
}

/// <summary>
/// Copies partitions that one other broker leads, over one connection and one fetch session. It sends the next request when every
/// record of the last response is on this broker's disk: the new fetch offsets tell the leader so. Any thread may add and remove partitions. Then the fetcher
/// sends a request with the change at once, even if the leader still holds the last one.
/// <para>One thread of its own receives a response, appends it, writes the journal and sends the next request. It has nothing else to do
/// meanwhile, and waking another thread would cost more than a small append.</para>
/// </summary>
internal sealed partial class ReplicaFetcher : IAsyncDisposable
{
    private const short Version = 18;
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    /// <summary>Every step has a shorter time limit, except those that wait for this broker's disk.</summary>
    private static readonly TimeSpan LongStep = TimeSpan.FromSeconds(10);

    private readonly int _source;
    private readonly FetcherSettings _settings;
    private readonly CancellationTokenSource _stopping = new();
    private readonly EventLoops _thread = EventLoops.CreateOwn("fetcher");
    private readonly Lock _lock = new();
    private readonly Task _running;
    private List<(Partition Partition, bool IsFollowed)> _changes = [];
    private TaskCompletionSource _changed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // What the loop is doing, and since when. Only for the log.
    private volatile Step _step;
    private long _stepSince;
    private long _reported;

    /// <param name="source">The broker that leads.</param>
    public ReplicaFetcher(int source, FetcherSettings settings)
    {
        (_source, _settings) = (source, settings);
        _running = Task.Run(RunAsync);
    }

    private enum Step
    {
        HasNothingToDo,
        Connects,
        PreparesRequest,
        WaitsForLeader,
        StoresRecords,
    }

    /// <summary>Starts to copy a partition, or checks its position again because its leader epoch changed.</summary>
    public void Add(Partition partition) => Change(partition, isFollowed: true);

    /// <summary>Stops copying a partition. A response that is already on its way may still reach the partition, which ignores it.</summary>
    public void Remove(Partition partition) => Change(partition, isFollowed: false);

    /// <summary>Logs what the fetcher is doing if that takes much too long: followers that do not fetch delay all producers with acks=all. Call this at intervals.</summary>
    public void WarnIfStuck()
    {
        var (step, since) = (_step, Volatile.Read(ref _stepSince));
        var time = _settings.Clock.Monotonic - new Instant(since);
        if (step != Step.HasNothingToDo && time > LongStep && _reported != since)
        {
            _reported = since;
            LogStuck(_settings.Logger, _source, step, time.TotalSeconds);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        _thread.Dispose();
        _stopping.Dispose();
    }

    private void Change(Partition partition, bool isFollowed)
    {
        lock (_lock)
        {
            _changes.Add((partition, isFollowed));
            _changed.TrySetResult();
        }
    }

    private TimeSpan AnswerLimit => _settings.MaxWait + _settings.AnswerWithin;

    private void Enter(Step step)
    {
        Volatile.Write(ref _stepSince, _settings.Clock.Monotonic.Ticks);
        _step = step;
    }

    private Task Changed
    {
        get
        {
            lock (_lock)
            {
                return _changed.Task;
            }
        }
    }

    /// <summary>Applies the additions and removals.</summary>
    private void TakeChanges()
    {
        List<(Partition Partition, bool IsFollowed)> changes;
        lock (_lock)
        {
            if (_changes.Count == 0)
            {
                return;
            }

            (changes, _changes) = (_changes, []);
            _changed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        }

        foreach (var (partition, isFollowed) in changes)
        {
            Follow(partition, isFollowed);
        }
    }

    private async Task RunAsync()
    {
        var failures = 0;
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                TakeChanges();
                if (_followed.Count == 0)
                {
                    Enter(Step.HasNothingToDo);
                    await Changed.WaitAsync(_stopping.Token).ConfigureAwait(false);
                    continue;
                }

                Enter(Step.Connects);
                await using var client = await ConnectAsync().ConfigureAwait(false);
                LogBegun(_settings.Logger, _followed.Count, _source);
                BeginSession();
                await FetchAsync(client, () => failures = 0).ConfigureAwait(false);
                if (_followed.Count == 0)
                {
                    LogEnded(_settings.Logger, _source);
                }
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception failure)
            {
                failures++;
                if (failures == 1)
                {
                    LogLost(_settings.Logger, _source, failure.Message);
                }

                await PauseAsync(failures).ConfigureAwait(false);
            }
        }
    }

    private async Task<FrameClient> ConnectAsync()
    {
        var endPoint = _settings.FindBroker(_source) ?? throw new IOException($"broker {_source} has no address");
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stopping.Token);
        limit.CancelAfter(_settings.AnswerWithin);
        var clientId = $"broker-{_settings.NodeId}-fetcher";
        var options = new FrameClientOptions { ClientId = clientId, InlineContinuations = true, Loops = _thread };
        return await FrameClient.ConnectAsync(endPoint.Host, endPoint.Port, options, limit.Token).ConfigureAwait(false);
    }

    /// <summary>
    /// Fetches until there is nothing to follow or a new session is needed. Throws if the connection fails, the leader does not answer in time, or the fetcher is
    /// stopped.
    /// </summary>
    private async Task FetchAsync(FrameClient client, Action answered)
    {
        using var limit = new CancellationTokenSource(Timeout.InfiniteTimeSpan, _settings.Clock.Provider);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, _stopping.Token);
        var pending = new Queue<(long Number, Task<FrameReply<FetchResponse>> Reply)>();
        var left = AnswerLimit;
        while (true)
        {
            TakeChanges();
            if (_followed.Count == 0 || IsSessionOutdated)
            {
                return;
            }

            if (_followed.Values.Any(static followed => !followed.IsPaused))
            {
                Enter(Step.PreparesRequest);
                pending.Enqueue((++_requests, client.CallAsync<FetchRequest, FetchResponse>(NextRequest(), Version, end.Token).AsTask()));
            }
            else if (pending.Count == 0)
            {
                // The leader would answer a request without partitions at once.
                Enter(Step.HasNothingToDo);
                await Changed.WaitAsync(_stopping.Token).ConfigureAwait(false);
            }

            while (pending.TryPeek(out var first))
            {
                // The time limit is for the leader. This broker's disk may take longer to open logs and to store records.
                Enter(Step.WaitsForLeader);
                var since = _settings.Clock.Monotonic;
                limit.CancelAfter(left);

                // A change does not wait until the leader answers the held fetch: the next request of the session makes the leader answer it. Without a session id,
                // the leader would refuse that request.
                if (_sessionId != 0 && !first.Reply.IsCompleted && await Task.WhenAny(first.Reply, Changed).ConfigureAwait(false) != first.Reply)
                {
                    // The changes do not give the leader more time: there may be new ones again and again.
                    limit.CancelAfter(Timeout.InfiniteTimeSpan);
                    var waited = _settings.Clock.Monotonic - since;
                    left = waited < left ? left - waited : TimeSpan.Zero;
                    break;
                }

                pending.Dequeue();
                using var reply = await first.Reply.ConfigureAwait(false);
                limit.CancelAfter(Timeout.InfiniteTimeSpan);
                left = AnswerLimit;
                Enter(Step.StoresRecords);
                await TakeAsync(first.Number, reply.Message).ConfigureAwait(false);
                answered();
            }
        }
    }

    private async Task PauseAsync(int failures)
    {
        var pause = FirstPause * Math.Pow(2, Math.Min(failures, 10));
        await Task.Delay(pause < LongestPause ? pause : LongestPause, _settings.Clock.Provider, _stopping.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "Replication of {Partitions} partitions from broker {Source} begins")]
    private static partial void LogBegun(ILogger logger, int partitions, int source);

    [LoggerMessage(Level = LogLevel.Information, Message = "Replication from broker {Source} ends: this broker follows none of its partitions any more")]
    private static partial void LogEnded(ILogger logger, int source);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Replication from broker {Source} failed and will be retried: {Reason}")]
    private static partial void LogLost(ILogger logger, int source, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "Replication from broker {Source} is stuck: the step {Step} has taken {Seconds:0} s")]
    private static partial void LogStuck(ILogger logger, int source, Step step, double seconds);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Partition} cannot be replicated from broker {Source}: {Error}")]
    private static partial void LogRefused(ILogger logger, string partition, int source, string error);
}
