using System.Diagnostics.CodeAnalysis;
using Broker.Core.Configs;
using Broker.Core.Metadata;
using Broker.Node.Metadata;
using Hosting;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Broker.Node.Cluster;

/// <summary>
/// A broker's membership in its cluster: registers the broker, sends its heartbeats, gets it unfenced once it can serve, and hands its partitions over before
/// it stops. Heartbeats have their own thread and connection, so that no other work delays them.
/// </summary>
internal sealed partial class BrokerLifecycle : IDisposable
{
    // At one heartbeat every 50 ms this is 1.5 s, which is usually longer than the election of a new controller takes.
    private const int MaxUnheardWhileStopping = 30;

    private readonly MetadataStore _metadata;
    private readonly NodeConnections _connections;
    private readonly Controller _controller;
    private readonly BrokerRegistration _registration;
    private readonly bool _keptRecords;
    private readonly TimeSpan _interval;
    private readonly TimeSpan _sessionTimeout;
    private readonly Clock _clock;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _closing = new();
    private readonly ManualResetEventSlim _wake = new();
    private readonly TaskCompletionSource _unfenced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _released = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource<string> _replaced = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Thread? _thread;
    private long _brokerEpoch = -1;
    private long _heardAt;
    private volatile bool _canServe;
    private volatile bool _isStopping;

    /// <param name="keptRecords">Whether the logs have every record that the broker acknowledged.</param>
    public BrokerLifecycle(
        MetadataStore metadata,
        NodeConnections connections,
        Controller controller,
        BrokerRegistration registration,
        bool keptRecords,
        BrokerConfigView settings,
        Clock clock,
        ILogger logger)
    {
        (_metadata, _connections, _controller, _registration, _keptRecords, _clock, _logger)
            = (metadata, connections, controller, registration, keptRecords, clock, logger);
        (_interval, _sessionTimeout) = (settings.Milliseconds("broker.heartbeat.interval.ms"), settings.Milliseconds("broker.session.timeout.ms"));
    }

    /// <summary>Whether a controller has answered a heartbeat within the session timeout. If not, it has fenced this broker, or there is no controller.</summary>
    public bool HasController => _clock.Monotonic - new Instant(Volatile.Read(ref _heardAt)) <= _sessionTimeout;

    /// <summary>
    /// Completes with a readable reason when the broker has learned that another process has registered with its node id. Then this process never registers again,
    /// and has to stop.
    /// </summary>
    public Task<string> Replaced => _replaced.Task;

    /// <summary>
    /// Registers this process. From then on it sends heartbeats and stays fenced. When this completes, the broker's metadata image has the registration. Throws
    /// <see cref="BrokerStartException"/> if the cluster refuses the broker, or if no controller has registered it within the time limit.
    /// </summary>
    /// <param name="waitsForController">Whether the time limit begins again while no controller answers.</param>
    public async Task RegisterAsync(TimeSpan atMost, bool waitsForController, CancellationToken cancel)
    {
        var since = _clock.Monotonic;
        string? waitsFor = null;
        while (true)
        {
            string why;
            try
            {
                var reply = await RegisterOnceAsync().WaitAsync(cancel).ConfigureAwait(false);
                if (reply.Error == ErrorCode.None)
                {
                    break;
                }

                // The session of a process that has stopped ends soon, so this broker tries again.
                why = reply.Message ?? reply.Error.ToString();
                if (reply.Error != ErrorCode.DuplicateBrokerRegistration)
                {
                    throw new BrokerStartException(why);
                }
            }
            catch (IOException e)
            {
                why = e.Message;
                since = waitsForController ? _clock.Monotonic : since;
            }

            if (why != waitsFor)
            {
                LogWaits(_logger, why);
                waitsFor = why;
            }

            if (_clock.Monotonic - since >= atMost)
            {
                throw new BrokerStartException($"The broker could not register with its cluster: {why}");
            }

            await Task.Delay(_interval, _clock.Provider, cancel).ConfigureAwait(false);
        }

        _thread = new Thread(SendHeartbeats) { IsBackground = true, Name = "heartbeats", Priority = ThreadPriority.AboveNormal };
        _thread.Start();
    }

    /// <summary>
    /// Sends the next heartbeat at once. A new controller has heard from no broker yet. It soon fences a former controller that stays silent, and it notices the end of a
    /// broker's connection only after a heartbeat.
    /// </summary>
    public void SendHeartbeatNow() => _wake.Set();

    /// <summary>Tells the controller that the broker can serve. Completes when the controller has unfenced it.</summary>
    public Task ServeAsync(CancellationToken cancel)
    {
        _canServe = true;
        _wake.Set();
        return _unfenced.Task.WaitAsync(cancel);
    }

    /// <summary>Hands all partitions over. Completes when other brokers lead them, or after the time limit.</summary>
    public async Task LeaveAsync(TimeSpan limit)
    {
        if (_thread is null)
        {
            return;
        }

        _isStopping = true;
        _wake.Set();
        try
        {
            await _released.Task.WaitAsync(limit).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            LogNotReleased(_logger);
        }
    }

