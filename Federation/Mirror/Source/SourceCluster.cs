using System.Collections.Immutable;
using Federation.Clusters;
using Federation.Core.Mirroring;
using Federation.Core.Recovery;
using Kernel.Ids;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Mirror.Source;

/// <summary>
/// The source region's cluster as one stream sees it, by the Kafka protocol alone, so that it may be ours or Apache Kafka: topics and leaders by Metadata,
/// settings by DescribeConfigs, records by Fetch. Owned by a <see cref="SourceLoop"/>. Fetches have connections of their own, because a broker answers in
/// order and a long poll would hold up everything behind it.
/// </summary>
/// <param name="hasTransactions">See <see cref="BrokerFetches"/>.</param>
internal sealed class SourceCluster(ClusterAddress cluster, string clientId, TimeSpan maxWait, int maxPartitionBytes, bool hasTransactions = true)
    : IAsyncDisposable
{
    // DescribeConfigs: what was set for the topic itself.
    private const sbyte TopicResource = 2;

    private readonly Lock _gate = new();
    private readonly ClusterClient _queries = new ClusterConnector(cluster, clientId) { Limit = ClusterConnection.QueryLimit, AsksAllBrokers = true }.Open();
    private readonly ClusterClient _notes = new ClusterConnector(cluster, clientId) { Limit = ClusterConnection.QueryLimit, HasFixedVersions = true }.Open();
    private readonly Dictionary<(int Broker, bool IsBacklog), BrokerFetches> _fetches = [];

    /// <summary>The stamps that the cluster must have before its answers about some topics are passed on. Empty for no check.</summary>
    public Func<IEnumerable<string>, IReadOnlyList<ClusterStamp>> StampsFor { get; init; } = static _ => [];

    /// <summary>Asks what the cluster knows of topics. Never throws; the input says what went wrong.</summary>
    public async Task<SourceInput> ResolveAsync(SourceEffect.ResolveTopics ask)
    {
        try
        {
            var stamps = StampsFor(ask.Topics);
            var topics = (await _queries.MetadataAsync(ask.Topics, CancellationToken.None).ConfigureAwait(false)).Topics;
            var configs = await DescribeAsync(topics.Where(t => t.ErrorCode == 0).Select(t => t.Name!)).ConfigureAwait(false);
            await StampLog.RequireAsync(_queries, stamps, CancellationToken.None).ConfigureAwait(false);
            return new SourceInput.TopicsResolved(ask.Attempt, [.. topics.Where(t => t.Name is not null).Select(t => Read(t, configs))], null);
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            return new SourceInput.TopicsResolved(ask.Attempt, null, e.Message);
        }
    }

    /// <summary>Fetches from one broker. Never throws; the input says what went wrong.</summary>
    public Task<SourceInput> FetchAsync(SourceEffect.Fetch fetch)
    {
        BrokerFetches? fetches = null;
        var key = (fetch.Broker, fetch.IsBacklog);
        lock (_gate)
        {
            if (_queries.AddressOf(fetch.Broker) is { } address)
            {
                if (_fetches.TryGetValue(key, out fetches) && !fetches.Address.Equals(address))
                {
                    _ = fetches.DisposeAsync().AsTask();
                    _fetches.Remove(key);
                    return Task.FromResult<SourceInput>(
                        new SourceInput.FetchFailed(fetch.Broker, fetch.Attempt, IsSessionLost: false, "it has another address now"));
                }

                if (fetches is null)
                {
                    _fetches[key] = fetches = new(cluster, address, clientId, maxWait, maxPartitionBytes, hasTransactions)
                    {
                        CheckDisks = () => StampLog.RequireAsync(_queries, StampsFor([]), CancellationToken.None),
                    };
                }
            }
        }

        return fetches is not null
            ? fetches.FetchAsync(fetch)
            : Task.FromResult<SourceInput>(new SourceInput.FetchFailed(fetch.Broker, fetch.Attempt, IsSessionLost: false, "its address is unknown"));
    }

    /// <summary>Asks a leader where a log begins and ends. Never throws; offsets are -1 when it did not say.</summary>
    public async Task<SourceInput> FindBoundsAsync(SourceEffect.FindBounds ask)
    {
        try
        {
            var connection = _queries.To(_queries.AddressOf(ask.Broker) ?? throw new IOException("its address is unknown"));
            var start = await OffsetAsync(connection, ask, timestamp: -2).ConfigureAwait(false);
            var end = await OffsetAsync(connection, ask, timestamp: -1).ConfigureAwait(false);
            return new SourceInput.BoundsFound(ask.TopicId, ask.Partition, start, end);
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            return new SourceInput.BoundsFound(ask.TopicId, ask.Partition, -1, -1);
        }
    }

    /// <summary>
    /// Tells a broker up to which offsets the destination has copied the partitions that the broker leads. Ignores network errors, because the next heartbeat repeats
    /// this.
    /// </summary>
    public async Task NoteCopiesAsync(SourceEffect.NoteCopies copies, RegionId destination, ReadOnlyMemory<byte> secret)
    {
        var request = new NoteCopiesRequest
        {
            Region = destination.Name,
            IsCommittedOnly = !hasTransactions,
            Proof = LinkProof.Of(secret.Span, ApiKey.NoteCopies),
            Partitions = [.. copies.Ends.Select(e => new NoteCopiesRequest.PartitionCopy { TopicId = e.TopicId, Index = e.Partition, EndOffset = e.End })],
        };
        try
        {
            if (_queries.AddressOf(copies.Broker) is { } address)
            {
                using var reply = await _notes.To(address).CallAsync<NoteCopiesRequest, NoteCopiesResponse>(request).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            // The broker does not run, or has another address.
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _queries.DisposeAsync().ConfigureAwait(false);
        await _notes.DisposeAsync().ConfigureAwait(false);
        foreach (var fetches in _fetches.Values)
        {
            await fetches.DisposeAsync().ConfigureAwait(false);
        }
    }

    private static async Task<long> OffsetAsync(ClusterConnection connection, SourceEffect.FindBounds ask, long timestamp)
    {
        var request = new ListOffsetsRequest
        {
            ReplicaId = -1,
            TimeoutMs = (int)ClusterConnection.QueryLimit.TotalMilliseconds,
            Topics =
            [
                new()
                {
                    Name = ask.Topic,
                    Partitions = [new() { PartitionIndex = ask.Partition, Timestamp = timestamp }],
                },
            ],
        };
        using var reply = await connection.CallAsync<ListOffsetsRequest, ListOffsetsResponse>(request).ConfigureAwait(false);
        var partition = reply.Message.Topics.SelectMany(t => t.Partitions).FirstOrDefault(p => p.PartitionIndex == ask.Partition);
        return partition is { ErrorCode: 0 } ? partition.Offset : -1;
    }

    private static ResolvedTopic Read(MetadataResponse.MetadataResponseTopic topic, Dictionary<string, ImmutableSortedDictionary<string, string>> configs)
    {
        var leaders = new int[topic.Partitions.Count];
        Array.Fill(leaders, -1);
        foreach (var partition in topic.Partitions)
        {
            if ((uint)partition.PartitionIndex < (uint)leaders.Length)
            {
                leaders[partition.PartitionIndex] = partition.LeaderId;
            }
        }

        return new(topic.Name!, (ErrorCode)topic.ErrorCode, topic.TopicId, [.. leaders], configs.GetValueOrDefault(topic.Name!));
    }

    private async Task<Dictionary<string, ImmutableSortedDictionary<string, string>>> DescribeAsync(IEnumerable<string> topics)
    {
        var request = new DescribeConfigsRequest
        {
            Resources = [.. topics.Select(t => new DescribeConfigsRequest.DescribeConfigsResource { ResourceType = TopicResource, ResourceName = t, ConfigurationKeys = null })],
        };
        if (request.Resources.Count == 0)
        {
            return [];
        }

        var answer = await _queries.AskAsync<DescribeConfigsRequest, DescribeConfigsResponse>(request, short.MaxValue, CancellationToken.None).ConfigureAwait(false);
        return answer.Results.Where(r => r.ErrorCode == 0).ToDictionary(
            r => r.ResourceName,
            HomeDefaults.Read,
            StringComparer.Ordinal);
    }
}
