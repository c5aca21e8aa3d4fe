using System.Net;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Protocol.Transport.Clusters;

/// <summary>
/// Calls the brokers of one cluster, and finds its topics, leaders and coordinators. Keeps one connection to each broker until it is disposed. A broker answers in
/// order, so work with long polls needs a client of its own. Each call has a time limit, and throws <see cref="IOException"/> if it fails; the next call to this
/// broker makes a new connection. No call is repeated unless the caller asks for that. Thread-safe.
/// </summary>
public sealed class ClusterClient : IAsyncDisposable
{
    private const short MetadataVersion = 12;
    private const short FindCoordinatorVersion = 4;
    private const sbyte GroupKey = 0;
    private const sbyte TransactionKey = 1;

    private readonly ClusterConnector _connector;
    private readonly Lock _gate = new();
    private readonly Dictionary<DnsEndPoint, ClusterConnection> _connections = [];
    private readonly Dictionary<string, ClusterLayout> _leaders = new(StringComparer.Ordinal);
    private readonly Dictionary<string, DnsEndPoint> _coordinators = new(StringComparer.Ordinal);
    private bool _isDisposed;

    /// <summary>A client that shares nothing with others. <see cref="ClusterConnector"/> has more options.</summary>
    /// <param name="time">The clock for time limits; null: the system's.</param>
    /// <param name="limit">The time limit of calls without one of their own; null: <see cref="ClusterConnector.DefaultLimit"/>.</param>
    public ClusterClient(ClusterAddress cluster, string clientId, TimeProvider? time = null, TimeSpan? limit = null)
        : this(new ClusterConnector(cluster, clientId, time) { Limit = limit ?? ClusterConnector.DefaultLimit })
    {
    }

    internal ClusterClient(ClusterConnector connector) => _connector = connector;

    /// <summary>The cluster that it calls.</summary>
    public ClusterAddress Cluster => _connector.Cluster;

    /// <summary>The clock that times the calls.</summary>
    public TimeProvider Time => _connector.Time;

    /// <inheritdoc cref="ClusterConnector.Current"/>
    public DnsEndPoint Current => _connector.Current;

    /// <summary>The connection to <see cref="Current"/>. After a failure on it, call <see cref="AskAnother"/>.</summary>
    public ClusterConnection Any => To(Current);

    /// <inheritdoc cref="ClusterConnector.AskAnother"/>
    public void AskAnother(DnsEndPoint failed) => _connector.AskAnother(failed);

    /// <summary>A broker's address in the last metadata that had the broker; null if none had it.</summary>
    public DnsEndPoint? AddressOf(int broker) => _connector.AddressOf(broker);

    /// <summary>The connection to a broker. This client owns it.</summary>
    public ClusterConnection To(DnsEndPoint broker)
    {
        lock (_gate)
        {
            if (!_connections.TryGetValue(broker, out var connection))
            {
                connection = _connector.Connect(broker, _connector.HasFixedVersions, _connector.Limit);
                _connections.Add(broker, connection);
                if (_isDisposed)
                {
                    // Its calls fail like those on the other connections. It was never open, so there is nothing to wait for.
                    _ = connection.DisposeAsync().AsTask();
                }
            }

            return connection;
        }
    }

    /// <summary>Sends a request to a broker. Do not use slices of the answer after the reply is disposed.</summary>
    /// <param name="maxVersion">The highest version that the caller understands. An older broker gets an older one, see <see cref="BrokerVersions"/>.</param>
    /// <param name="within">The time limit of this call; null: that of all calls.</param>
    public Task<FrameReply<TResponse>> CallAsync<TRequest, TResponse>(
        DnsEndPoint broker, TRequest request, short maxVersion, CancellationToken cancel, TimeSpan? within = null)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new() =>
        To(broker).CallAsync<TRequest, TResponse>(request, maxVersion: maxVersion, within: within, cancel: cancel).AsTask();

