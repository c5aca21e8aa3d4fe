using Federation.Control.Access;
using Federation.Control.Groups;
using Federation.Control.Http;
using Kernel;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.Control.Audit;

/// <summary>`/v1/audit`: the audit logs of all control nodes as one list.</summary>
internal static class AuditEndpoint
{
    private const int DefaultEntries = 100;

    public static void Map(WebApplication app, RegionHttpOptions options)
    {
        if (options.Audit is not { } log)
        {
            return;
        }

        app.MapMethods("/v1/audit", Reads.Methods, async (
            Caller caller, string? tenant, string? @operator, string? search, string? since, string? before, int? limit, CancellationToken cancel) =>
        {
            var count = limit is < 1 or > Limits.MaxAuditPageEntries ? throw RefusedException.Invalid($"`limit` is 1 to {Limits.MaxAuditPageEntries}") : limit ?? DefaultEntries;

            // One more entry shows whether there is another page.
            var now = options.Clock.Provider.GetUtcNow();
            var query = new AuditQuery(count + 1)
            {
                Tenants = tenant is null ? caller.Operator.Tenants : [tenant], Operator = @operator, Search = search,
                Since = Parameters.TimeOf(nameof(since), since, now), Before = Parameters.TimeOf(nameof(before), before, now),
            };
            var asking = options.AuditPeers?.ReadAsync(query, cancel) ?? Task.FromResult<AuditList[]>([]);
            var (own, others) = (log.Read(query, cancel), await asking.ConfigureAwait(false));
            var entries = query.Newest(own.Concat(others.SelectMany(static answer => answer.Entries)));

            // A deleted tenant may have had the same name.
            var tenants = options.Control.Tenants.Ledger.Image.Tenants;
            var isGap = entries.Take(count).ToLookup(static entry => entry.Method == AuditQueue.Gap);
            var shown = isGap[false].Where(entry => caller.SeesAll || entry.Time.ToUnixTimeMilliseconds() >= tenants.Find(entry.Tenant!)?.CreatedMs);
            var problems = others.SelectMany(static answer => answer.Troubles)
                .Concat(isGap[true].Select(static gap => $"entries of {gap.Region} are lost, because a disk refused them: {gap.Details}"));
            return Results.Json(new AuditList([.. shown], entries.Count > count ? entries[count - 1].Time : null, [.. problems]), AccessJson.Default.AuditList);
        }).Produces<AuditList>().For(Scope.Filtered);
    }
}
