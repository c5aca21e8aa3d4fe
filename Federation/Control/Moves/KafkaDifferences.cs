using System.Collections.Immutable;
using Federation.Control.Regions;
using Federation.Core.Bundles;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;

namespace Federation.Control.Moves;

/// <summary>Says which guarantees a change would lack, because a region has the topic on Apache Kafka. Commands print that before they act. Keeps no state.</summary>
internal static class KafkaDifferences
{
    private static readonly Guarantee[] OfMirror = [Guarantee.EqualBytes, Guarantee.FencingAtBroker, Guarantee.Forks];
    private static readonly Guarantee[] OfMove = [Guarantee.FencingAtBroker];
    private static readonly Guarantee[] OfFailover = [.. OfMove, Guarantee.Forks];

    /// <summary>For new mirrors of a tenant in some regions. Those that do not answer are left out.</summary>
    public static async Task<string[]> OfMirrorsAsync(TenantId tenant, IEnumerable<IRegionPeer> regions, CancellationToken cancel)
    {
        var answers = await Task.WhenAll(regions.Select(async peer => (peer.Region, IsKafka: await IsKafkaAsync(tenant, peer, cancel).ConfigureAwait(false)))).ConfigureAwait(false);
        return Describe(answers.Where(static answer => answer.IsKafka).Select(static answer => answer.Region), OfMirror);
    }

    /// <summary>For a change of some topics' homes. It asks no region, so it does not delay a failover.</summary>
    /// <param name="to">The new home; null if any mirror may become it.</param>
    public static string[] OfMoves(IEnumerable<FederatedTopic> topics, string? to, bool isFailover) =>
    [
        .. OfClusters(topics, to, isFailover),
        .. topics.Where(topic => isFailover && topic.IsCommitLog).Select(CutRules.WhyNoCut).OfType<string>().Distinct(),
    ];

    private static string[] OfClusters(IEnumerable<FederatedTopic> topics, string? to, bool isFailover) => Describe(
        topics.Where(topic => topic.Home.Name != to).SelectMany(topic => topic.Mirrors.Where(mirror => mirror.Name == (to ?? mirror.Name)).Append(topic.Home).Where(topic.IsOnKafka)),
        isFailover ? OfFailover : OfMove);

    private static string[] Describe(IEnumerable<RegionId> regions, Guarantee[] guarantees) =>
        string.Join(", ", regions.Select(static region => region.Name).Distinct().Order(StringComparer.Ordinal)) is { Length: > 0 } names
            ? Array.ConvertAll(guarantees, guarantee => $"{names}: {ClusterAbilities.Of(ClusterKind.ApacheKafka).WhyNot(guarantee)}") : [];

    /// <summary>A region accepts a mirror with a remark only if it is on Apache Kafka.</summary>
    public static async Task<bool> IsKafkaAsync(TenantId tenant, IRegionPeer peer, CancellationToken cancel)
    {
        // The home is any other region.
        var probe = new FederatedTopic(tenant, $"{Guid.NewGuid():N}", Partitions: 1, new(peer.Region.Name == "a" ? "b" : "a"), [peer.Region], FencingEpoch: 1, ImmutableSortedDictionary<string, string>.Empty);
        try
        {
            return peer.Latest is { SilentSinceMs: null } && await peer.TryTopicAsync(probe, cancel).ConfigureAwait(false) is { Error: ErrorCode.None, Message: not null };
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            return false;
        }
    }
}
