using System.Collections.Concurrent;
using Federation.Gateway.Connections;
using Kernel.Machines;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Upstream;

/// <summary>
/// One client connection's own connection to one broker (docs/decisions/0003-upstream-connections.md). Requests reach the broker in the
/// order of the calls, whether the connection stands already or is being made. It is made when first needed and made again when the
/// broker closed it with nothing under way. Owned by the client connection; safe for any thread.
/// </summary>
internal sealed class UpstreamLink(UpstreamBroker broker, string clientId, AnswerBudget budget, AnswerWatch watch) : IDisposable
{
    private readonly Lock _gate = new();
    private readonly Queue<Waiting> _waiting = new();
    private readonly CancellationTokenSource _closing = new();
    private readonly UnansweredRequests _unanswered = new();
    private FrameClient? _client;
    private bool _isConnecting;
    private Instant _connectingSince;
    private bool _isClosed;
    private ConcurrentDictionary<Guid, bool>? _seenTopics;

    /// <summary>The broker to which the next connection is made. Its address never changes.</summary>
    public UpstreamBroker Broker { get; set; } = broker;

    /// <summary>Whether the last connection was to a broker in this process, without a socket.</summary>
    public bool IsInMemory { get; private set; }

    /// <summary>The ids of topics that the broker has shown on the present connection. It may return with another disk.</summary>
    public ConcurrentDictionary<Guid, bool> SeenTopics
    {
        get
        {
            lock (_gate)
            {
                return _seenTopics ??= new();
            }
        }
    }

    /// <summary>The budget of the client connection.</summary>
    public AnswerBudget Budget => budget;

