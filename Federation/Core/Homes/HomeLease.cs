using Kernel.Ids;

namespace Federation.Core.Homes;

/// <summary>Who decides that a topic's home is lost.</summary>
public enum FailoverMode
{
    /// <summary>An operator, with `fed failover`. The home accepts writes also while it does not reach the control nodes.</summary>
    Manual,

    /// <summary>The control quorum. The home accepts writes only while its region has a lease.</summary>
    Auto,
}

/// <summary>
/// A region's lease: it may accept writes for topics with <see cref="FailoverMode.Auto"/>. A region renews its lease with a record in the control ledger, so a
/// region without a majority of the control nodes cannot renew it. The lease begins before the region sends the request, and all times are on monotonic clocks.
/// <see cref="Writes"/> and <see cref="Duration"/> grow with <see cref="Regions.RoundTrip"/>.
/// </summary>
public static class HomeLease
{
    /// <summary>How often a region renews its lease.</summary>
    public static readonly TimeSpan RenewEvery = TimeSpan.FromSeconds(1);

    /// <summary>How long a region's brokers accept writes after the beginning of the lease. An election of a control leader is shorter.</summary>
    public static readonly TimeSpan Writes = TimeSpan.FromSeconds(5);

    /// <summary>How long control waits after it has seen a renewal. It is longer than <see cref="Writes"/>, because clocks may differ in speed, by up to 20 %.</summary>
    public static readonly TimeSpan Duration = TimeSpan.FromSeconds(6);

    /// <summary>The ids of the topics that a region's lease is for.</summary>
    public static IReadOnlyList<Guid> TopicsOf(FederationImage image, RegionId region) =>
        [.. image.Topics.Values.Where(topic => topic.Failover == FailoverMode.Auto && topic.Home == region && topic.HomeId is not null).Select(topic => topic.HomeId!.Value)];
}
