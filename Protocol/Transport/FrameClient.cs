using System.Net;
using System.Runtime.CompilerServices;
using Protocol.Transport.Clusters;
using Protocol.Transport.Connections;
using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;
using Protocol.Transport.Sockets.Tls;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Framing;
using Protocol.Wire.Messages;

namespace Protocol.Transport;

/// <summary>
/// A connection to a server of the Kafka protocol. Requests are sent in the order of the calls, without waiting for earlier answers. Answers are matched by
/// their order and checked by correlation id. Any thread may send. The number of waiting requests is not limited here: callers have to limit it. A broken
/// connection is not opened again: its owner has to create another client.
/// </summary>
public sealed class FrameClient : IAsyncDisposable
{
    private readonly ClientConnection _connection;
    // The longest throttle time that the client respects.
    private const int MaxThrottleMs = 60_000;

    /// <summary>Clients sign in again after this part of a session.</summary>
    internal const double SessionPart = 0.75;

    /// <summary>How long a new sign-in on an open connection may take.</summary>
    internal static readonly TimeSpan SignInLimit = TimeSpan.FromSeconds(30);

    private int _lastCorrelationId;
    private long _throttledUntilMs;
    private readonly Lazy<Task<List<ApiVersionsResponse.ApiVersion>>> _versions;

    internal FrameClient(ClientConnection connection, string clientId)
    {
        _connection = connection;
        _versions = new(() => BrokerVersions.AskAsync(this, CancellationToken.None));
        ClientId = clientId;
    }

    /// <summary>Completed when the connection has ended, for whatever reason.</summary>
    public Task Ended => _connection.Ended;

    /// <summary>Whether a request could still be sent.</summary>
    public bool IsOpen => _connection.IsOpen;

    /// <summary>
    /// How long the server will read nothing more from this connection, by the last answer to <see cref="CallAsync"/> (KIP-219); at most a minute. Answers to
    /// requests in this time are late by as much, so time limits must be longer.
    /// </summary>
    public TimeSpan ThrottledFor => TimeSpan.FromMilliseconds(Math.Max(0, Volatile.Read(ref _throttledUntilMs) - Environment.TickCount64));

    /// <summary>The name under which the client presents itself (client id of every request it makes itself).</summary>
    public string ClientId { get; }

    /// <summary>The local port of the connection; 0 if it is in memory.</summary>
    public int LocalPort { get; private init; }

    private ImportedNames? Names { get; init; }

    /// <summary>
    /// Connects, and signs in if <see cref="BrokerAccess.OfProcess"/> says so. Throws <see cref="System.Net.Sockets.SocketException"/>,
    /// <see cref="OperationCanceledException"/>, or <see cref="IOException"/> when the server is not trusted or refuses the credential.
    /// </summary>
    public static Task<FrameClient> ConnectAsync(string host, int port, string clientId, CancellationToken cancel = default) =>
        ConnectAsync(host, port, new FrameClientOptions { ClientId = clientId }, cancel);

    /// <summary>
    /// Connects to the first address of the host that answers. If this is called on the thread of an event loop, the connection runs on that loop. The code after the
    /// await then runs there too, unless the host's name has to be looked up. Throws the same exceptions as the other overload.
    /// </summary>
    public static async Task<FrameClient> ConnectAsync(string host, int port, FrameClientOptions options, CancellationToken cancel = default)
    {
        var loop = EventLoop.Current is { } current && options.Loops?.Has(current) != false
            ? current
            : (options.Loops ?? EventLoops.Shared).Next();
        var addresses = await HostNames.FindAsync(host, cancel).ConfigureAwait(false);
        var (connection, localPort) = await HostNames.TryEachAsync(addresses, OpenAsync, cancel).ConfigureAwait(false);
        var client = new FrameClient(connection, options.ClientId) { LocalPort = localPort, Names = options.Names };
        if (options.Access is { User: not null } access)
        {
            await client.BeginSessionAsync(access, cancel).ConfigureAwait(false);
        }

        return client;

        async Task<(ClientConnection Connection, int LocalPort)> OpenAsync(IPAddress address, CancellationToken end)
        {
            var opened = new ClientConnection(loop, options.MaxResponseFrameBytes, options.InlineContinuations) { MaxFileHold = options.MaxFileHold };
            Func<StreamSocket, TlsSocket>? secure = options.Access?.Tls is { } tls ? socket => TlsSocket.OfClient(socket, tls, host) : null;
            var remote = new IPEndPoint(address, port);
            var identity = await InnerClients.CheckAsync(options.Access?.Tls, host, remote).WaitAsync(end).ConfigureAwait(false);
            var connecting = new Connecting(loop, remote, opened.Open, secure) { Host = host, Identity = identity };
            await connecting.RunAsync(end).ConfigureAwait(false);
            return (opened, connecting.LocalPort);
        }
    }

