using Federation.Clusters;
using Federation.Control.Moves;
using Federation.Control.Regions;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Federation.Core.Tenancy.Accounts;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Tests.Simulation.Homes;

/// <summary>The region's broker, as a process of the region reaches it over the network.</summary>
internal sealed class RegionCluster(RegionProcess process) : IHomeCluster, ILeasedBrokers, IKafkaBrokers
{
    private readonly RegionBroker _broker = process.World.Brokers[process.Region];

    public IKafkaBrokers OpenKafka() => this;

    /// <summary>This world has no transactions.</summary>
    public Task<object> SendAsync(KafkaCall request, CancellationToken cancel) => Task.FromResult<object>(request switch
    {
        KafkaCall<MetadataRequest, MetadataResponse> => new MetadataResponse { Brokers = [new() { Host = "broker", Port = 1 }] },
        KafkaCall<ListTransactionsRequest, ListTransactionsResponse> => new ListTransactionsResponse(),
        _ => throw new NotSupportedException(),
    });

    public ValueTask DisposeAsync() => default;

    public Task<int> PartitionsAsync(Guid topicId, CancellationToken cancel) =>
        process.CallAsync<int>(_broker.Address, respond => respond(_broker.Partitions.FindTopic(topicId)?.Partitions.Count ?? 0));

    public Task<HomeAnswer> AlterHomeAsync(Guid topicId, HomeTask task, IReadOnlyList<OffsetRange> cuts, CancellationToken cancel) =>
        process.CallAsync<HomeAnswer>(_broker.Address, respond => _broker.AlterHome(topicId, task, cuts, respond));

    public Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(IReadOnlyList<Guid> topics, CancellationToken cancel) =>
        process.CallAsync<IReadOnlyList<ReplicaState>?>(_broker.Address, respond => respond(_broker.Describe(topics)));

    /// <summary>Reads committed batches.</summary>
    public async Task<(byte[] Records, long From)> ReadAsync(string topic, int partition, long offset, int maxBytes) =>
        await process.CallAsync<(byte[] Records, long From)?>(_broker.Address, respond => respond(_broker.Read(topic, partition, offset, maxBytes)))
        ?? throw new IOException($"partition {partition} has no leader in {process.Id}");

    public async Task<ReplicaCut> CompareAsync(FederatedTopic topic, ReplicaCut cut, IReadOnlyList<long> ends, IRegionPeer home, CancellationToken cancel)
    {
        var offsets = await Task.WhenAll(ends.Select((end, partition) => ForkPoint.FindAsync(
            offset => ReadAsync(topic.ClusterName, partition, offset, maxBytes: 1),
            offset => home.ReadForkAsync(topic.ClusterName, partition, offset, cancel),
            end,
            cut.At(partition),
            ForkSearch.IsCompacted(topic))));
        return cut with { Offsets = [.. offsets] };
    }

    public async Task<string?> OpenAsync(FederatedTopic topic, int partitions, CancellationToken cancel)
    {
        var open = new MirrorEffect.OpenCopy(topic.ClusterName, 0, topic.HomeId!.Value, partitions, topic.Home, topic.FencingEpoch, topic.Configs);
        var opened = (MirrorInput.CopyOpened)await process.CallAsync<MirrorInput>(_broker.Address, respond => _broker.OpenMirror(open, respond));
        return opened.Error == ErrorCode.None ? null : opened.Text;
    }

    public async Task<AppendAnswer> AppendAsync(RegionCall.AppendRecords append, CancellationToken cancel)
    {
        var (topic, records) = (append.Topic, append.Records.ToArray());
        var request = new MirrorEffect.Append(
            topic.ClusterName, topic.HomeId!.Value, append.Partition, 0, topic.FencingEpoch, append.LogStart, append.CompleteFrom, [new BatchPayload(records, default)]);
        var done = (MirrorInput.AppendDone)await process.CallAsync<MirrorInput>(_broker.Address, respond => _broker.AppendMirrored(request, respond));
        return new(done.Error, done.Text, done.LogEnd);
    }

    /// <summary>Copies one part after the other, so that faults can interrupt the copy.</summary>
    public async Task<string?> KeepAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel)
    {
        while (true)
        {
            var (isComplete, refusal) = await process.CallAsync<(bool, string?)>(_broker.Address, respond => _broker.Keep(topic, fork, respond));
            if (isComplete || refusal is not null)
            {
                return refusal;
            }
        }
    }

    /// <summary><see cref="ForkMerge"/> speaks the Kafka protocol. This appends all batches of the fork, also those that the topic has.</summary>
    public async Task<ReconciledRange> ReconcileAsync(FederatedTopic topic, TopicFork fork, OffsetRange range, IRegionPeer keeper, CancellationToken cancel)
    {
        var other = Array.Find(process.World.Brokers, broker => broker.Id == fork.Region)!;
        var records = await process.CallAsync<byte[]?>(other.Address, respond => respond(other.ReadFork(fork.IdOf(topic), range)))
            ?? throw new IOException($"{fork.Region} lacks records of {fork.Topic}");
        var error = await process.CallAsync<ErrorCode>(_broker.Address, respond => _broker.AppendFork(topic, range.Partition, records, respond));
        return error == ErrorCode.None ? new(range.Partition, range.To - range.From, 0) : throw new IOException($"the home refuses the records of {fork.Topic}: {error}");
    }

    /// <summary>The checks still read the fork's topic.</summary>
    public Task<string?> DiscardAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel) => Task.FromResult<string?>(null);

    public Task<string?> DeleteAsync(Guid topicId, CancellationToken cancel) => process.CallAsync<string?>(_broker.Address, respond =>
    {
        Invariant.Require("N2", !Array.Exists(process.World.Topics, topic => topic.Id == topicId && !topic.IsDeleted), $"{_broker} deletes a topic that nobody has deleted");
        _broker.DeleteTopic(topicId);
        respond(null);
    });

    /// <summary><see cref="Federation.Control.Tenants.Removal.ClusterSweep"/> speaks the Kafka protocol. Like that, this lists the topics, and deletes them by their ids.</summary>
    public async Task<RemovedRemains> SweepAsync(CancellationToken cancel)
    {
        var ids = await process.CallAsync<Guid[]>(
            _broker.Address, respond => respond([.. _broker.Partitions.Topics.OrderBy(static topic => topic.Name, StringComparer.Ordinal).Select(static topic => topic.Id)]));
        foreach (var id in ids)
        {
            await DeleteAsync(id, cancel);
        }

        _broker.HasDeletedTenant = false;
        return new(ids.Length, Groups: 0);
    }

    public async Task GrantAsync(Func<Task<IReadOnlyList<Guid>>> renew, TimeSpan duration, CancellationToken cancel)
    {
        var (incarnation, begin) = await process.CallAsync<(Guid, Instant)>(
            _broker.Address, respond => respond((_broker.Partitions.Lease.Incarnation, _broker.Partitions.Lease.Now)));
        var topics = await renew();
        await process.CallAsync<bool>(_broker.Address, respond =>
        {
            _broker.Partitions.Lease.Grant(incarnation, begin + duration, topics);
            respond(true);
        });
    }
}
