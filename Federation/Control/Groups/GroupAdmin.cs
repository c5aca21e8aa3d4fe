using Federation.Control.Regions;
using Federation.Core.Regions;
using Hosting;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Groups;

/// <summary>Lists consumer groups over all regions: where each has members, and its committed offsets in every region. Thread-safe.</summary>
/// <param name="regions">Returns the present regions with their addresses.</param>
/// <param name="peerOf">Returns a region to send requests to; null if no process of it is known.</param>
public sealed class GroupAdmin(Func<IReadOnlyList<RegionAddresses>> regions, Func<RegionId, IRegionPeer?> peerOf, Clock clock)
{
    /// <summary>Longer than the limits of a region's own requests, which say more exactly what did not answer.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    /// <summary>The groups of all tenants, for pages.</summary>
    internal Http.RecentAnswer<GroupIndex> Recent =>
        field ??= new(async cancel => new(await ListAsync(tenant: null, name: null, cancel).ConfigureAwait(false)), static index => index.Groups.Count, clock);

    /// <summary>Queries all regions in parallel. If one does not answer in time, the result names it and has the groups of the others.</summary>
    /// <param name="tenant">The tenant whose groups to list; null for all tenants.</param>
    /// <param name="name">The tenant's name for one group; null for all groups.</param>
    public async Task<GroupList> ListAsync(string? tenant, string? name, CancellationToken cancel)
    {
        var answers = await Task.WhenAll(regions().Select(region => ReadAsync(region.Region, tenant, name, cancel))).ConfigureAwait(false);
        var groups = answers.SelectMany(static answer => answer.Groups).GroupBy(static group => (group.Tenant, group.Name), static group => group.Regions)
            .OrderBy(static group => QualifiedName.Of(group.Key.Tenant, group.Key.Name), StringComparer.Ordinal);
        return new(
            [.. groups.Select(static group => Merge(group.Key.Tenant, group.Key.Name, [.. group.SelectMany(static places => places)]))],
            [.. answers.SelectMany(static answer => answer.Troubles)]);
    }

    private static GroupResource Merge(string tenant, string name, GroupInRegion[] regions) => new()
    {
        Tenant = tenant, Name = name, IsActiveInSeveralRegions = regions.Count(static region => region.Members > 0) > 1, Regions = regions,
    };

    /// <summary>Queries one region. Does not throw: if it does not answer in time, the result says so.</summary>
    internal async Task<GroupList> ReadAsync(RegionId region, string? tenant, string? name, CancellationToken cancel)
    {
        try
        {
            var peer = peerOf(region) ?? throw new IOException("no process of the region is known");
            return await peer.ReadGroupsAsync(tenant, name, cancel).WaitAsync(Limit, clock.Provider, cancel).ConfigureAwait(false);
        }
        catch (Exception e) when (!cancel.IsCancellationRequested)
        {
            return new([], [$"the groups of {region} cannot be read: {e.Message}"]);
        }
    }
}