    /// <summary>
    /// Sends a request to <see cref="Current"/>. If that fails, the next call goes to another broker. Do not use it for answers with byte fields: their memory is
    /// released before this returns.
    /// </summary>
    /// <param name="maxVersion">The highest version that the caller understands. An older broker gets an older one, see <see cref="BrokerVersions"/>.</param>
    /// <param name="within">The time limit of this call; null: that of all calls.</param>
    public async Task<TResponse> AskAsync<TRequest, TResponse>(TRequest request, short maxVersion, CancellationToken cancel, TimeSpan? within = null)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        var broker = Current;
        try
        {
            using var reply = await CallAsync<TRequest, TResponse>(broker, request, maxVersion, cancel, within).ConfigureAwait(false);
            return reply.Message;
        }
        catch (IOException)
        {
            AskAnother(broker);
            throw;
        }
    }

    /// <summary>Runs calls that may be repeated. If they fail, runs them again with the next broker, until each has had its turn.</summary>
    public async Task<T> WithAnyBrokerAsync<T>(Func<Task<T>> calls)
    {
        for (var left = _connector.Turns; ; left--)
        {
            var broker = Current;
            try
            {
                return await calls().ConfigureAwait(false);
            }
            catch (IOException) when (left > 1)
            {
                AskAnother(broker);
            }
        }
    }

    /// <summary>
    /// Sends version 0 of a request that Apache Kafka does not know, on a connection of its own. Returns null if the broker does not know it. Such a
    /// broker closes the connection. So does a broker that stops, but it accepts no second connection. The answer must have no byte fields.
    /// </summary>
    /// <param name="within">The time limit; null: <see cref="ClusterConnection.AppendLimit"/>.</param>
    public Task<TResponse?> AskPrivateAsync<TRequest, TResponse>(
        DnsEndPoint broker, TRequest request, CancellationToken cancel, TimeSpan? within = null)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new() => AskPrivateAsync<TRequest, TResponse>(broker, request, 0, within, cancel);

    /// <summary>The same for another version of the request.</summary>
    public async Task<TResponse?> AskPrivateAsync<TRequest, TResponse>(
        DnsEndPoint broker, TRequest request, short version, TimeSpan? within, CancellationToken cancel)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new()
    {
        return await AskOnceAsync().ConfigureAwait(false) ?? await AskOnceAsync().ConfigureAwait(false);

        async Task<TResponse?> AskOnceAsync()
        {
            var connection = _connector.Connect(broker, hasFixedVersions: true, within);
            await using (connection.ConfigureAwait(false))
            {
                // Every broker answers this. A proxy accepts connections also while the broker behind it is down, and then closes them.
                using var versions = await connection.CallAsync<ApiVersionsRequest, ApiVersionsResponse>(new(), maxVersion: 0, cancel: cancel).ConfigureAwait(false);
                if (MirrorSupport.IsApacheKafka(versions.Message))
                {
                    return null;
                }

                try
                {
                    using var reply = await connection.CallAsync<TRequest, TResponse>(request, maxVersion: version, cancel: cancel)
                        .ConfigureAwait(false);
                    return reply.Message;
                }
                catch (IOException e) when (connection.IsClosedByBroker(e))
                {
                    return null;
                }
            }
        }
    }

    /// <summary>Reads the cluster's brokers and some topics, like <see cref="AskAsync"/>. Creates no topic.</summary>
    /// <param name="topics">Null for all.</param>
    /// <param name="prefix">Of all topics, the cluster may leave out those whose names do not begin with it.</param>
    public Task<MetadataResponse> MetadataAsync(IEnumerable<string>? topics, CancellationToken cancel, string? prefix = null) =>
        LookUpAsync(topics is null ? MetadataLookUp.OfAll(prefix) : MetadataLookUp.Of(topics), cancel);

    /// <summary>Reads the cluster's brokers and the topic with an id, like <see cref="AskAsync"/>.</summary>
    public Task<MetadataResponse> MetadataAsync(Guid topicId, CancellationToken cancel) => LookUpAsync(MetadataLookUp.OfIds([topicId]), cancel);

    /// <summary>Reads the cluster's brokers, and the leaders of some topics.</summary>
    public async Task<ClusterLayout> LayoutAsync(IEnumerable<string> topics, CancellationToken cancel) =>
        ClusterLayout.Of(await MetadataAsync(topics, cancel).ConfigureAwait(false));

    /// <summary>A partition's leader; null if it has none or does not exist. Leaders are remembered until <see cref="ForgetLeaders"/>.</summary>
    public async Task<DnsEndPoint?> LeaderAsync(string topic, int partition, CancellationToken cancel)
    {
        lock (_gate)
        {
            if (_leaders.GetValueOrDefault(topic)?.Leaders.GetValueOrDefault((topic, partition)) is { } known)
            {
                return known;
            }
        }

        var layout = await LayoutAsync([topic], cancel).ConfigureAwait(false);
        lock (_gate)
        {
            _leaders[topic] = layout;
        }

        return layout.Leaders.GetValueOrDefault((topic, partition));
    }

    /// <summary>Call this after a leader has failed or has said that it does not lead a partition, and when the topic is no longer used.</summary>
    public void ForgetLeaders(string topic)
    {
        lock (_gate)
        {
            _leaders.Remove(topic);
        }
    }

    /// <summary>Finds the coordinators of groups or transactional ids. Each has a broker, or an error. Those of groups are remembered for <see cref="CoordinatorOf"/>.</summary>
    public async Task<IReadOnlyList<(string Key, ErrorCode Error, DnsEndPoint? Broker)>> FindCoordinatorsAsync(
        IEnumerable<string> keys, CancellationToken cancel, bool isTransaction = false)
    {
        var question = new FindCoordinatorRequest { KeyType = isTransaction ? TransactionKey : GroupKey, CoordinatorKeys = [.. keys] };
        var answer = await AskAsync<FindCoordinatorRequest, FindCoordinatorResponse>(question, FindCoordinatorVersion, cancel, _connector.LookUpLimit)
            .ConfigureAwait(false);
        var found = answer.Coordinators.ConvertAll(static one => (one.Key, (ErrorCode)one.ErrorCode, one.ErrorCode == 0 ? new DnsEndPoint(one.Host, one.Port) : null));
        lock (_gate)
        {
            if (_coordinators.Count > Limits.MaxRememberedCoordinators)
            {
                _coordinators.Clear();
            }

            foreach (var (key, _, broker) in found)
            {
                if (broker is not null && !isTransaction)
                {
                    _coordinators[key] = broker;
                }
            }
        }

        return found;
    }

    /// <summary>Finds the coordinator of one group; null if it has none now.</summary>
    public async Task<DnsEndPoint?> FindCoordinatorAsync(string group, CancellationToken cancel) =>
        await FindCoordinatorsAsync([group], cancel).ConfigureAwait(false) is [var only] ? only.Broker : null;

    /// <summary>The connection to the coordinator that was found last for a group; to any broker if none was.</summary>
    public ClusterConnection CoordinatorOf(string group)
    {
        lock (_gate)
        {
            return To(_coordinators.GetValueOrDefault(group) ?? Current);
        }
    }

    /// <summary>Call this after a broker has failed: others may have taken over its partitions and groups. Closes all connections, and continues with another broker.</summary>
    /// <param name="failed">The value of <see cref="Current"/> before the failure.</param>
    public Task ForgetAsync(DnsEndPoint failed)
    {
        AskAnother(failed);
        return CloseAsync();
    }

    /// <summary>Closes all connections for good. Requests that wait for an answer fail.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isDisposed = true;
        }

        await CloseAsync().ConfigureAwait(false);
    }

    private async Task<MetadataResponse> LookUpAsync(MetadataRequest question, CancellationToken cancel)
    {
        var answer = await AskAsync<MetadataRequest, MetadataResponse>(question, MetadataVersion, cancel, _connector.LookUpLimit).ConfigureAwait(false);
        _connector.Learn(answer);
        return answer;
    }

    private async Task CloseAsync()
    {
        List<ClusterConnection> connections;
        lock (_gate)
        {
            connections = [.. _connections.Values];
            _connections.Clear();
            _leaders.Clear();
            _coordinators.Clear();
        }

        foreach (var connection in connections)
        {
            await connection.DisposeAsync().ConfigureAwait(false);
        }
    }
}
