using Federation.Core.Bundles;
using Kernel.Machines;
using static Federation.Core.Homes.MoveRules;

namespace Federation.Core.Homes;

/// <summary>Rules for leases and for topics with automatic failover. A part of <see cref="FederationLedger"/>. Pure.</summary>
internal static class LeaseRules
{
    public const string NoMirror = "automatic failover needs a mirror in another region";
    public const string ModeChanged = "its failover mode was changed";

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederationCommand.RenewLease renew) =>
        !image.Regions.ContainsKey(renew.Region) ? Refuse(FederationError.Invalid, image.UnknownRegion(renew.Region))
        : image.FindCluster(renew.Cluster ?? renew.Region) is { } cluster && cluster.Region.Name == renew.Region
            ? new([new FederationRecord.LeaseRenewed(cluster.Name)], new FederationReply(FederationError.None))
        : Refuse(FederationError.Invalid, Clusters.ClusterRules.Unknown(image, renew.Cluster));

    public static Decision<FederationRecord, FederationReply> Decide(FederationImage image, FederatedTopic topic, FederationCommand.SetFailover set, Now now)
    {
        if (set.Mode == topic.Failover)
        {
            return Unchanged(topic);
        }

        if (set.Mode == FailoverMode.Auto && ActiveActiveTopic.WholeOf(image, topic.Tenant, topic.Name) is { } whole)
        {
            return Refuse(FederationError.Invalid, $"topic {topic.Name} is a region's part of the active-active topic {whole}, which other regions write to in any case");
        }

        if (set.Mode == FailoverMode.Auto && topic.Mirrors.IsEmpty)
        {
            return Refuse(FederationError.Invalid, NoMirror);
        }

        if (set.Mode == FailoverMode.Auto
            && ApacheKafka.KafkaRules.WhyRefused(topic with { Failover = set.Mode }, image.BundleOf(topic) is not null) is { } onKafka)
        {
            return Refuse(FederationError.Invalid, onKafka);
        }

        if (topic.Move is { } move)
        {
            return Refuse(FederationError.Conflict, move.IsCancelled ? NotConfirmed(topic) : $"the home of topic {topic.Name} is moving to {move.To}; try again afterwards");
        }

        return Decided(topic, new FederationRecord.FailoverSet(set.Tenant, set.Name, set.Mode, now.WallMs));
    }

    /// <summary>
    /// The home confirms the mode as it confirms a cancelled move: its cluster accepts writes again, now under the new mode. With the higher epoch, late reports
    /// about the old mode have no effect.
    /// </summary>
    public static FederatedTopic Apply(FederatedTopic topic, FederationRecord.FailoverSet set) => topic with
    {
        Failover = set.Mode,
        FencingEpoch = topic.NextFencingEpoch,
        Move = new(topic.Home, topic.Home, MovePhase.Promoting, set.StartedMs) { Cause = ModeChanged },
    };

    public static FederationImage Apply(FederationImage image, FederationRecord.LeaseRenewed renewed) =>
        image with { Leases = image.Leases.SetItem(renewed.Region, image.Leases.GetValueOrDefault(renewed.Region) + 1) };

    /// <summary>
    /// Why a failover cannot take place now; null if it can. Control fails a leased topic over only if the home's region has not renewed its lease since
    /// control saw it end. Operators can fail over only the other topics; their commands name no lease.
    /// </summary>
    public static string? WhyNoFailover(FederationImage image, FederatedTopic topic, FederationCommand.FailOverTopic failover)
    {
        long? lease = topic.IsLeased ? image.Leases.GetValueOrDefault(image.PlacementOf(topic.Home, topic.Tenant.Name)) : null;
        return failover.Lease == lease ? null
            : failover.Lease is null ? $"control gives topic {topic.Name} another home by itself, once the lease of {topic.Home} has ended"
            : lease is null ? $"the failover of topic {topic.Name} is not automatic any more"
            : $"{topic.Home} has renewed its lease";
    }
}
