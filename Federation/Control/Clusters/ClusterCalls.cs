using System.Net;
using Hosting;
using Kernel.Ids;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Control.Clusters;

/// <summary>A cluster's brokers, and the leader of each partition.</summary>
internal sealed record ClusterLayout(IReadOnlyList<DnsEndPoint> Brokers, IReadOnlyDictionary<(string Topic, int Partition), DnsEndPoint> Leaders)
{
    /// <summary>All partitions of the topics, also those without a leader.</summary>
    public IReadOnlySet<TopicPartition> Partitions { get; init; } = new HashSet<TopicPartition>();
}

/// <summary>
/// Calls the brokers of one cluster. Keeps its connections until it is disposed, so create one for each piece of work. Each call has a time limit and throws
/// <see cref="IOException"/> when the broker does not answer in time; the next call to this broker makes a new connection. Not thread-safe.
/// </summary>
/// <param name="bootstrap">A broker of the cluster.</param>
/// <param name="limit">The time limit of calls without one of their own; null: ten seconds.</param>
internal sealed class ClusterCalls(DnsEndPoint bootstrap, Clock clock, TimeSpan? limit = null) : IAsyncDisposable
{
    /// <summary>The client id of all connections from control to brokers.</summary>
    public const string ClientId = "federation-control";

    /// <summary>The version of its metadata requests.</summary>
    public const short MetadataVersion = 12;

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(10);
    private readonly Dictionary<DnsEndPoint, ClusterConnection> _connections = [];

    /// <summary>The broker that receives metadata requests.</summary>
    public DnsEndPoint Bootstrap => bootstrap;

    /// <summary>The clock that times the calls.</summary>
    public Clock Clock => clock;

    /// <summary>Reads the cluster's brokers, and the leaders of some topics.</summary>
    public async Task<ClusterLayout> LayoutAsync(IEnumerable<string> topics, CancellationToken cancel)
    {
        var question = new MetadataRequest { Topics = [.. topics.Select(name => new MetadataRequest.MetadataRequestTopic { Name = name })], AllowAutoTopicCreation = false };
        using var reply = await CallAsync<MetadataRequest, MetadataResponse>(bootstrap, question, MetadataVersion, cancel).ConfigureAwait(false);
        var brokers = reply.Message.Brokers.ToDictionary(broker => broker.NodeId, broker => new DnsEndPoint(broker.Host, broker.Port));
        return new(
            [.. brokers.Values],
            reply.Message.Topics.SelectMany(topic => topic.Partitions.Where(p => brokers.ContainsKey(p.LeaderId)).Select(p => (Key: (topic.Name!, p.PartitionIndex), p.LeaderId)))
                .ToDictionary(p => p.Key, p => brokers[p.LeaderId]))
        {
            Partitions = reply.Message.Topics.SelectMany(topic => topic.Partitions.Select(p => new TopicPartition(topic.Name!, p.PartitionIndex))).ToHashSet(),
        };
    }

    /// <summary>Sends a request to the bootstrap broker. Do not use it for answers with byte fields: their memory is released before this returns.</summary>
    /// <param name="maxVersion">The highest version that the caller understands. An older broker gets an older one, see <see cref="BrokerVersions"/>.</param>
    /// <param name="within">The time limit of this call; null: that of all calls.</param>
    public async Task<TResponse> AskAsync<TRequest, TResponse>(TRequest request, short maxVersion, CancellationToken cancel, TimeSpan? within = null)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        using var reply = await CallAsync<TRequest, TResponse>(bootstrap, request, maxVersion, cancel, within).ConfigureAwait(false);
        return reply.Message;
    }

    /// <summary>Sends a request to a broker. Do not use slices of the answer after the reply is disposed.</summary>
    /// <param name="maxVersion">The highest version that the caller understands. An older broker gets an older one, see <see cref="BrokerVersions"/>.</param>
    /// <param name="within">The time limit of this call; null: that of all calls.</param>
    public Task<FrameReply<TResponse>> CallAsync<TRequest, TResponse>(
        DnsEndPoint broker, TRequest request, short maxVersion, CancellationToken cancel, TimeSpan? within = null)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        if (!_connections.TryGetValue(broker, out var connection))
        {
            _connections.Add(broker, connection = new(broker.Host, broker.Port, ClientId, answerLimit: limit ?? Limit, time: clock.Provider));
        }

        return connection.CallAsync<TRequest, TResponse>(request, maxVersion: maxVersion, within: within, cancel: cancel).AsTask();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var connection in _connections.Values)
        {
            await connection.DisposeAsync().ConfigureAwait(false);
        }
    }
}
