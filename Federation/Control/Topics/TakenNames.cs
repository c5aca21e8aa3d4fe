using System.Net.Sockets;
using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Wire;

namespace Federation.Control.Topics;

/// <summary>The regions that cannot have the mirror of a new topic, because they have a topic with its name. Immutable.</summary>
/// <param name="taken">With that topic's id; null if the region does not say.</param>
internal sealed class TakenNames(FederationImage image, TenantId tenant, IReadOnlyList<(RegionId Region, Guid? Id)> taken)
{
    // A region that does not answer gets its mirror later, or reports why it cannot.
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(3);

    /// <summary>Asks the regions of a topic's mirrors. If the ledger has the name, they may have its replicas, and are not asked.</summary>
    public static async Task<TakenNames> ReadAsync(FederationImage image, FederatedTopic topic, ControlOptions options, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(Limit, options.Clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        var isKnown = image.Topics.ContainsKey(topic.ClusterName) || image.Leftovers.Any(leftover => leftover.Name == topic.ClusterName);
        var peers = topic.Mirrors.Select(options.PeerOf).OfType<IRegionPeer>().Where(_ => !isKnown).ToList();
        var verdicts = await Task.WhenAll(peers.Select(peer => AskAsync(peer, topic, both.Token))).ConfigureAwait(false);
        return new(image, topic.Tenant, [.. peers.Zip(verdicts).Where(static one => one.Second?.Error == ErrorCode.TopicAlreadyExists).Select(static one => (one.First.Region, one.Second!.TopicId))]);
    }

    /// <summary>The refusal; null if there is none. An adopted topic may have mirrors already, if the ledger is from a backup. They have its id.</summary>
    /// <param name="home">The answer of the home's region.</param>
    public ControlOutcome? WhyRefused(TopicVerdict home) => taken
        .Where(other => home.Error == ErrorCode.None || (other.Id is { } id && home.TopicId is { } own && id != own))
        .Select(other => new ControlOutcome(
            FederationError.Conflict,
            $"{ClusterFindings.PlaceOf(image, other.Region, tenant)} has another topic with this name, so it cannot have the mirror: save its records, and delete it there first",
            null,
            true))
        .FirstOrDefault();

    private static async Task<TopicVerdict?> AskAsync(IRegionPeer peer, FederatedTopic topic, CancellationToken cancel)
    {
        try
        {
            return (await peer.ReportAsync(cancel).ConfigureAwait(false)).SilentSinceMs is not null ? null
                : await peer.TryTopicAsync(topic with { Home = peer.Region, Failover = FailoverMode.Manual }, cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            return null;
        }
    }
}
