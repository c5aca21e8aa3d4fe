using Federation.Control.Regions;
using Federation.Core.Connections;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;
using Protocol.Contracts.Quotas;
using Protocol.Wire;

namespace Tests.Simulation.Homes;

/// <summary>A region's control node, as a process reaches it over the network.</summary>
internal sealed class RegionPeer(RegionProcess caller, RegionHost host) : IRegionPeer
{
    private const int LimitMs = 2_000;

    // Small, so that faults can interrupt a copy.
    private const int MaxReadBytes = 2_000;

    public RegionId Region => host.Id;

    public RegionReport Latest { get; private set; } = RegionReport.Unreachable("it has not answered yet");

    public async ValueTask<RegionReport> ReportAsync(CancellationToken cancel)
    {
        try
        {
            return Latest = await caller.CallAsync<RegionReport>(host.Address, respond => respond(host.Report()));
        }
        catch (IOException e)
        {
            return Latest = RegionReport.Unreachable(e.Message);
        }
    }

    public Task<TopicVerdict> TryTopicAsync(FederatedTopic topic, CancellationToken cancel) => AskAsync(async cluster =>
        new TopicVerdict(topic.Home == Region && await cluster.PartitionsAsync(topic.HomeId!.Value, cancel) > 0 ? ErrorCode.TopicAlreadyExists : ErrorCode.None, null, 0));

    public Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(IReadOnlyList<Guid> topics, CancellationToken cancel) =>
        AskAsync(cluster => cluster.ReadReplicasAsync(topics, cancel));

    public Task<(byte[] Records, long From)> ReadForkAsync(string fork, int partition, long offset, CancellationToken cancel) =>
        AskAsync(cluster => cluster.ReadAsync(fork, partition, offset, host.Ledger.Image.Topics.GetValueOrDefault(fork)?.Home == Region ? 1 : MaxReadBytes));

    public Task<byte[]> ShareQuotasAsync(byte[] request, CancellationToken cancel) => throw new NotSupportedException();

    public Task<IReadOnlyList<BucketUsage>> ReadUsageAsync(string tenant, CancellationToken cancel) => throw new NotSupportedException();

    public Task<GroupList> ReadGroupsAsync(string? tenant, string? name, CancellationToken cancel) =>
        Task.FromResult(new GroupList([], []));

    public Task NoteGatewaysAsync(string node, IReadOnlyList<ConnectedClients> clients, IReadOnlyList<AcknowledgedEnd>? acknowledged, CancellationToken cancel) =>
        throw new NotSupportedException();

    public Task NoteLedgerAsync(string node, long version, CancellationToken cancel) => throw new NotSupportedException();

    public Task<IReadOnlyList<string>> AwaitLedgerAsync(long version, CancellationToken cancel) => throw new NotSupportedException();

    public Task WaitUntilMirroredAsync(FederatedTopic topic, CancellationToken cancel) => throw new NotSupportedException();

    /// <summary>The control node asks its broker. If that fails, the caller gets no answer.</summary>
    private Task<T> AskAsync<T>(Func<RegionCluster, Task<T>> ask)
    {
        return caller.CallAsync<T>(host.Address, respond => host.World.Watch(RelayAsync(respond)), LimitMs);

        async Task RelayAsync(Action<T> respond)
        {
            try
            {
                respond(await ask(new RegionCluster(host)));
            }
            catch (IOException)
            {
            }
        }
    }
}
