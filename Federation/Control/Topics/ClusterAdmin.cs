using System.Collections.Immutable;
using System.Net;
using Federation.Control.Clusters;
using Federation.Control.Regions;
using Federation.Control.Verification;
using Federation.Core.Homes;
using Federation.Core.WriteGuards;
using Hosting;
using Protocol.Transport;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Federation.Control.Topics;

/// <summary>A topic on a cluster.</summary>
/// <param name="Id">The topic's id on the cluster.</param>
public sealed record ClusterTopic(Guid Id, int Partitions)
{
    /// <summary>The lowest number of replicas among its partitions.</summary>
    public int Replicas { get; init; }
}

/// <summary>
/// The admin client of a region's cluster: creates and removes topics through the Kafka protocol. Connects when needed, one call at a time. A call that is not
/// answered in time closes the connection and throws <see cref="IOException"/>; the next call goes to another broker.
/// </summary>
/// <param name="cluster">The cluster. Any broker accepts these calls.</param>
/// <param name="clock">The clock for the time limits of calls.</param>
public sealed class ClusterAdmin(ClusterAddress cluster, Clock clock) : IAsyncDisposable
{
    // The cluster's own time limit is shorter than ours, so that we get its error and not only a timeout.
    private const int TimeoutMs = 20_000;
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    /// <summary>The time limit for listing topics and for changing settings, including the wait for other calls. An operator waits for both.</summary>
    internal static readonly TimeSpan OperatorTimeout = TimeSpan.FromSeconds(8);

    /// <summary>The most topics whose settings are read with one request.</summary>
    internal const int TopicsPerRead = 500;

    // A broker describes changed settings a moment after the controller has accepted them.
    private const int MaxReadsAfterChange = 20;
    private static readonly TimeSpan ReadAgainAfter = TimeSpan.FromMilliseconds(100);

    private readonly SemaphoreSlim _one = new(1, 1);
    private readonly ClusterClient _client = new(cluster, ControlClients.ClientId, clock.Provider, ClusterConnection.QueryLimit);

    /// <summary>For a cluster that needs <see cref="BrokerAccess.OfProcess"/>.</summary>
    public ClusterAdmin(IReadOnlyList<DnsEndPoint> brokers, Clock clock)
        : this(ClusterAddress.OfProcess(brokers), clock)
    {
    }

    /// <summary>The clock that times the calls.</summary>
    internal Clock Clock => clock;

    /// <summary>The cluster that it calls.</summary>
    internal ClusterAddress Cluster => cluster;

    /// <summary>The same cluster, for questions about the homes of its topics.</summary>
    internal Moves.KafkaHomeCluster Homes { get; } = new(cluster, clock);

    /// <summary>Describes the same cluster.</summary>
    internal ClusterInspector Inspector { get; } = new(cluster, clock);

    /// <summary>Computes digests of the same cluster's logs.</summary>
    internal LogDigester Digester { get; } = new(cluster, clock);