    /// <summary>
    /// Sends a request; the answer is the caller's to dispose. Null: the broker could not be reached and nothing was sent. Throws
    /// <see cref="IOException"/> when the connection ended first: then nobody knows whether the broker acted on the request.
    /// A one-way request is answered by an empty frame of the broker's behind it: when that came, the request was taken.
    /// After each answer, the caller calls <see cref="Answered"/>.
    /// </summary>
    public ValueTask<ReceivedFrame?> SendAsync(UpstreamRequest request)
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                throw new IOException("the client is gone");
            }

            if (_waiting.Count == 0 && _client is { IsOpen: true } client && budget.Allows(request.ReservedBytes))
            {
                return Send(client, request);
            }

            var waiting = new Waiting(request);
            _waiting.Enqueue(waiting);
            Pump();
            return new(waiting.Answer.Task);
        }
    }

    /// <summary>Notes that the broker has answered the oldest request.</summary>
    /// <param name="throttleMs">The throttle time in the answer; 0 if it has none.</param>
    public void Answered(int throttleMs)
    {
        lock (_gate)
        {
            _unanswered.Answered(throttleMs, watch.Now);
        }
    }

    /// <summary>
    /// Closes the connection if the broker should have answered a request on it long ago. The requests on it then fail, and their clients can retry. Requests that
    /// wait too long for a connection to a lost region end as if the broker could not be reached. Returns true if it closes the connection.
    /// </summary>
    /// <param name="isLost">The broker's region is probably lost.</param>
    public bool CloseIfOverdue(Instant now, bool isLost)
    {
        FrameClient? client;
        lock (_gate)
        {
            client = _client is { IsOpen: true } && _unanswered.IsOverdue(now, isLost) ? _client : null;
            if (isLost && _isConnecting && now - _connectingSince > UnansweredRequests.LostAfter)
            {
                RefuseWaiting();
            }
        }

        _ = client?.DisposeAsync().AsTask();
        return client is not null;
    }

    /// <summary>Sends what had to wait for the client to read.</summary>
    public void Resume()
    {
        lock (_gate)
        {
            Pump();
        }
    }

    public void Dispose()
    {
        FrameClient? client;
        lock (_gate)
        {
            if (_isClosed)
            {
                return;
            }

            _isClosed = true;
            client = _client;
            _client = null;
            while (_waiting.TryDequeue(out var waiting))
            {
                waiting.ReleaseFrame();
                waiting.Answer.TrySetException(new IOException("the client is gone"));
            }
        }

        watch.Remove(this);
        _closing.Cancel();
        if (client is not null)
        {
            _ = client.DisposeAsync().AsTask();
        }
    }

    // Within the gate: what is put in line here leaves in this order.
    private ValueTask<ReceivedFrame?> Send(FrameClient client, UpstreamRequest request)
    {
        var correlationId = client.NextCorrelationId();
        var frame = request.Encode(correlationId, Broker.Names);
        if (request.ReservedBytes > 0)
        {
            budget.Take(request.ReservedBytes);
            request.Reserve();
        }

        _unanswered.Sent(request, watch.Now);
        if (!request.OneWay)
        {
            return client.ForwardAsync(frame, correlationId)!;
        }

        client.SendOneWay(frame);
        var behind = client.NextCorrelationId();
        return client.SendAsync(new UpstreamRequest(ApiKey.ApiVersions, 0, request.ClientId, new ApiVersionsRequest()).Encode(behind), behind)!;
    }

    private void Pump()
    {
        while (_waiting.TryPeek(out var next))
        {
            if (_client is not { IsOpen: true } client)
            {
                Connect();
                return;
            }

            if (!budget.Allows(next.Request.ReservedBytes))
            {
                return;
            }

            _waiting.Dequeue();
            try
            {
                next.Complete(Send(client, next.Request));
            }
            catch (Exception e) when (e is IOException or WireFormatException or OverflowException or ObjectDisposedException)
            {
                next.Answer.TrySetException(e);
            }
            finally
            {
                next.ReleaseFrame();
            }
        }
    }

    private void Connect()
    {
        if (_isConnecting || _isClosed)
        {
            return;
        }

        _isConnecting = true;
        _connectingSince = watch.Now;
        (_client, _seenTopics) = (null, null);
        watch.Add(this);
        _ = ConnectAsync();
    }

    // Starts on the caller's thread, although the caller holds the lock. If that is the thread of an event loop, the connection to the broker runs on the same loop
    // as the client's connection.
    private async Task ConnectAsync()
    {
        FrameClient? client = null;
        try
        {
            client = await Broker.ConnectAsync(clientId, _closing.Token).ConfigureAwait(false);
            client?.WorkFor(tenant: clientId);
        }
        finally
        {
            Connected(client);
        }
    }

    private void Connected(FrameClient? client)
    {
        lock (_gate)
        {
            _isConnecting = false;
            if (!_isClosed)
            {
                _client = client;
                if (client is not null)
                {
                    IsInMemory = client.LocalPort == 0;
                    _unanswered.Clear();
                    Pump();
                }
                else
                {
                    RefuseWaiting();
                }

                return;
            }
        }

        if (client is not null)
        {
            _ = client.DisposeAsync().AsTask();
        }
    }

    /// <summary>Answers that the broker cannot be reached. The caller holds the lock.</summary>
    private void RefuseWaiting()
    {
        while (_waiting.TryDequeue(out var waiting))
        {
            waiting.ReleaseFrame();
            waiting.Answer.TrySetResult(null);
        }
    }

    private sealed class Waiting(UpstreamRequest request)
    {
        // The client's frame is needed until the request is encoded. The request's handler may release it before.
        private readonly IDisposable? _frame = request.Frame?.Retain();

        public UpstreamRequest Request => request;

        public TaskCompletionSource<ReceivedFrame?> Answer { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Called once, when the request has been encoded or will never be.</summary>
        public void ReleaseFrame() => _frame?.Dispose();

        public void Complete(ValueTask<ReceivedFrame?> sent) => _ = CompleteAsync(sent);

        private async Task CompleteAsync(ValueTask<ReceivedFrame?> sent)
        {
            try
            {
                var frame = await sent.ConfigureAwait(false);
                if (!Answer.TrySetResult(frame))
                {
                    frame?.Dispose();
                }
            }
            catch (Exception e)
            {
                Answer.TrySetException(e);
            }
        }
    }
}
