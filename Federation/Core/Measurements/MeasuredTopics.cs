using Kernel;

namespace Federation.Core.Measurements;

/// <summary>Decides which topics, partitions and tenants get metrics. Clients choose how many topics there are, so their number is limited here. Pure.</summary>
public static class MeasuredTopics
{
    /// <summary>As many as the limits allow, the heaviest first. Tenants take turns, so that one with many topics does not displace the others.</summary>
    public static IReadOnlyList<T> Choose<T>(IEnumerable<T> all, Func<T, string> tenantOf, Func<T, long> weightOf) =>
    [
        .. all.OrderByDescending(weightOf).GroupBy(tenantOf).SelectMany(static tenant => tenant.Take(Limits.MaxMeasuredTopicsPerTenant).Index())
            .OrderBy(static one => one.Index).Take(Limits.MaxMeasuredTopics).Select(static one => one.Item),
    ];
}