    /// <summary>Asks the same cluster whether it would create a topic.</summary>
    internal TopicTrials Trials => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    /// <summary>
    /// Creates topics with one commit of the controller, or only checks whether the cluster would create them. Throws
    /// <see cref="IOException"/> when the cluster is out of reach.
    /// </summary>
    /// <returns>By name on the cluster: None and the id, or the error and a message, whose names have the tenant's prefix.</returns>
    internal async Task<Dictionary<string, (ErrorCode Error, string? Message, Guid Id)>> CreateAsync(
        IReadOnlyList<FederatedTopic> topics, bool validateOnly, CancellationToken cancel)
    {
        var results = new Dictionary<string, (ErrorCode Error, string? Message, Guid Id)>(StringComparer.Ordinal);
        var request = new CreateTopicsRequest { TimeoutMs = TimeoutMs, ValidateOnly = validateOnly };
        var lacksRpo = topics.Any(static topic => topic.Configs.Keys.Any(RpoRules.IsSetting))
            && !await CanHaveMirrorsAsync(cancel).ConfigureAwait(false);
        foreach (var topic in topics)
        {
            if (lacksRpo && KafkaRpo.WhyInvalid(topic.Configs) is { } why)
            {
                results[topic.ClusterName] = (ErrorCode.InvalidConfig, why, Guid.Empty);
                continue;
            }

            results[topic.ClusterName] = (ErrorCode.UnknownServerError, "the cluster's answer lacks the topic", Guid.Empty);
            request.Topics.Add(new()
            {
                Name = topic.ClusterName,
                NumPartitions = topic.Partitions,
                ReplicationFactor = -1,
                Configs =
                [
                    .. topic.Configs.RemoveRange(lacksRpo ? KafkaRpo.Names : []).Select(static setting =>
                        new CreateTopicsRequest.CreatableTopic.CreatableTopicConfig { Name = setting.Key, Value = setting.Value }),
                ],
            });
        }

        if (request.Topics.Count > 0)
        {
            var answer = await CallAsync<CreateTopicsRequest, CreateTopicsResponse>(request, CreateTopicsVersion, cancel, Limit)
                .ConfigureAwait(false);
            answer.Topics.ForEach(result => results[result.Name] = ((ErrorCode)result.ErrorCode, result.ErrorMessage, result.TopicId));
        }

        return results;
    }

    /// <summary>Divides topics among requests to create them. A controller limits the partitions of one request.</summary>
    internal static IEnumerable<List<T>> InBatches<T>(IEnumerable<T> items, Func<T, FederatedTopic> topicOf)
    {
        var (batch, partitions) = (new List<T>(), 0L);
        foreach (var item in items)
        {
            if (batch.Count > 0 && partitions + topicOf(item).Partitions > TopicsPerRead)
            {
                yield return batch;
                (batch, partitions) = ([], 0);
            }

            batch.Add(item);
            partitions += topicOf(item).Partitions;
        }

        yield return batch;
    }

    /// <summary>Adds partitions to a topic.</summary>
    /// <param name="partitions">The new total number of partitions.</param>
    public async Task<(ErrorCode Error, string? Message)> AddPartitionsAsync(string clusterName, int partitions, CancellationToken cancel)
    {
        var request = new CreatePartitionsRequest { TimeoutMs = TimeoutMs, Topics = [new() { Name = clusterName, Count = partitions, Assignments = null }] };
        var answer = await CallAsync<CreatePartitionsRequest, CreatePartitionsResponse>(request, CreatePartitionsVersion, cancel, Limit).ConfigureAwait(false);
        var result = answer.Results[0];
        return ((ErrorCode)result.ErrorCode, result.ErrorMessage);
    }

    /// <summary>Removes the topic with this id, and no other topic with the same name. Returns UNKNOWN_TOPIC_ID when it does not exist.</summary>
    public async Task<(ErrorCode Error, string? Message)> DeleteAsync(Guid id, CancellationToken cancel)
    {
        var request = new DeleteTopicsRequest { TimeoutMs = TimeoutMs, Topics = [new() { TopicId = id }] };
        var answer = await CallAsync<DeleteTopicsRequest, DeleteTopicsResponse>(request, DeleteTopicsVersion, cancel, Limit).ConfigureAwait(false);
        var result = answer.Responses[0];
        return ((ErrorCode)result.ErrorCode, result.ErrorMessage);
    }

    /// <summary>Whether the cluster can have mirrors of all topics, because it has Federation's brokers. Throws like <see cref="CreateAsync"/> when no broker answers.</summary>
    public async Task<bool> CanHaveMirrorsAsync(CancellationToken cancel) => await Homes.KindAsync(cancel).ConfigureAwait(false) == ClusterKind.Federation;

    /// <summary>The topic; null and an error when it does not exist (UNKNOWN_TOPIC_OR_PARTITION) or the cluster cannot tell.</summary>
    public async Task<(ErrorCode Error, ClusterTopic? Topic)> FindAsync(string clusterName, CancellationToken cancel)
    {
        var topic = (await OneAtATimeAsync(() => _client.MetadataAsync([clusterName], cancel), cancel).ConfigureAwait(false)).Topics[0];
        var replicas = topic.Partitions.Select(static partition => partition.ReplicaNodes.Count).DefaultIfEmpty().Min();
        return ((ErrorCode)topic.ErrorCode, topic.ErrorCode == (short)ErrorCode.None ? new(topic.TopicId, topic.Partitions.Count) { Replicas = replicas } : null);
    }

