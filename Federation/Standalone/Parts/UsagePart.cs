using Federation.Control.Usage;
using Federation.Core.Measurements;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Parts;

/// <summary>
/// Collects the traffic of this process's gateways, and keeps the usage of tenants. It starts before the gateways and the link, so that it
/// stops after them.
/// </summary>
/// <param name="take">Returns what the gateways have counted since the last call.</param>
internal sealed class UsagePart(RegionContext context, UsageFolder folder, Func<TrafficReport> take) : IRegionPart
{
    private readonly UsageKeeper _keeper = new(new(context.Region, folder, take, context.Federation.Peers.Find, context.Clock, context.Logger("usage"))
    {
        Ledger = context.Ledger,
        IsActive = () => !context.Federation.IsAcrossMachines || (context.Options.Control is not null && context.IsActive),

        // Regions in one process share the folder.
        Copied = () => context.Federation.IsAcrossMachines && context.Options.Control is not null
            ? context.Federation.Regions().Select(static region => region.Region).Where(region => region != context.Region || !context.IsActive)
            : [],
    });

    /// <inheritdoc cref="UsageKeeper.CountLinkBytes"/>
    public Action<string, long> CountLinkBytes => _keeper.CountLinkBytes;

    public ValueTask DisposeAsync() => _keeper.DisposeAsync();
}
