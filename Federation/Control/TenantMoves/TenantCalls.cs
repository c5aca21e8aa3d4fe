using System.Collections.Immutable;
using System.Net;
using Federation.Clusters;
using Federation.Control.Clusters;
using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Core.ClusterCalls;
using Federation.Core.Consumers;
using Federation.Core.RegionControl;
using Federation.Core.Settings;
using Federation.Core.TenantMoves;
using Hosting;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using static Federation.Control.TenantMoves.CoordinatorRequests;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Control.TenantMoves;

/// <summary>Carries out the calls of moves on one cluster of either kind. It keeps its connections, because producers wait for some of these calls. Thread-safe.</summary>
internal sealed class TenantCalls : IAsyncDisposable
{
    private const int PerRequest = 100;

    // Another region waits for a plan, and should learn which cluster does not answer.
    private static readonly TimeSpan LookUpLimit = TimeSpan.FromSeconds(5);

    private readonly string _name;
    private readonly ClusterClient _client;
    private readonly RegionEffects _effects;
    private readonly GroupCalls _groups;

    public TenantCalls(MemberCluster cluster, IControlLedger ledger, ReadOnlyMemory<byte> secret, Clock clock)
    {
        var connector = new ClusterConnector(cluster.Address, ControlClients.ClientId, clock.Provider) { LookUpLimit = LookUpLimit };
        (_name, _client) = (cluster.Name, connector.Open());
        _groups = new(_client);
        _effects = new(ledger, clock) { Region = cluster.Region, Cluster = new KafkaHomeCluster(cluster.Address, clock, secret), Kafka = new KafkaBrokers(connector) };
    }

