using System.Net;
using System.Net.Sockets;
using Protocol.Wire.Codec;

namespace Protocol.Transport.Clusters;

/// <summary>
/// A connection to one broker. The first call opens it, and so does the first call after it has ended. Thread-safe. A call that ends without an answer closes the
/// connection: a broker answers in order, so later requests would wait for the same answer. Create it with <see cref="ClusterAddress.Connect"/>.
/// </summary>
/// <param name="hasFixedVersions">
/// The connection is meant for Federation's private requests, whose versions brokers do not list. It asks the broker for its versions only when another request needs
/// them. Otherwise, that is part of connecting.
/// </param>
/// <param name="answerLimit">Time limit of a request; null: <see cref="AppendLimit"/>. If it is shorter than <see cref="QueryLimit"/>, it also limits connecting.</param>
/// <param name="time">The clock for time limits; null: the system's. See also <see cref="LeasedTime"/>.</param>
public sealed class ClusterConnection(
    string host, int port, string clientId, bool hasFixedVersions = false, TimeSpan? answerLimit = null, TimeProvider? time = null) : IAsyncDisposable
{
    /// <summary>Time limit of a request by default. Long polls and appends take less.</summary>
    public static readonly TimeSpan AppendLimit = TimeSpan.FromSeconds(30);

    /// <summary>Time limit for connecting, and for requests that a broker answers from memory. After it, the caller tries another broker.</summary>
    public static readonly TimeSpan QueryLimit = TimeSpan.FromSeconds(5);

    private readonly TimeSpan _answerLimit = answerLimit ?? AppendLimit;
    private readonly TimeSpan _connectLimit = answerLimit is { } limit && limit < QueryLimit ? limit : QueryLimit;
    private readonly TimeProvider _time = time ?? TimeProvider.System;
    private readonly CancellationTokenSource _closing = new();
    private readonly Lock _gate = new();
    private Task<FrameClient>? _open;
    private bool _isClosed;
    private int _calls;

    /// <summary>The broker's address.</summary>
    public (string Host, int Port) Address => (host, port);

    /// <summary>The same as an endpoint.</summary>
    public DnsEndPoint Broker => field ??= new(host, port);

    /// <summary>The broker's cluster; null: one with qualified names that needs <see cref="BrokerAccess.OfProcess"/>.</summary>
    internal ClusterAddress? Cluster { get; init; }

    /// <summary>Where it looks for an open connection first, and leaves its own when it is disposed; null: it shares none.</summary>
    internal IdleConnections? Idle { get; init; }

    private IdleConnections.Use Use => new(Broker, clientId, Cluster?.Access, Cluster?.Names?.Prefix);

    /// <summary>Whether the connection was open and has ended. The next call opens it again, and may reach another broker at the same address.</summary>
    public bool HasEnded
    {
        get
        {
            lock (_gate)
            {
                return _open is { IsCompletedSuccessfully: true } open && !open.Result.IsOpen;
            }
        }
    }

    /// <summary>Whether a call failed because the broker closed the connection instead of answering. Apache Kafka does that when it does not know the request.</summary>
    public bool IsClosedByBroker(IOException failure) =>
        HasEnded && failure.InnerException is not (SocketException or OperationCanceledException or WireFormatException);

    /// <summary>
    /// Sends a request in the highest version that both sides know, and waits for the answer. Requests are sent in the order of the calls. Throws
    /// <see cref="IOException"/> when the broker cannot be reached, does not answer in time, sends an answer that cannot be read, or serves no version that fits.
    /// </summary>
    /// <param name="minVersion">See <see cref="BrokerVersions.Choose"/>.</param>
    /// <param name="maxVersion">The highest version that has the fields of this request.</param>
    /// <param name="within">Time limit of this request; null: that of the connection.</param>
    public async ValueTask<FrameReply<TResponse>> CallAsync<TRequest, TResponse>(
        TRequest request, short minVersion = 0, short maxVersion = short.MaxValue, TimeSpan? within = null, CancellationToken cancel = default)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        Interlocked.Increment(ref _calls);
        try
        {
            return await SendAsync<TRequest, TResponse>(request, minVersion, maxVersion, within, cancel).ConfigureAwait(false);
        }
        catch when (Idle is not null && HasEnded)
        {
            Idle.CloseAll(Use);
            throw;
        }
        finally
        {
            Interlocked.Decrement(ref _calls);
        }
    }

    /// <summary>Closes the connection for good. Requests that wait for an answer fail.</summary>
    public async ValueTask DisposeAsync()
    {
        Task<FrameClient>? open;
        lock (_gate)
        {
            _isClosed = true;
            open = _open;
            if (Idle is not null && Volatile.Read(ref _calls) == 0 && open is { IsCompletedSuccessfully: true } && open.Result.IsOpen)
            {
                _open = null;
                Idle.Return(Use, open.Result, _time);
                return;
            }
        }

        await _closing.CancelAsync().ConfigureAwait(false);
        if (open is not null)
        {
            await ((Task)open).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (open.IsCompletedSuccessfully)
            {
                await open.Result.DisposeAsync().ConfigureAwait(false);
            }
        }
    }

    private async ValueTask<FrameReply<TResponse>> SendAsync<TRequest, TResponse>(
        TRequest request, short minVersion, short maxVersion, TimeSpan? within, CancellationToken cancel)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        var client = await ConnectAsync().WaitAsync(cancel).ConfigureAwait(false);
        var limit = within ?? _answerLimit;
        using var end = new CancellationTokenSource(limit + client.ThrottledFor, _time);
        using var cancelled = cancel.UnsafeRegister(static source => ((CancellationTokenSource)source!).Cancel(), end);
        try
        {
            var version = await client.NegotiateAsync<TRequest>(minVersion, maxVersion, end.Token).ConfigureAwait(false);
            (_time as LeasedTime)?.CheckLease();
            return await client.CallAsync<TRequest, TResponse>(request, version, end.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e)
        {
            await client.DisposeAsync().ConfigureAwait(false);
            cancel.ThrowIfCancellationRequested();
            throw new IOException($"{host}:{port} did not answer within {limit.TotalSeconds:0.#} s ({TRequest.Key})", e);
        }
        catch (WireFormatException e)
        {
            await client.DisposeAsync().ConfigureAwait(false);
            throw new IOException($"{host}:{port} answered {TRequest.Key} with something that cannot be read: {e.Message}", e);
        }
    }

    private Task<FrameClient> ConnectAsync()
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return Task.FromException<FrameClient>(new IOException($"the connection to {host}:{port} is closed"));
            }

            var isUsable = _open is { } open && (!open.IsCompleted || (open.IsCompletedSuccessfully && open.Result.IsOpen));
            return isUsable ? _open! : _open = MakeAsync();
        }
    }

    private async Task<FrameClient> MakeAsync()
    {
        if (Idle?.Take(Use) is { } idle)
        {
            return idle;
        }

        Cluster?.Idle.CountOpened();
        using var late = new CancellationTokenSource(_connectLimit, _time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(late.Token, _closing.Token);
        FrameClient? client = null;
        try
        {
            client = await FrameClient.ConnectAsync(host, port, Cluster?.OptionsFor(clientId) ?? new() { ClientId = clientId }, end.Token).ConfigureAwait(false);
            if (!hasFixedVersions)
            {
                await client.VersionsAsync(end.Token).ConfigureAwait(false);
            }

            return client;
        }
        catch (Exception e)
        {
            if (client is not null)
            {
                await client.DisposeAsync().ConfigureAwait(false);
            }

            throw new IOException(late.IsCancellationRequested ? $"no connection to {host}:{port} within {_connectLimit.TotalSeconds:0.#} s" : $"{host}:{port}: {e.Message}", e);
        }
    }
}
