using System.Collections.Concurrent;
using Federation.Clusters;
using Federation.Core.Regions;
using Federation.Core.Routing;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Upstream;

/// <summary>
/// A broker of the cluster, and whether it is reachable. While it is down, only one caller per back-off period tries to connect, and the others fail at once: a
/// thousand clients of a dead broker must not make a thousand connection attempts. A broker that accepts connections but does not answer is down, too: the
/// gateway checks it regularly, and closes all connections to it when it does not answer. Thread-safe.
/// </summary>
internal sealed class UpstreamBroker(BrokerAddress address, GatewayOptions options, GatewayMetrics metrics, StampGate? stamps = null)
    : IDisposable
{
    private static readonly TimeSpan FirstBackoff = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LastBackoff = TimeSpan.FromSeconds(1);

    /// <summary>How long a broker that has left its cluster may take to answer. The cluster has waited for it already.</summary>
    private static readonly TimeSpan LeftTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<FrameClient, bool> _clients = new();
    private FrameClient? _own;
    private int _isChecking;
    private volatile bool _isForgotten;
    private bool _hasAnswered;
    private Instant _answeredAt;
    private bool _isDown;
    private int _failedConnects;
    private Instant _retryAt;

    public BrokerAddress Address => address;

    public int NodeId => address.NodeId;

    /// <summary>The region of the broker's cluster. Node ids are unique only within a cluster.</summary>
    public RegionId Region => options.Region;

    /// <summary>Translates requests and answers if the broker belongs to an imported cluster; else null.</summary>
    public ImportedNames? Names => options.Cluster.Names;

    /// <summary>Whether the last connection attempt failed, or the broker did not answer the last check.</summary>
    public bool IsDown => Volatile.Read(ref _isDown);

    /// <summary>Whether the broker has answered and is not down. Such a broker is preferred for requests that any broker can answer.</summary>
    public bool IsAnswering => Volatile.Read(ref _hasAnswered) && !IsDown;

    /// <summary>Whether a client's connection to the broker is open.</summary>
    public bool HasClients => !_clients.IsEmpty;

    /// <summary>Whether the broker has answered the gateway's own question after a time.</summary>
    public bool HasAnsweredSince(Instant time)
    {
        lock (_gate)
        {
            return _answeredAt > time;
        }
    }

    /// <summary>The API versions and features in its last answer; null before the first one. They stay known while the broker is down.</summary>
    public ApiVersionsResponse? Versions { get; private set; }

    /// <summary>
    /// Whether the broker forwards changes of topics to the controller. Brokers that serve DescribeQuorum do. Other brokers refuse changes unless they are the
    /// controller.
    /// </summary>
    public bool TakesChanges => Versions?.ApiKeys.Exists(static version => version.ApiKey == (short)ApiKey.DescribeQuorum) == true;

    /// <summary>
    /// Opens a connection for a client, in its tenant's name. Null: the broker cannot be reached now, and nothing was sent.
    /// </summary>
    public async Task<FrameClient?> ConnectAsync(string clientId, CancellationToken cancel)
    {
        bool wasDown;
        lock (_gate)
        {
            wasDown = _isDown;
            if (wasDown)
            {
                var now = options.Clock.Monotonic;
                if (now < _retryAt)
                {
                    return null;
                }

                // While this attempt runs, other callers fail at once.
                _retryAt = now + options.UpstreamTimeout;
            }
        }

        using var timeout = new CancellationTokenSource(options.UpstreamTimeout, options.Clock.Provider);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancel);
        FrameClient? client = null;
        try
        {
            client = await options.ConnectAsync(address.NodeId, address.Host, address.Port, clientId, either.Token, isOfTenant: true)
                .ConfigureAwait(false);
            metrics.UpstreamConnected();
            if (wasDown)
            {
                // The kernel accepts connections even if the broker's process hangs, so wait for an answer.
                Up(await AskVersionsAsync(client, either.Token).ConfigureAwait(false));
            }

            if (stamps is not null
                && await stamps.WhyClosedAsync(new(address.Host, address.Port), cancel).ConfigureAwait(false) is not null)
            {
                Drop(client);
                return null;
            }

            _clients[client] = true;
            _ = client.Ended.ContinueWith((_, ended) => _clients.TryRemove((FrameClient)ended!, out var _), client, TaskScheduler.Default);
            return client;
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            Drop(client);
            if (cancel.IsCancellationRequested)
            {
                GiveBackAttempt();
            }
            else
            {
                metrics.UpstreamConnectFailed();
                Down(e is OperationCanceledException ? $"no connection within {options.UpstreamTimeout.TotalSeconds:0.#} s" : e.Message);
            }

            return null;
        }
    }

    /// <summary>
    /// Checks whether the broker answers. If it does not answer in time, closes all connections to it, so that requests in progress fail and clients use
    /// another broker. Returns at once while another check runs. Throws only when <paramref name="stopping"/> is cancelled.
    /// </summary>
    public async Task CheckAsync(string clientId, CancellationToken stopping)
    {
        if (Interlocked.Exchange(ref _isChecking, 1) != 0)
        {
            return;
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        limit.CancelAfter(options.UpstreamTimeout);
        try
        {
            Up(await AskOwnAsync(clientId, limit.Token).ConfigureAwait(false));
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            stopping.ThrowIfCancellationRequested();
            Drop(_own);
            _own = null;
            if (e is OperationCanceledException)
            {
                Silent(options.UpstreamTimeout);
            }
            else
            {
                Down(e.Message);
            }
        }
        finally
        {
            Volatile.Write(ref _isChecking, 0);
        }
    }

    /// <summary>
    /// Checks a broker that has just left its cluster, also while another check runs. If it hangs, closes all connections to it: its partitions have new leaders. A
    /// broker that only shuts down may still answer the requests in progress.
    /// </summary>
    public async Task CheckLeftAsync(string clientId)
    {
        // Through a link, the connection and the question take a round trip each.
        var timeout = options.Link is null ? LeftTimeout : new RoundTrip(options.MaxRoundTrip).Scale(LeftTimeout);
        using var limit = new CancellationTokenSource(timeout);
        FrameClient? client = null;
        try
        {
            client = await options.ConnectAsync(address.NodeId, address.Host, address.Port, clientId, limit.Token).ConfigureAwait(false);
            await AskVersionsAsync(client, limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            if (e is OperationCanceledException)
            {
                Silent(timeout);
            }
        }
        finally
        {
            Drop(client);
        }
    }

    /// <summary>Closes the gateway's own connection. Clients' connections belong to their UpstreamLinks.</summary>
    public void Dispose()
    {
        _isForgotten = true;
        Drop(_own);
    }

    private static void Drop(FrameClient? client) => _ = client?.DisposeAsync().AsTask();

    /// <summary>Asks a broker for its API versions and features. Every broker answers that from memory.</summary>
    private static async Task<ApiVersionsResponse> AskVersionsAsync(FrameClient client, CancellationToken cancel)
    {
        // This is the first version with features. Every cluster that a region may use serves it.
        const short version = 3;
        var request = new ApiVersionsRequest { ClientSoftwareName = "federation-gateway", ClientSoftwareVersion = "unknown" };
        using var reply = await client.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(request, version, cancel).ConfigureAwait(false);
        return reply.Message.ErrorCode == 0 ? reply.Message : throw new IOException($"the broker answered ApiVersions with error {reply.Message.ErrorCode}");
    }

    private async Task<ApiVersionsResponse> AskOwnAsync(string clientId, CancellationToken cancel)
    {
        if (_own is { IsOpen: true } own)
        {
            try
            {
                return await AskVersionsAsync(own, cancel).ConfigureAwait(false);
            }
            catch (IOException)
            {
                // The broker has closed the idle connection, perhaps just now.
            }
        }

        _own = await options.ConnectAsync(address.NodeId, address.Host, address.Port, clientId, cancel).ConfigureAwait(false);
        if (_isForgotten)
        {
            Drop(_own);
        }

        return await AskVersionsAsync(_own, cancel).ConfigureAwait(false);
    }

    private void Up(ApiVersionsResponse versions)
    {
        Versions = versions;
        lock (_gate)
        {
            _hasAnswered = true;
            _answeredAt = options.Clock.Monotonic;
            if (!_isDown)
            {
                return;
            }

            _isDown = false;
            _failedConnects = 0;
        }

        options.Logger.LogInformation("broker {Node} at {Host}:{Port} can be reached again", address.NodeId, address.Host, address.Port);
    }

    private void Silent(TimeSpan time)
    {
        Down($"no answer within {time.TotalSeconds:0.#} s");
        foreach (var client in _clients.Keys)
        {
            Drop(client);
        }
    }

    private void Down(string reason)
    {
        bool isNews;
        lock (_gate)
        {
            isNews = !_isDown;
            _isDown = true;
            _retryAt = options.Clock.Monotonic + Backoff.After(++_failedConnects, FirstBackoff, LastBackoff);
        }

        if (isNews)
        {
            options.Logger.LogWarning("broker {Node} at {Host}:{Port} cannot be reached: {Reason}", address.NodeId, address.Host, address.Port, reason);
        }
    }

    private void GiveBackAttempt()
    {
        lock (_gate)
        {
            _retryAt = options.Clock.Monotonic;
        }
    }
}
