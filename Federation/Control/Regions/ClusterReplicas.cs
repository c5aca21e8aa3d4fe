using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Core.ApacheKafka;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Hosting;
using Kernel.Ids;
using Protocol.Wire;

namespace Federation.Control.Regions;

/// <summary>Answers other regions' questions about the replicas on a cluster of either kind. Throws <see cref="IOException"/> if the cluster does not answer. Thread-safe.</summary>
internal sealed class ClusterReplicas(RegionId region, IControlLedger ledger, IHomeCluster cluster, Clock clock)
{
    private readonly RegionEffects _effects = new(ledger, clock) { Region = region, Cluster = cluster };

    /// <inheritdoc cref="IRegionPeer.ReadReplicasAsync"/>
    public async Task<IReadOnlyList<ReplicaState>?> ReadAsync(IReadOnlyList<Guid> topics, CancellationToken cancel) =>
        (IReadOnlyList<ReplicaState>?)await _effects.CarryOutAsync(new RegionCall.ReadReplicas(null, topics), cancel).ConfigureAwait(false);

    /// <summary>
    /// Whether the kind of cluster allows a replica of a topic. Null if the region is the home, and its cluster has to be asked next. The message of an accepted mirror says
    /// how it differs from one on Federation's brokers.
    /// </summary>
    public async Task<TopicVerdict?> TryAsync(FederatedTopic topic, CancellationToken cancel)
    {
        var kind = await cluster.KindAsync(cancel).ConfigureAwait(false);
        var abilities = ClusterAbilities.Of(kind);
        var why = abilities.WhyNoReplica(topic, isInBundle: false);
        if (why is null && kind == ClusterKind.ApacheKafka && topic.Home != region && topic.IsCompacted())
        {
            await RegionDriver.RunAsync(_ => GapSupport.Ask(refusal => why = refusal), _effects, clock, cancel).ConfigureAwait(false);
        }

        return why is not null ? new(ErrorCode.UnsupportedVersion, why, 0) : topic.Home == region ? null : new(ErrorCode.None, abilities.WhyNot(Guarantee.EqualBytes), 0);
    }
}
