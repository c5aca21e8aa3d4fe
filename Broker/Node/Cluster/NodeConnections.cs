using System.Net.Sockets;
using Protocol.Transport;
using Protocol.Wire.Codec;

namespace Broker.Node.Cluster;

/// <summary>
/// The purpose of a connection between two brokers. Responses come in the order of the requests, so requests that may wait use a separate connection.
/// </summary>
internal enum ConnectionUse
{
    /// <summary>Fetches of the metadata log. The leader holds them until there are new records.</summary>
    Following,

    /// <summary>Votes and other short messages of the quorum.</summary>
    Voting,

    /// <summary>Forwarded commands.</summary>
    Commands,

    /// <summary>Heartbeats, which no other request may delay.</summary>
    Heartbeats,
}

/// <summary>
/// Connections to the other brokers of the cluster. A connection is opened when it is first needed, and again after it broke or after a request got no response
/// in time. Thread-safe. A broker that does not accept a connection within a second counts as unreachable.
/// </summary>
/// <param name="find">Finds a broker's current address; null if it is unknown.</param>
/// <param name="access">The TLS settings that the brokers need; null: those of the process.</param>
internal sealed class NodeConnections(string clientId, Func<int, NodeAddress?> find, BrokerAccess? access = null) : IAsyncDisposable
{
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<(int NodeId, ConnectionUse Use), Connection> _connections = [];
    private bool _isClosed;

    /// <summary>
    /// Sends a request and returns the response. Throws <see cref="BrokerUnreachableException"/> if the request was not sent, and <see cref="IOException"/> if the
    /// connection failed later.
    /// </summary>
    /// <param name="cancel">
    /// If it is cancelled before the response comes, later requests use a new connection. After a network fault, TCP can wait for minutes before it sends again.
    /// </param>
    public async ValueTask<FrameReply<TResponse>> CallAsync<TRequest, TResponse>(
        int nodeId, ConnectionUse use, TRequest request, short version, CancellationToken cancel)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        var connection = Take(nodeId, use);
        var isSilent = false;
        try
        {
            var client = await connection.Opening.WaitAsync(cancel).ConfigureAwait(false);
            return await client.CallAsync<TRequest, TResponse>(request, version, cancel).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (connection.Opening.IsCompletedSuccessfully)
        {
            isSilent = true;
            throw;
        }
        finally
        {
            await ReturnAsync(connection, isSilent).ConfigureAwait(false);
        }
    }

    public async ValueTask DisposeAsync()
    {
        Connection[] connections;
        lock (_gate)
        {
            _isClosed = true;
            connections = [.. _connections.Values];
            _connections.Clear();
        }

        foreach (var connection in connections)
        {
            try
            {
                await (await connection.Opening.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
            }
            catch (IOException)
            {
                // The connection was never open.
            }
        }
    }

    private Connection Take(int nodeId, ConnectionUse use)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            if (!_connections.TryGetValue((nodeId, use), out var connection) || !connection.IsUsable)
            {
                _connections[(nodeId, use)] = connection = new Connection(ConnectAsync(nodeId, use));
            }

            connection.Calls++;
            return connection;
        }
    }

    /// <summary>Closes a silent connection after its last call, because other requests on it may still get a response.</summary>
    private async ValueTask ReturnAsync(Connection connection, bool isSilent)
    {
        lock (_gate)
        {
            connection.Calls--;
            connection.IsSilent |= isSilent;
            if (!connection.IsSilent || connection.Calls > 0)
            {
                return;
            }
        }

        await (await connection.Opening.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
    }

    private async Task<FrameClient> ConnectAsync(int nodeId, ConnectionUse use)
    {
        // The caller holds the lock, so continue on another thread.
        await Task.Yield();
        if (find(nodeId) is not { } address)
        {
            throw new BrokerUnreachableException($"it is not known where broker {nodeId} is");
        }

        using var limit = new CancellationTokenSource(ConnectTimeout);
        try
        {
            // A thread of its own waits for the answer to a heartbeat, which then need not wait behind the work of the thread pool.
            var options = new FrameClientOptions
            {
                ClientId = clientId,
                Access = access ?? BrokerAccess.OfProcess,
                InlineContinuations = use == ConnectionUse.Heartbeats,
            };
            return await FrameClient.ConnectAsync(address.Host, address.Port, options, limit.Token).ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or IOException)
        {
            throw new BrokerUnreachableException($"broker {address} cannot be reached: {(e is OperationCanceledException ? "no answer within a second" : e.Message)}", e);
        }
    }

    /// <summary>A connection and its calls. Guarded by the lock.</summary>
    private sealed class Connection(Task<FrameClient> opening)
    {
        public Task<FrameClient> Opening => opening;

        /// <summary>The number of calls that use the connection now.</summary>
        public int Calls { get; set; }

        /// <summary>A request got no response in time.</summary>
        public bool IsSilent { get; set; }

        public bool IsUsable => !IsSilent && opening is { IsCompleted: false } or { IsCompletedSuccessfully: true, Result.IsOpen: true };
    }
}

/// <summary>A request was not sent, because there is no connection to the broker.</summary>
internal sealed class BrokerUnreachableException(string message, Exception? cause = null) : IOException(message, cause);
