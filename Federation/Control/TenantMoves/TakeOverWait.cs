using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.TenantMoves;
using Kernel.Ids;

namespace Federation.Control.TenantMoves;

/// <summary>
/// Waits until a region has carried out the take-overs that the ledger has. Before that, local topics refuse writes with an error
/// after which producers do not retry. Thread-safe; keeps no state.
/// </summary>
internal sealed class TakeOverWait(IFederationView ledger, ControlOptions options)
{
    /// <summary>The copy that a tenant is taking over; null if there is none.</summary>
    public static OldCopy? CopyOf(FederationImage image, RegionId region, string tenant) =>
        image.OldCopyOn(image.ClusterOf(region, new(tenant)), tenant);

    /// <summary>Returns a sentence for each of these tenants whose take-over has not ended in time.</summary>
    public async Task<string[]> UnfinishedAsync(RegionId region, string[] tenants, CancellationToken cancel)
    {
        string[] Waiting(FederationImage image) => Array.FindAll(tenants, tenant => CopyOf(image, region, tenant) is not null);

        await ledger.UntilOrLateAsync(image => Waiting(image) is [], options.Patience, options.Clock, cancel).ConfigureAwait(false);
        return Array.ConvertAll(Waiting(ledger.Image), tenant =>
            $"the topics of tenant {tenant} may still refuse writes. {region} keeps trying, and `fed tenant moves` shows when it is done");
    }
}
