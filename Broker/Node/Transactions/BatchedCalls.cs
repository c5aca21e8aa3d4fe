using Broker.Node.Cluster;
using Broker.Node.Metadata;
using Hosting;
using Kernel;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Codec;

namespace Broker.Node.Transactions;

/// <summary>What one transaction asks of another broker, for some partitions.</summary>
internal interface IPartitionCall
{
    IReadOnlyList<TopicPartition> Partitions { get; }

    /// <summary>The caller no longer needs the answer, so the call must not be sent any more.</summary>
    bool IsAbandoned { get; }
}

/// <summary>
/// Sends the calls of many transactions to other brokers, with the brokers' own credentials. A call leaves at once if a connection is free. Otherwise it shares the next
/// request with all that have waited. Each connection has one request at a time, because a slow response would delay those behind it. Thread-safe.
/// </summary>
internal abstract class BatchedCalls<TCall, TRequest, TResponse> : IAsyncDisposable
    where TCall : IPartitionCall
    where TRequest : IWireMessage<TRequest>, new()
    where TResponse : IWireMessage<TResponse>, new()
{
    private const int ConnectionsPerBroker = 4;

    // If the request ended before the other broker gives up one marker, all markers in it would fail, again and again.
    private const int RequestTimeoutMs = Limits.MarkerCommitTimeoutMs + 2000;

    private readonly Lock _gate = new();
    private readonly Dictionary<int, Destination> _destinations = [];
    private readonly NodeConnections[] _connections;
    private readonly Clock _clock;
    private readonly short _version;

    protected BatchedCalls(BrokerOptions options, MetadataStore metadata, short version)
    {
        (_clock, _version) = (options.Clock, version);
        _connections = [.. Enumerable.Range(0, ConnectionsPerBroker).Select(_ => new NodeConnections($"broker-{options.NodeId}-transactions", Find))];

        NodeAddress? Find(int nodeId) => metadata.Image.Brokers.GetValueOrDefault(nodeId)?.EndPointFor(null) is { } at ? new(nodeId, at.Host, at.Port) : null;
    }

    /// <summary>Returns one error for each partition of the call. It is NETWORK_EXCEPTION if the broker has not answered. Never throws.</summary>
    public Task<ErrorCode[]> CallAsync(int nodeId, TCall call)
    {
        var waiting = new Waiting(call);
        Destination? destination;
        int connection;
        lock (_gate)
        {
            if (!_destinations.TryGetValue(nodeId, out destination))
            {
                _destinations.Add(nodeId, destination = new Destination(nodeId));
            }

            if (destination.Queue.Count >= Limits.MaxQueuedTransactionCalls)
            {
                waiting.Fail();
                return waiting.Task;
            }

            destination.Queue.Enqueue(waiting);
            if (!destination.Free.TryPop(out connection))
            {
                return waiting.Task;
            }
        }

        _ = SendAllAsync(destination, connection);
        return waiting.Task;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var connections in _connections)
        {
            await connections.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>A request with one entry for each call, in their order.</summary>
    protected abstract TRequest Compose(IEnumerable<TCall> calls);

    /// <summary>The errors of the response's entry at this position; none if it is not the answer to the call.</summary>
    protected abstract IEnumerable<(TopicPartition Partition, short Error)> Read(TResponse response, int position, TCall call);

    private async Task SendAllAsync(Destination destination, int connection)
    {
        while (Take(destination, connection) is { } batch)
        {
            try
            {
                using var limit = new CancellationTokenSource(TimeSpan.FromMilliseconds(RequestTimeoutMs), _clock.Provider);
                using var reply = await _connections[connection].CallAsync<TRequest, TResponse>(
                    destination.NodeId, ConnectionUse.Commands, Compose(batch.Select(static waiting => waiting.Call)), _version, limit.Token).ConfigureAwait(false);
                for (var i = 0; i < batch.Count; i++)
                {
                    batch[i].Complete(Read(reply.Message, i, batch[i].Call));
                }
            }
            catch (Exception)
            {
                // Whatever the failure is, all callers must hear of it. Those in the queue too: their partitions may have another leader by now.
                lock (_gate)
                {
                    batch.AddRange(destination.Queue);
                    destination.Queue.Clear();
                }

                batch.ForEach(static waiting => waiting.Fail());
            }
        }
    }

    /// <summary>The calls of the next request. If there are none, it frees the connection and returns null.</summary>
    private List<Waiting>? Take(Destination destination, int connection)
    {
        List<Waiting>? batch = null;
        lock (_gate)
        {
            for (var partitions = 0; partitions < Limits.MaxTransactionCallsPerRequest && destination.Queue.TryDequeue(out var waiting);)
            {
                if (waiting.Call.IsAbandoned)
                {
                    waiting.Fail();
                    continue;
                }

                (batch ??= []).Add(waiting);
                partitions += waiting.Call.Partitions.Count;
            }

            if (batch is null)
            {
                destination.Free.Push(connection);
            }
        }

        return batch;
    }

    /// <summary>Another broker. Guarded by the lock.</summary>
    private sealed class Destination(int nodeId)
    {
        public int NodeId => nodeId;

        public Queue<Waiting> Queue { get; } = new();

        /// <summary>The connections without a request. The last one is used first, so the others are opened only under load.</summary>
        public Stack<int> Free { get; } = new(Enumerable.Range(0, ConnectionsPerBroker));
    }

    private sealed class Waiting(TCall call) : TaskCompletionSource<ErrorCode[]>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public TCall Call => call;

        public void Fail() => Complete([]);

        public void Complete(IEnumerable<(TopicPartition Partition, short Error)> answers)
        {
            Dictionary<TopicPartition, ErrorCode> errors = [];
            foreach (var (partition, error) in answers)
            {
                errors[partition] = (ErrorCode)error;
            }

            TrySetResult([.. call.Partitions.Select(partition => errors.GetValueOrDefault(partition, ErrorCode.NetworkException))]);
        }
    }
}