    public void Dispose()
    {
        _closing.Cancel();
        _wake.Set();
        _thread?.Join();
        _wake.Dispose();
        _closing.Dispose();
    }

    private async Task<ClusterReply.Registered> RegisterOnceAsync()
    {
        // A process that starts replaces the one before it, which may have been killed just now. Later it must not replace a process that was started after it.
        var known = Volatile.Read(ref _brokerEpoch);
        if (known < 0 && _metadata.Image.Brokers.GetValueOrDefault(_registration.NodeId) is { } present)
        {
            known = present.BrokerEpoch;
        }

        var reply = (ClusterReply.Registered)await _metadata.ExecuteAsync(
            new ClusterCommand.RegisterBroker(_registration, _keptRecords, IsOtherAlive: false, known)).ConfigureAwait(false);
        if (reply.Error == ErrorCode.None)
        {
            Volatile.Write(ref _brokerEpoch, reply.BrokerEpoch);
            NoteContact(_clock.Monotonic);
        }

        return reply;
    }

    private void SendHeartbeats()
    {
        var unheard = 0;
        while (!_closing.IsCancellationRequested && !_replaced.Task.IsCompleted)
        {
            _wake.Reset();
            var isHeard = false;
            try
            {
                var sentAt = _clock.Monotonic;
                var answer = Send();
                isHeard = answer.ErrorCode != (short)ErrorCode.NotController;
                if (isHeard)
                {
                    NoteContact(sentAt);
                }

                Take(answer);
                unheard = 0;
            }
            catch (Exception e) when (e is IOException or OperationCanceledException or WireFormatException or ObjectDisposedException)
            {
                // There is no controller, or a new one, which the next heartbeat finds. When all brokers stop together, no broker is left to take over the last
                // ones' partitions.
                if (_isStopping && ++unheard > MaxUnheardWhileStopping)
                {
                    _released.TrySetResult();
                }
            }

            // A new controller must soon learn that this broker is alive. Heartbeats are also more frequent while the broker waits to be unfenced or released.
            var isWaiting = !isHeard || (_isStopping ? !_released.Task.IsCompleted : _canServe && !_unfenced.Task.IsCompleted);
            _wake.Wait(isWaiting ? TimeSpan.FromMilliseconds(50) : _interval);
        }
    }

    [SuppressMessage("Usage", "VSTHRD002", Justification = "The thread exists to wait here.")]
    private BrokerHeartbeatResponse Send()
    {
        var heartbeat = new BrokerHeartbeatRequest
        {
            BrokerId = _registration.NodeId,
            BrokerEpoch = Volatile.Read(ref _brokerEpoch),
            CurrentMetadataOffset = _metadata.Image.Version,
            WantFence = !_canServe,
            WantShutDown = _isStopping,
        };
        var controller = _metadata.ControllerId;
        if (controller == _registration.NodeId)
        {
            return _controller.Hear(heartbeat, CancellationToken.None);
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_closing.Token);
        limit.CancelAfter(_interval + _interval);
        using var reply = _connections.CallAsync<BrokerHeartbeatRequest, BrokerHeartbeatResponse>(
            controller, ConnectionUse.Heartbeats, heartbeat, BrokerHeartbeatRequest.Versions.Max, limit.Token).AsTask().GetAwaiter().GetResult();
        return reply.Message;
    }

    private void NoteContact(Instant at) => Volatile.Write(ref _heardAt, at.Ticks);

    private void Take(BrokerHeartbeatResponse answer)
    {
        switch ((ErrorCode)answer.ErrorCode)
        {
            case ErrorCode.None:
                if (!answer.IsFenced && _canServe)
                {
                    _unfenced.TrySetResult();
                }

                if (answer.ShouldShutDown)
                {
                    _released.TrySetResult();
                }

                break;
            case ErrorCode.StaleBrokerEpoch when !_isStopping:
                RegisterAgain();
                break;
        }
    }

    /// <summary>
    /// The broker was removed from the metadata while the controller could not reach it, or another process has registered with its node id. The controller decides
    /// which: this broker's own metadata may be older.
    /// </summary>
    private void RegisterAgain()
    {
        var reply = RegisterOnceAsync().GetAwaiter().GetResult();
        if (reply.Error == ErrorCode.None)
        {
            LogAgain(_logger);
        }
        else if (reply.Error == ErrorCode.DuplicateBrokerRegistration)
        {
            // There is nothing to hand over: the partitions belong to the other process.
            _released.TrySetResult();
            _replaced.TrySetResult(reply.Message ?? reply.Error.ToString());
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "The broker cannot register yet: {Reason}")]
    private static partial void LogWaits(ILogger logger, string reason);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The broker was removed from the cluster's metadata, and has registered again.")]
    private static partial void LogAgain(ILogger logger);

    [LoggerMessage(Level = LogLevel.Warning, Message = "The broker stops before all of its partitions have another leader.")]
    private static partial void LogNotReleased(ILogger logger);
}
