using System.Net.Sockets;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Protocol.Contracts.Control;
using Protocol.Wire;

namespace Federation.Control.Regions;

/// <summary>The regions' mirrors, as far as moves of topics' homes need to know them.</summary>
public interface IMirrorView
{
    /// <summary>Every partition that a region mirrors, as this process last heard from that region. Does not wait for other machines.</summary>
    IReadOnlyList<PartitionMirrorStatus> StatusOf(RegionId region);

    /// <summary>What the region's gateways know about homes in other regions, as this process last heard from that region; null if it is not known.</summary>
    GatewayReport? GatewaysOf(RegionId region) => null;

    /// <summary>Asks a region for its present report. Returns when it has answered, or after a time limit.</summary>
    Task RefreshAsync(RegionId region, CancellationToken cancel) => Task.CompletedTask;

    /// <summary>Asks a topic's home why its cluster cannot become a mirror. Returns null if it can, or if the region does not answer.</summary>
    /// <param name="to">The region that would be the topic's new home.</param>
    Task<string?> WhyNoMirrorAsync(FederatedTopic topic, RegionId to, CancellationToken cancel) => Task.FromResult<string?>(null);

    /// <summary>Asks a region whether its cluster has a topic. Returns null if the region or its cluster does not answer.</summary>
    Task<bool?> HasTopicAsync(FederatedTopic topic, RegionId region, CancellationToken cancel) => Task.FromResult<bool?>(true);

    /// <summary>Reads a region's groups, of one tenant or of all. Throws <see cref="IOException"/> if the region does not answer.</summary>
    Task<GroupList> ReadGroupsAsync(RegionId region, string? tenant, CancellationToken cancel) => Task.FromResult(new GroupList([], []));

    /// <inheritdoc cref="IRegionPeer.ReadReplicasAsync"/>
    Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(RegionId region, IReadOnlyList<Guid> topics, CancellationToken cancel) =>
        Task.FromResult<IReadOnlyList<ReplicaState>?>(null);
}

/// <summary>Reads the mirrors from the regions' last reports.</summary>
internal sealed class PeerMirrors(Func<RegionId, IRegionPeer?> peerOf) : IMirrorView
{
    public IReadOnlyList<PartitionMirrorStatus> StatusOf(RegionId region) => peerOf(region)?.Latest.Mirrors ?? [];

    public GatewayReport? GatewaysOf(RegionId region) => peerOf(region)?.Latest.Gateways;

    public Task<IReadOnlyList<ReplicaState>?> ReadReplicasAsync(RegionId region, IReadOnlyList<Guid> topics, CancellationToken cancel) =>
        (peerOf(region) ?? throw new IOException($"{region} does not run")).ReadReplicasAsync(topics, cancel);

    public Task<GroupList> ReadGroupsAsync(RegionId region, string? tenant, CancellationToken cancel) =>
        (peerOf(region) ?? throw new IOException($"{region} does not run")).ReadGroupsAsync(tenant, name: null, cancel);

    public async Task RefreshAsync(RegionId region, CancellationToken cancel)
    {
        if (peerOf(region) is { } peer)
        {
            await peer.ReportAsync(cancel).ConfigureAwait(false);
        }
    }

    public async Task<string?> WhyNoMirrorAsync(FederatedTopic topic, RegionId to, CancellationToken cancel)
    {
        if (peerOf(topic.Home) is not { } peer)
        {
            return null;
        }

        try
        {
            var verdict = await peer.TryTopicAsync(topic with { Home = to }, cancel).ConfigureAwait(false);
            return verdict.Error == ErrorCode.UnsupportedVersion ? verdict.Message : null;
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return null;
        }
    }

    public async Task<bool?> HasTopicAsync(FederatedTopic topic, RegionId region, CancellationToken cancel)
    {
        if (peerOf(region) is not { } peer)
        {
            return null;
        }

        try
        {
            // Before a cluster checks anything else of a new topic, it refuses a name that it has.
            var verdict = await peer.TryTopicAsync(topic with { Home = region, Failover = FailoverMode.Manual }, cancel).ConfigureAwait(false);
            return verdict.Error switch
            {
                ErrorCode.TopicAlreadyExists => true,

                // The cluster has no controller at the moment, or it cannot write.
                ErrorCode.RequestTimedOut or ErrorCode.KafkaStorageError => null,
                _ => false,
            };
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            return null;
        }
    }
}