    /// <summary>The topics' own settings, without the cluster's defaults, by topic. Topics that do not exist are left out.</summary>
    public async Task<Dictionary<string, ImmutableSortedDictionary<string, string>>> SettingsAsync(
        IReadOnlyList<string> clusterNames, CancellationToken cancel) =>
        (await SettingsWithDefaultsAsync(clusterNames, cancel).ConfigureAwait(false))
            .ToDictionary(static topic => topic.Key, static topic => HomeDefaults.Without(topic.Value), StringComparer.Ordinal);

    /// <summary>The same with the <see cref="HomeDefaults"/>.</summary>
    internal async Task<Dictionary<string, ImmutableSortedDictionary<string, string>>> SettingsWithDefaultsAsync(
        IReadOnlyList<string> clusterNames, CancellationToken cancel)
    {
        var request = new DescribeConfigsRequest
        {
            Resources = [.. clusterNames.Select(name => new DescribeConfigsRequest.DescribeConfigsResource { ResourceType = TopicResource, ResourceName = name, ConfigurationKeys = null })],
        };
        var answer = await CallAsync<DescribeConfigsRequest, DescribeConfigsResponse>(request, DescribeConfigsVersion, cancel).ConfigureAwait(false);
        return answer.Results.Where(static r => r.ErrorCode == 0).ToDictionary(
            static r => r.ResourceName,
            HomeDefaults.Read,
            StringComparer.Ordinal);
    }

    /// <summary>See <see cref="IRegionPeer.ReadSettingsAsync"/>.</summary>
    internal Task<IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>> ReadSettingsAsync(IReadOnlyList<string> clusterNames, CancellationToken cancel) =>
        WithAnyBrokerAsync<IReadOnlyDictionary<string, IReadOnlyDictionary<string, string>>>(
            async limited => (await SettingsAsync(clusterNames, limited).ConfigureAwait(false))
                .ToDictionary(static topic => topic.Key, static IReadOnlyDictionary<string, string> (topic) => topic.Value),
            cancel);

    /// <summary>See <see cref="IRegionPeer.AlterSettingsAsync"/>.</summary>
    internal Task<SettingsAnswer> AlterSettingsAsync(string clusterName, IReadOnlyDictionary<string, string?> changes, bool validateOnly, CancellationToken cancel) =>
        WithAnyBrokerAsync(
            async limited =>
            {
                if (await ReadAsync(limited).ConfigureAwait(false) is not { } before)
                {
                    return SettingsAnswer.Refused(ErrorCode.UnknownTopicOrPartition, "its cluster does not have the topic");
                }

                if (await SendChangesAsync(clusterName, changes, validateOnly, limited).ConfigureAwait(false) is { } refusal)
                {
                    return refusal;
                }

                // The cluster may store a value in another spelling, so any difference from the earlier settings ends the wait.
                var after = before;
                var differs = !validateOnly && changes.Any(change => before.GetValueOrDefault(change.Key) != change.Value);
                for (var reads = 0; differs && reads < MaxReadsAfterChange && after.SequenceEqual(before); reads++)
                {
                    await Task.Delay(reads == 0 ? TimeSpan.Zero : ReadAgainAfter, clock.Provider, limited).ConfigureAwait(false);
                    after = await ReadAsync(limited).ConfigureAwait(false) ?? before;
                }

                var topic = changes.GetValueOrDefault(SettingChanges.MinInSync) is null ? null : (await FindAsync(clusterName, limited).ConfigureAwait(false)).Topic;
                return new(ErrorCode.None, null, after) { Replicas = topic?.Replicas ?? 0 };

                async Task<ImmutableSortedDictionary<string, string>?> ReadAsync(CancellationToken c) =>
                    (await SettingsAsync([clusterName], c).ConfigureAwait(false)).GetValueOrDefault(clusterName);
            },
            cancel);

