using Federation.Clusters;
using Federation.Control.Moves;
using Federation.Control.Regions;
using Federation.Core.ApacheKafka;
using Federation.Core.Connections;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;
using Protocol.Contracts.Quotas;
using Protocol.Wire;

namespace Tests.Simulation.Kafka;

/// <summary>A region's control node, as a process reaches it over the network.</summary>
internal sealed class KafkaPeer(KafkaNode caller, KafkaNode node) : IRegionPeer
{
    private const int LimitMs = 1_500;

    public RegionId Region => node.Id;

    public RegionReport Latest { get; private set; } = RegionReport.Unreachable("it has not answered yet");

    public async ValueTask<RegionReport> ReportAsync(CancellationToken cancel)
    {
        try
        {
            return Latest = await caller.CallAsync<RegionReport>(node.Address, respond => respond(new([.. node.Mirrors], new Dictionary<string, string?>(), [])));
        }
        catch (IOException e)
        {
            return Latest = RegionReport.Unreachable(e.Message);
        }
    }

    public Task<TopicVerdict> TryTopicAsync(FederatedTopic topic, CancellationToken cancel) => RelayAsync(async () => await node.Replicas.TryAsync(topic, default)
        ?? new(await node.AskKafkaAsync(model => model.Topics.ContainsKey(topic.ClusterName)) ? ErrorCode.TopicAlreadyExists : ErrorCode.None, null, 0));

    public Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(IReadOnlyList<Guid> topics, CancellationToken cancel) => RelayAsync(() => node.Replicas.ReadAsync(topics, default));

    public Task<(byte[] Records, long From)> ReadForkAsync(string fork, int partition, long offset, CancellationToken cancel) => RelayAsync(async () =>
        await node.AskKafkaAsync<(byte[], long)?>(model => model.Find(fork, partition) is not { } log ? null : offset < log.Start ? ([], log.Start) : (log.Read(offset, 3).Batches, offset))
        ?? throw new IOException($"{Region} lacks partition {partition}"));

    /// <summary>The control node knows what the region's processes have reported. One that does not run reports nothing.</summary>
    public Task<IReadOnlyList<string>> AwaitLedgerAsync(long version, CancellationToken cancel) => caller.CallAsync<IReadOnlyList<string>>(
        node.Address,
        respond =>
        {
            void Check()
            {
                if (node.World.Nodes.All(other => other.Region != node.Region || (other.IsRunning && other.Fence.SettledVersion >= version)))
                {
                    respond([]);
                }
            }

            Array.ForEach([0, 30, 100, 400, 1_000], delayMs => node.After(delayMs, Check));
        },
        LimitMs);

    public Task<byte[]> ShareQuotasAsync(byte[] request, CancellationToken cancel) => throw new NotSupportedException();

    public Task<IReadOnlyList<BucketUsage>> ReadUsageAsync(string tenant, CancellationToken cancel) => throw new NotSupportedException();

    public Task<GroupList> ReadGroupsAsync(string? tenant, string? name, CancellationToken cancel) =>
        Task.FromResult(new GroupList([], []));

    public Task NoteGatewaysAsync(string node, IReadOnlyList<ConnectedClients> clients, IReadOnlyList<AcknowledgedEnd>? acknowledged, CancellationToken cancel) =>
        throw new NotSupportedException();

    public Task WaitUntilMirroredAsync(FederatedTopic topic, CancellationToken cancel) => throw new NotSupportedException();

    /// <summary>If the control node fails to answer, the caller gets no answer.</summary>
    private Task<T> RelayAsync<T>(Func<Task<T>> ask) => caller.CallAsync<T>(node.Address, respond => node.World.Watch(AnswerAsync(ask, respond)), LimitMs);

    private static async Task AnswerAsync<T>(Func<Task<T>> ask, Action<T> respond)
    {
        try
        {
            respond(await ask());
        }
        catch (IOException)
        {
        }
    }
}

/// <summary>The region's cluster, as its control node reaches it. The calls for Federation's brokers are never made.</summary>
internal sealed class ModelCluster(KafkaNode node) : IHomeCluster, IKafkaBrokers
{
    public Task<ClusterKind> KindAsync(CancellationToken cancel) => Task.FromResult(ClusterKind.ApacheKafka);

    public IKafkaBrokers OpenKafka() => this;

    public Task<object> SendAsync(KafkaCall request, CancellationToken cancel) => node.SendAsync(request);

    public ValueTask DisposeAsync() => default;

    public Task<string?> DeleteAsync(Guid topicId, CancellationToken cancel) => node.AskKafkaAsync(model => model.Delete(topicId) == ErrorCode.None ? null : "it is gone");

    public Task<int> PartitionsAsync(Guid topicId, CancellationToken cancel) => throw new NotSupportedException();

    public Task<HomeAnswer> AlterHomeAsync(Guid topicId, HomeTask task, IReadOnlyList<OffsetRange> cuts, CancellationToken cancel) => throw new NotSupportedException();

    public Task<ReplicaCut> CompareAsync(FederatedTopic topic, ReplicaCut cut, IReadOnlyList<long> ends, IRegionPeer home, CancellationToken cancel) => throw new NotSupportedException();

    public Task<string?> KeepAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel) => throw new NotSupportedException();

    public Task<ReconciledRange> ReconcileAsync(FederatedTopic topic, TopicFork fork, OffsetRange range, IRegionPeer keeper, CancellationToken cancel) => throw new NotSupportedException();

    public Task<string?> DiscardAsync(FederatedTopic topic, TopicFork fork, CancellationToken cancel) => throw new NotSupportedException();
}