    /// <summary>Returns the result of a call. Throws <see cref="IOException"/> if it fails.</summary>
    public async Task<object?> CarryOutAsync(RegionCall call, CancellationToken cancel)
    {
        try
        {
            return call switch
            {
                _ when GroupCalls.Serves(call) => await _groups.CarryOutAsync(call, cancel).ConfigureAwait(false),
                ReadGroupSettings read => await ReadAsync(read, cancel).ConfigureAwait(false),
                ReadTransactions read => await ReadAsync(read, cancel).ConfigureAwait(false),
                InitProducer init => await InitAsync(init, cancel).ConfigureAwait(false),
                ReadProducers read => await ReadAsync(read, cancel).ConfigureAwait(false),
                TryTopics topics => await TryAsync(topics, cancel).ConfigureAwait(false),
                ReadDisks read => await ReadAsync(read, cancel).ConfigureAwait(false),
                _ => await _effects.CarryOutAsync(call, cancel).ConfigureAwait(false),
            };
        }
        catch (IOException e)
        {
            throw new IOException($"cluster {_name}: {e.Message}", e);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync().ConfigureAwait(false);
        await _effects.Kafka!.DisposeAsync().ConfigureAwait(false);
    }

    private async Task<TResponse> AskAsync<TRequest, TResponse>(DnsEndPoint? broker, TRequest request, short maxVersion, CancellationToken cancel)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : class, IWireMessage<TResponse>, new() =>
        (TResponse)await _effects.Kafka!.SendAsync(new Core.ApacheKafka.KafkaCall<TRequest, TResponse>(broker, request, maxVersion), cancel).ConfigureAwait(false);

    private async Task<object> ReadAsync(ReadGroupSettings read, CancellationToken cancel)
    {
        List<GroupSetting> all = [];
        await _client.RunAsync<object>((_, _) => GroupSettings.Read(all), cancel).ConfigureAwait(false);
        return all.Where(setting => QualifiedName.IsOf(setting.Group, read.Tenant)).GroupBy(static setting => setting.Group).ToDictionary(
            static group => group.Key,
            static group => group.ToImmutableSortedDictionary(static one => one.Name, static one => one.Value!, StringComparer.Ordinal));
    }

    private async Task<object> ReadAsync(ReadTransactions read, CancellationToken cancel)
    {
        var all = new List<TransactionSample>();
        foreach (var broker in (await _client.CompleteLayoutAsync(["__transaction_state"], cancel).ConfigureAwait(false)).Brokers)
        {
            var listed = await AskAsync<ListTransactionsRequest, ListTransactionsResponse>(broker, new(), 0, cancel).ConfigureAwait(false);
            Require(listed.ErrorCode, "transactions are not listed");
            foreach (var some in listed.TransactionStates.Select(static one => one.TransactionalId).Where(id => QualifiedName.IsOf(id, read.Tenant)).Chunk(10 * PerRequest))
            {
                var described = await AskAsync<DescribeTransactionsRequest, DescribeTransactionsResponse>(broker, new() { TransactionalIds = [.. some] }, 0, cancel).ConfigureAwait(false);
                foreach (var one in described.TransactionStates.Where(static one => one.ErrorCode != (short)ErrorCode.TransactionalIdNotFound))
                {
                    Require(one.ErrorCode, $"the transaction of {one.TransactionalId} cannot be read");
                    all.Add(new(one.TransactionalId, one.TransactionState, one.ProducerId, one.ProducerEpoch, one.TransactionTimeoutMs, one.TransactionStartTimeMs));
                }
            }
        }

        return all.DistinctBy(static one => one.Id).ToList();
    }

    private async Task<object> InitAsync(InitProducer init, CancellationToken cancel)
    {
        var answer = new InitProducerIdResponse();
        async Task<ErrorCode> AttemptAsync()
        {
            var (_, error, broker) = (await _client.FindCoordinatorsAsync([init.TransactionalId], cancel, isTransaction: true).ConfigureAwait(false))[0];
            var request = new InitProducerIdRequest { TransactionalId = init.TransactionalId, TransactionTimeoutMs = init.TimeoutMs };
            return broker is null ? error : (ErrorCode)(answer = await AskAsync<InitProducerIdRequest, InitProducerIdResponse>(broker, request, 4, cancel).ConfigureAwait(false)).ErrorCode;
        }

        await _client.RepeatAsync($"{init.TransactionalId} gets no producer id", AttemptAsync, cancel).ConfigureAwait(false);
        return (answer.ProducerId, answer.ProducerEpoch);
    }

    private async Task<object> ReadAsync(ReadProducers read, CancellationToken cancel)
    {
        var producers = new List<ProducerSample>();
        await _client.RunAsync<object>((_, _) => [ActiveProducers.Read(read.Topics, producers)], cancel).ConfigureAwait(false);
        return producers;
    }

    private async Task<object> TryAsync(TryTopics topics, CancellationToken cancel)
    {
        var trials = new List<TopicTrial>();
        foreach (var some in topics.Topics.Chunk(PerRequest / 10))
        {
            var request = new CreateTopicsRequest { ValidateOnly = true, TimeoutMs = (int)LookUpLimit.TotalMilliseconds };
            foreach (var topic in some)
            {
                request.Topics.Add(new() { Name = topic.Name, NumPartitions = topic.Partitions, ReplicationFactor = -1 });
                topic.Settings.ToList().ForEach(setting => request.Topics[^1].Configs.Add(new() { Name = setting.Key, Value = setting.Value }));
            }

            var results = (await AskAsync<CreateTopicsRequest, CreateTopicsResponse>(null, request, 7, cancel).ConfigureAwait(false)).Topics;
            trials.AddRange(some.Select(topic => results.Find(result => result.Name == topic.Name) ?? throw new IOException($"it does not answer about {topic.Name}")).Select(static result =>
                new TopicTrial(result.Name, (ErrorCode)result.ErrorCode, result.ErrorMessage, result.ReplicationFactor, (result.Configs ?? [])
                    .Where(static setting => setting.Value is not null).ToDictionary(static setting => setting.Name, static setting => setting.Value!))));
        }

        return trials;
    }

    private async Task<object> ReadAsync(ReadDisks read, CancellationToken cancel)
    {
        var folders = new List<DescribeLogDirsResponse.DescribeLogDirsResult>();
        foreach (var broker in (await _client.CompleteLayoutAsync([], cancel).ConfigureAwait(false)).Brokers)
        {
            var answer = await AskAsync<DescribeLogDirsRequest, DescribeLogDirsResponse>(broker, new() { Topics = null }, 4, cancel).ConfigureAwait(false);
            Require(answer.ErrorCode, "its disks are not described");
            folders.AddRange(answer.Results.Where(static folder => folder.ErrorCode == 0));
        }

        var sizes = folders.SelectMany(static folder => folder.Topics).Where(topic => QualifiedName.IsOf(topic.Name, read.Tenant))
            .SelectMany(static topic => topic.Partitions.Select(partition => (Key: (topic.Name, partition.PartitionIndex), partition.PartitionSize)));
        return new DiskSample(
            sizes.GroupBy(static replica => replica.Key).Sum(static replicas => replicas.Max(static replica => replica.PartitionSize)),
            folders.Count == 0 || folders.Exists(static folder => folder.UsableBytes < 0) ? null : folders.Sum(static folder => folder.UsableBytes));
    }
}