    /// <summary>See <see cref="IRegionPeer.ListTopicsAsync"/>.</summary>
    /// <param name="prefix">The cluster may leave out topics whose names do not begin with it.</param>
    internal Task<IReadOnlyDictionary<string, int>> ListAsync(CancellationToken cancel, string? prefix = null) => WithAnyBrokerAsync<IReadOnlyDictionary<string, int>>(
        async limited =>
        {
            var answer = await OneAtATimeAsync(() => _client.MetadataAsync(null, limited, prefix), limited).ConfigureAwait(false);
            return answer.Topics.Where(static topic => topic.Name is not null).ToDictionary(static topic => topic.Name!, static topic => topic.Partitions.Count);
        },
        cancel);

    /// <summary>For calls to certain brokers, such as the leader of a partition. The caller disposes the result.</summary>
    internal ClusterClient Open() => ControlClients.For(cluster.At(_client.Current), clock).Open();

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync().ConfigureAwait(false);
        await Digester.DisposeAsync().ConfigureAwait(false);
        _one.Dispose();
    }

    // The highest versions that this class understands.
    private const short CreateTopicsVersion = 7;
    private const short CreatePartitionsVersion = 3;
    private const short DeleteTopicsVersion = 6;
    private const short DescribeConfigsVersion = 4;
    private const short IncrementalAlterConfigsVersion = 1;

    // In IncrementalAlterConfigs: what happens to a setting.
    private const sbyte SetConfig = 0;
    private const sbyte DeleteConfig = 1;

    // In DescribeConfigs: a setting of the topic itself.
    private const sbyte TopicResource = 2;

    /// <summary>Returns null if the cluster accepts the changes. It keeps the settings that they do not name.</summary>
    private async Task<SettingsAnswer?> SendChangesAsync(string clusterName, IReadOnlyDictionary<string, string?> changes, bool validateOnly, CancellationToken cancel)
    {
        var resource = new IncrementalAlterConfigsRequest.AlterConfigsResource { ResourceType = TopicResource, ResourceName = clusterName };
        foreach (var (name, value) in changes)
        {
            resource.Configs.Add(new() { Name = name, Value = value, ConfigOperation = value is null ? DeleteConfig : SetConfig });
        }

        var answer = await CallAsync<IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse>(
            new() { Resources = [resource], ValidateOnly = validateOnly }, IncrementalAlterConfigsVersion, cancel, Limit).ConfigureAwait(false);
        return answer.Responses[0] is { ErrorCode: not 0 } result ? SettingsAnswer.Refused((ErrorCode)result.ErrorCode, result.ErrorMessage) : null;
    }

    /// <summary>Runs calls that may be repeated. If a broker fails, repeats them with the next one, within <see cref="OperatorTimeout"/>.</summary>
    private async Task<T> WithAnyBrokerAsync<T>(Func<CancellationToken, Task<T>> calls, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(OperatorTimeout, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            return await _client.WithAnyBrokerAsync(() => calls(both.Token)).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (!cancel.IsCancellationRequested)
        {
            throw new IOException($"its cluster did not answer within {OperatorTimeout.TotalSeconds:0} s", e);
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            throw new IOException($"its cluster is unreachable: {e.Message}", e);
        }
    }

    /// <param name="within">The time limit; null: that for requests that a broker answers from memory.</param>
    private Task<TResponse> CallAsync<TRequest, TResponse>(TRequest request, short maxVersion, CancellationToken cancel, TimeSpan? within = null)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new() =>
        OneAtATimeAsync(() => _client.AskAsync<TRequest, TResponse>(request, maxVersion, cancel, within), cancel);

    /// <summary>A broker answers in order. So a short call after a slow one would reach its time limit, and close the connection of both.</summary>
    private async Task<T> OneAtATimeAsync<T>(Func<Task<T>> call, CancellationToken cancel)
    {
        await _one.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            return await call().ConfigureAwait(false);
        }
        finally
        {
            _one.Release();
        }
    }
}