    /// <summary>The API versions that the server serves. It is asked once for each connection. Throws like <see cref="CallAsync"/>.</summary>
    public Task<List<ApiVersionsResponse.ApiVersion>> VersionsAsync(CancellationToken cancel) => _versions.Value.WaitAsync(cancel);

    /// <summary>The version for a request on this connection, see <see cref="BrokerVersions.Choose"/>. Throws like <see cref="CallAsync"/>.</summary>
    public async ValueTask<short> NegotiateAsync<TRequest>(short minVersion = 0, short maxVersion = short.MaxValue, CancellationToken cancel = default)
        where TRequest : IWireMessage<TRequest>, new() => BrokerVersions.AreListed(TRequest.Key!.Value)
        ? BrokerVersions.Choose<TRequest>(await VersionsAsync(cancel).ConfigureAwait(false), minVersion, maxVersion)
        : Math.Min(TRequest.Versions.Max, maxVersion);

    /// <summary>
    /// From now on, the connection uses a tenant's share of the event loops' time, here and in the broker. An ApiVersions request tells the broker, and later requests
    /// do not wait for its answer. Apache Kafka ignores what it says.
    /// </summary>
    public void WorkFor(string tenant)
    {
        _connection.WorksFor = () => tenant;
        _ = TellAsync();

        async Task TellAsync()
        {
            // This is the first version with the name of the client's software.
            const short version = 3;
            var request = new ApiVersionsRequest { ClientSoftwareName = LoopTenants.GatewaySoftware, ClientSoftwareVersion = "unknown" };
            var correlationId = NextCorrelationId();
            try
            {
                using var answer = await SendAsync(WriteRequest(request, ApiKey.ApiVersions, version, correlationId, tenant), correlationId).ConfigureAwait(false);
            }
            catch (IOException)
            {
                // The connection has ended, so its owner's requests fail too.
            }
        }
    }

    /// <summary>A correlation id that no request under way has.</summary>
    public int NextCorrelationId() => Interlocked.Increment(ref _lastCorrelationId) & int.MaxValue;

