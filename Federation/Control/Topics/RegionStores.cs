using Federation.Control.Ledger;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Transport.Clusters;
using Protocol.Wire;

namespace Federation.Control.Topics;

/// <summary>Finds the regions without tiered storage. Their mirrors of a tiered topic work, but keep all records on their disks. Thread-safe; keeps no state.</summary>
internal sealed class RegionStores(IControlLedger ledger, ControlOptions options)
{
    /// <summary>False only if the region says that it has no store.</summary>
    public async Task<bool> HasAsync(FederatedTopic topic, RegionId region, CancellationToken cancel)
    {
        // The cluster only validates this topic.
        var configs = topic.Configs.Clear().Add(TieredTopics.Setting, "true").Add("cleanup.policy", "delete");
        var probe = new FederatedTopic(topic.Tenant, $"{Guid.NewGuid():N}", Partitions: 1, region, [], FencingEpoch: 1, configs);
        try
        {
            return options.PeerOf(region) is not { Latest.SilentSinceMs: null } peer || (await peer.TryTopicAsync(probe, cancel).ConfigureAwait(false)).Error != ErrorCode.InvalidConfig;
        }
        catch (Exception e) when (BrokerFailure.Is(e))
        {
            return true;
        }
    }

    /// <summary>Adds a warning for each mirror without a store to the answer about a tiered topic.</summary>
    public async Task<ControlOutcome> WarnAsync(ControlOutcome outcome, string tenant, string name, CancellationToken cancel)
    {
        if (outcome.Topic is not { } described || !TieredTopics.IsOn(described.Configs))
        {
            return outcome;
        }

        var mirrors = ActiveActiveTopic.TopicsOf(ledger.Image, tenant, name).SelectMany(static topic => topic.Mirrors.Select(region => (Topic: topic, Region: region)))
            .DistinctBy(static mirror => mirror.Region).ToList();
        var answers = await Task.WhenAll(mirrors.Select(mirror => HasAsync(mirror.Topic, mirror.Region, cancel))).ConfigureAwait(false);
        string[] warnings = [.. mirrors.Where((_, i) => !answers[i]).Select(static mirror => $"{mirror.Region} has no tiered storage, so its mirror keeps all records on its brokers' disks")];
        return warnings.Length == 0 ? outcome : outcome with { Topic = described with { Warnings = [.. described.Warnings ?? [], .. warnings] } };
    }
}
