using Federation.Core.ApacheKafka;
using Protocol.Transport.Clusters;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Clusters;

/// <summary>Carries out the requests of procedures on Apache Kafka.</summary>
public interface IKafkaBrokers : IAsyncDisposable
{
    /// <summary>Returns the answer. Throws <see cref="IOException"/> if there is none in time.</summary>
    Task<object> SendAsync(KafkaCall request, CancellationToken cancel);
}

/// <summary>
/// Sends requests to a cluster. Kafka handles a connection's requests one after the other, and an append waits for its replicas. So each request gets a connection that no
/// other one uses at the time, and the caller limits their number. Thread-safe.
/// </summary>
public sealed class KafkaBrokers(ClusterConnector connector) : IKafkaBrokers
{
    private readonly Lock _gate = new();
    private readonly List<ClusterClient> _all = [];
    private readonly Stack<ClusterClient> _idle = new();
    private bool _isDisposed;

    public async Task<object> SendAsync(KafkaCall request, CancellationToken cancel)
    {
        ClusterClient? client;
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            if (!_idle.TryPop(out client))
            {
                _all.Add(client = connector.Open());
            }
        }

        try
        {
            return await SendAsync(client, request, cancel).ConfigureAwait(false);
        }
        finally
        {
            lock (_gate)
            {
                _idle.Push(client);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isDisposed = true;
        }

        foreach (var client in _all)
        {
            await client.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Sends one request over a client's connections.</summary>
    internal static Task<object> SendAsync(ClusterClient client, KafkaCall request, CancellationToken cancel) =>
        request.SendWith(new Sender(client, cancel));

    private sealed class Sender(ClusterClient client, CancellationToken cancel) : IKafkaSender<Task<object>>
    {
        public async Task<object> Send<TRequest, TResponse>(KafkaCall<TRequest, TResponse> request)
            where TRequest : IWireMessage<TRequest>, new()
            where TResponse : class, IWireMessage<TResponse>, new()
        {
            var (broker, message, version, timeout) = (request.Broker, request.Request, request.MaxVersion, request.Timeout);
            if (broker is null)
            {
                return await client.WithAnyBrokerAsync(() => client.AskAsync<TRequest, TResponse>(message, version, cancel, timeout))
                    .ConfigureAwait(false);
            }

            if (request.MayBeUnknown)
            {
                return (await client.AskPrivateAsync<TRequest, TResponse>(broker, message, version, timeout, cancel)
                    .ConfigureAwait(false))!;
            }

            using var reply = await client.CallAsync<TRequest, TResponse>(broker, message, version, cancel, timeout).ConfigureAwait(false);
            foreach (var partition in (reply.Message as FetchResponse)?.Responses.SelectMany(static topic => topic.Partitions) ?? [])
            {
                partition.Records = new(partition.Records.Memory.ToArray());
            }

            return reply.Message;
        }
    }
}