    /// <summary>A complete frame with a request. <see cref="SendAsync"/> disposes it; otherwise the caller does.</summary>
    public static FrameWriter WriteRequest<TRequest>(TRequest request, ApiKey key, short version, int correlationId, string clientId)
        where TRequest : IWireMessage<TRequest>, new()
    {
        var frame = new FrameWriter();
        try
        {
            frame.BeginFrame();
            new RequestHeader((short)key, version, correlationId, clientId).Write(frame);
            request.Write(frame, version);
            frame.EndFrame();
            return frame;
        }
        catch
        {
            frame.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Sends a complete frame, and disposes it afterwards. The caller has written its header and body, with a correlation id of
    /// <see cref="NextCorrelationId"/>. The frame is in the queue when this returns, so frames are sent in the order of the calls. The answer begins with the
    /// correlation id; the caller disposes it. Throws <see cref="IOException"/> if the connection ends before the answer arrives. The returned task is reused,
    /// so await it exactly once. The code after the await runs on the loop's thread if the call was made there or if
    /// <see cref="FrameClientOptions.InlineContinuations"/> is set, else on the thread pool.
    /// </summary>
    public ValueTask<ReceivedFrame> SendAsync(FrameWriter frame, int correlationId) =>
        _connection.Send(frame, correlationId, isOneWay: false)?.Task ?? ValueTask.FromException<ReceivedFrame>(_connection.Failure());

    /// <summary>
    /// Like <see cref="SendAsync"/>, for a caller that only writes the answer's records into another frame. If the server is in this process, they may still be ranges of
    /// its files (<see cref="WireRecords.External"/>). So read the answer with <see cref="ReceivedFrame.CreateReader"/>. Count its whole <see cref="ReceivedFrame.Length"/>
    /// as memory: ranges that are not disposed soon are copied.
    /// </summary>
    public ValueTask<ReceivedFrame> ForwardAsync(FrameWriter frame, int correlationId) =>
        _connection.Send(frame, correlationId, isOneWay: false, acceptsFiles: true)?.Task ?? ValueTask.FromException<ReceivedFrame>(_connection.Failure());

    /// <summary>Sends a frame to which no answer comes (Produce with acks=0). When the connection has ended the frame is dropped, as it could be on the way.</summary>
    public void SendOneWay(FrameWriter frame) => _connection.Send(frame, correlationId: 0, isOneWay: true);

    /// <summary>
    /// Sends a request and reads its answer. Records and bytes in the answer are valid until the <see cref="FrameReply{T}"/> is disposed. Throws
    /// <see cref="IOException"/> if the connection ends first, and <see cref="WireFormatException"/> if the answer cannot be read. A cancellation only ends the
    /// wait: the server still handles the request, and its answer is dropped.
    /// </summary>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public async ValueTask<FrameReply<TResponse>> CallAsync<TRequest, TResponse>(TRequest request, short version, CancellationToken cancel = default)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        cancel.ThrowIfCancellationRequested();
        var key = TRequest.Key ?? throw new ArgumentException($"{typeof(TRequest).Name} is no request");
        var correlationId = NextCorrelationId();
        var sent = Names is null ? request : (TRequest)Names.ToCluster(request, version);
        var call = _connection.Send(
            WriteRequest(sent, key, version, correlationId, ClientId), correlationId, isOneWay: false, signsIn: key is ApiKey.SaslHandshake or ApiKey.SaslAuthenticate)
            ?? throw _connection.Failure();
        var use = call.Use;
        ReceivedFrame frame;
        using (cancel.UnsafeRegister(_ => call.Fail(use, new OperationCanceledException(cancel)), null))
        {
            frame = await call.Task.ConfigureAwait(false);
        }

        try
        {
            var reader = new WireReader(frame.Bytes);
            ResponseHeader.ReadCorrelationId(ref reader, key, version);
            var response = new TResponse();
            response.Read(ref reader, version);
            Names?.ToFederation(response, request, version);
            if (response is IThrottledResponse { ThrottleTimeMs: > 0 and var throttleMs })
            {
                Volatile.Write(ref _throttledUntilMs, Environment.TickCount64 + Math.Min(throttleMs, MaxThrottleMs));
            }

            return new FrameReply<TResponse>(response, frame);
        }
        catch
        {
            frame.Dispose();
            throw;
        }
    }

    /// <summary>Closes the connection; requests under way fail with <see cref="IOException"/>. Completed when it is closed.</summary>
    public ValueTask DisposeAsync()
    {
        var isClosing = Ended.IsCompleted || _connection.Loop.Post(() => _connection.Close(null), _connection.Tenant);
        return isClosing ? new(Ended) : default;
    }

    private async Task BeginSessionAsync(BrokerAccess access, CancellationToken cancel)
    {
        try
        {
            if (await SignInAsync(access, cancel).ConfigureAwait(false) is { } lifetime)
            {
                _ = StaySignedInAsync(access, lifetime);
            }
        }
        catch
        {
            await DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Signs in again before each session ends (KIP-368). If that fails, closes the connection, and its owner makes another.</summary>
    private async Task StaySignedInAsync(BrokerAccess access, TimeSpan lifetime)
    {
        for (TimeSpan? next = lifetime; next is { } session;)
        {
            using (var ended = new CancellationTokenSource())
            {
                await Task.WhenAny(Ended, Task.Delay(session * SessionPart, ended.Token)).ConfigureAwait(false);
                await ended.CancelAsync().ConfigureAwait(false);
            }

            if (!IsOpen)
            {
                return;
            }

            try
            {
                using var limit = new CancellationTokenSource(SignInLimit);

                // Requests continue while the next token is issued.
                await (access.Tokens?.FirstMessageAsync(limit.Token) ?? Task.CompletedTask).ConfigureAwait(false);
                _connection.Hold();
                next = await SignInAsync(access, limit.Token).ConfigureAwait(false);
            }
            catch (Exception e) when (e is IOException or WireFormatException or OperationCanceledException)
            {
                await DisposeAsync().ConfigureAwait(false);
                return;
            }
            finally
            {
                _connection.Release();
            }
        }
    }

    private Task<TimeSpan?> SignInAsync(BrokerAccess access, CancellationToken cancel) => access.SignInAsync(
        async request =>
        {
            using var reply = await CallAsync<SaslHandshakeRequest, SaslHandshakeResponse>(request, FrameStream.SaslVersion, cancel).ConfigureAwait(false);
            return reply.Message;
        },
        async request =>
        {
            using var reply = await CallAsync<SaslAuthenticateRequest, SaslAuthenticateResponse>(request, FrameStream.SaslVersion, cancel).ConfigureAwait(false);
            reply.Message.AuthBytes = reply.Message.AuthBytes.ToArray();
            return reply.Message;
        },
        cancel);
}

/// <summary>An answer that has been read, and the frame that its slices lie in.</summary>
public readonly struct FrameReply<T>(T message, ReceivedFrame frame) : IDisposable
{
    /// <summary>The answer. Records and bytes in it are valid until <see cref="Dispose"/>.</summary>
    public T Message { get; } = message;

    /// <summary>Gives the frame's memory back.</summary>
    public void Dispose() => frame.Dispose();
}
