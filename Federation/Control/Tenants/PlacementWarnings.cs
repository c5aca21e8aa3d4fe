using Federation.Control.Access;
using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Tenants;

/// <summary>
/// Warns if a request has given a home or a mirror to a region that the tenant's clients may not use. It compares the ledger before and
/// after the request, so that it covers every route. Only operators of the whole federation can make such a change.
/// </summary>
internal sealed class PlacementWarnings(IControlLedger ledger)
{
    /// <summary>Proxies limit the size of headers.</summary>
    private const int MaxWarnings = 10;

    public static string Describe(TenantAccount account, string region) =>
        $"{region} gets records of tenant {account.Id}, although its clients may use only {string.Join(", ", account.Regions)}. "
        + $"`fed policy set {account.Id} data-regions={string.Join(',', account.Regions)}` forbids that";

    public Task HandleAsync(HttpContext context, RequestDelegate next)
    {
        if (!HttpMethods.IsGet(context.Request.Method) && context.Features.Get<Caller>() is { SeesAll: true })
        {
            var before = ledger.Image;
            context.Response.OnStarting(() =>
            {
                if (context.Response.StatusCode < StatusCodes.Status300MultipleChoices)
                {
                    context.Response.Headers.Append(WarningHeader.Name, Find(before, ledger.Image).Distinct().Take(MaxWarnings).ToArray());
                }

                return Task.CompletedTask;
            });
        }

        return next(context);
    }

    private static IEnumerable<string> Find(FederationImage before, FederationImage after) =>
        from change in after.TopicsChangedSince(before)
        where change.After is not null
        let account = after.Tenants.Find(change.After!.Tenant.Name)
        from region in NewRegionsOf(change.Before, change.After!)
        where account is { Regions.IsEmpty: false } && !account.Regions.Contains(region.Name)
        select Describe(account, region.Name);

    private static IEnumerable<RegionId> NewRegionsOf(FederatedTopic? before, FederatedTopic after)
    {
        var added = after.Mirrors.Add(after.Home).Where(region => before?.IsIn(region) != true);
        var home = after.Move is { IsCancelled: false } move ? move.To : after.Home;
        return home == before?.Home ? added : added.Append(home);
    }
}
