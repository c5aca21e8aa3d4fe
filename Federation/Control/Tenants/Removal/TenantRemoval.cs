using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Hosting;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants.Removal;

/// <summary>Deletes a tenant and reports what was removed.</summary>
internal static class TenantRemoval
{
    /// <summary>Less than the minute that `fed` waits.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(40);

    /// <summary>
    /// Returns when all regions have removed the tenant, or after a time limit with the regions that have not. For a tenant that was deleted earlier, reports how far
    /// the regions are.
    /// </summary>
    public static async Task<TenantOutcome<TenantRemovalResource>> RunAsync(IControlLedger ledger, string tenant, bool withTopics, Clock clock, CancellationToken cancel)
    {
        var before = ledger.Image;
        var reply = before.Tenants.Find(tenant) is { State: TenantState.Deleted, IsSweepHeld: false } ? new(FederationError.None)
            : await ledger.ExecuteAsync(new FederationCommand.DeleteTenant(tenant, withTopics), cancel).ConfigureAwait(false);
        if (reply.Error != FederationError.None || before.Tenants.Find(tenant) is not { } account)
        {
            return new(reply.Error, reply.Message, null);
        }

        using var late = new CancellationTokenSource(Patience, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            await ledger.UntilAsync(image => Pending(image, tenant).Length == 0, both.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // The report names the regions.
        }

        var after = ledger.Image;
        var mirrors = Core.Importing.ImportRules.OwnedBy(before, tenant).Where(static cluster => cluster.IsForMirrors).ToList();
        return new(FederationError.None, null, new TenantRemovalResource
        {
            Tenant = tenant,
            Topics = [.. before.Topics.Values.Where(topic => topic.Tenant == account.Id).Select(static topic => topic.Name)],
            Credentials = [.. account.Credentials.Keys],
            Acls = account.Acls.All.Count,
            Quotas = before.Quotas.Values.Count(quota => quota.Tenant == tenant),
            Regions = [.. after.Tenants.Find(tenant)!.Removed.Select(static region => new RegionRemovalResource(region.Key, region.Value.Topics, region.Value.Groups))],
            Released = Core.Importing.ImportRules.OriginOf(before, tenant) is { } origin
                && before.PlacementOf(origin.Region, tenant) == origin.Name ? origin.Name : null,
            ReleasedMirrorClusters = mirrors.Count > 0 ? [.. mirrors.Select(static cluster => cluster.Name)] : null,
            Pending = Pending(after, tenant),
        });
    }

    /// <summary>Regions whose clusters may still have topics or groups of the tenant.</summary>
    private static string[] Pending(FederationImage image, string tenant) =>
        image.Tenants.Find(tenant) is { State: TenantState.Deleted } account ? [.. TenantRules.AwaitedRegions(image, account)] : [];
}
