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

    /// <summary>
    /// Why a topic of a restored ledger is not deleted: another topic with its name would stay. Null if its home has it, or if no region
    /// reports such a topic.
    /// </summary>
    public static async Task<ControlOutcome?> WhyNotDeletedAsync(
        FederationImage image, FederatedTopic? topic, ControlOptions options, CancellationToken cancel)
    {
        if (topic is not { ReservedEpoch: > 0, HomeId: { } id })
        {
            return null;
        }

        using var late = new CancellationTokenSource(Limit, options.Clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        if (await HasTopicAsync(options.PeerOf(topic.Home), id, both.Token).ConfigureAwait(false) == true)
        {
            return null;
        }

        foreach (var peer in topic.Mirrors.Prepend(topic.Home).Select(options.PeerOf).OfType<IRegionPeer>())
        {
            if (await AskAsync(peer, topic, both.Token).ConfigureAwait(false) is { Error: ErrorCode.TopicAlreadyExists }
                && await HasTopicAsync(peer, id, both.Token).ConfigureAwait(false) == false)
            {
                var why = $"{ClusterFindings.PlaceOf(image, peer.Region, topic.Tenant)} has another topic with this name than the control "
                    + $"ledger, and it is not deleted. {RepairRules.AdoptionFirst(topic)}Delete it on that cluster";
                return new(FederationError.Conflict, why, null, true);
            }
        }

        return null;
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

    /// <summary>Whether a region's cluster has the topic with this id; null if it does not answer, or cannot tell.</summary>
    public static async Task<bool?> HasTopicAsync(IRegionPeer? peer, Guid id, CancellationToken cancel)
    {
        try
        {
            return peer is not null && await peer.ReadReplicasAsync([id], cancel).ConfigureAwait(false) is { } found
                ? found.Count > 0 : null;
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            return null;
        }
    }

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
