using System.Globalization;
using Federation.Control.Measurements;
using Federation.Core.Health;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Usage;
using Protocol.Contracts.Control;

namespace Federation.Control.Usage;

/// <summary>Answers `fed usage` from this node's sheets, after it has fetched the newest ones. So a region that does not answer lacks only what was not copied. Thread-safe.</summary>
internal sealed class UsageReports(ControlOptions options)
{
    /// <param name="month">Its first day; null for the present month.</param>
    /// <param name="isTotal">Whether a row is the whole month, and not a day.</param>
    /// <param name="byRegion">Whether a row is one region, and not the sum of all.</param>
    public async Task<UsageReport> ReportAsync(
        TenantDirectory tenants, DateOnly? month, Audience audience, bool isTotal, bool byRegion, CancellationToken cancel)
    {
        var folder = options.Usage ?? throw new IOException("this process keeps no usage");
        var today = UsageCounter.DayOf(options.Clock.WallMs);
        var first = month ?? new(today.Year, today.Month, 1);
        var days = Enumerable.Range(0, DateTime.DaysInMonth(first.Year, first.Month)).Select(first.AddDays).ToList();
        var name = first.ToString("yyyy-MM", CultureInfo.InvariantCulture);

        // A damaged file is noticed when it is read. Then the copy of another region replaces it.
        days.ForEach(day => folder.SumOf(day));
        var regions = await RegionAnswers.AskAsync(
            options, audience, async region => new() { Problem = await UsageCopies.FetchAsync(folder, region, first, days[^1], cancel).ConfigureAwait(false) }).ConfigureAwait(false);

        var rows = days.SelectMany(day => RowsOf(day, isTotal ? name : day.ToString("yyyy-MM-dd", CultureInfo.InvariantCulture)))
            .AggregateBy(static row => row.Key, TenantUsage.None, static (sum, row) => sum.Then(row.Value))
            .Select(static row => new UsageRow(
                row.Key.Period, row.Key.Tenant, row.Key.Region, row.Value.BytesIn, row.Value.RecordsIn, row.Value.BytesOut,
                row.Value.StoredBytes, row.Value.RemoteBytes)
            {
                LinkBytes = row.Value.LinkBytes,
                ZoneBytes = row.Value.ZoneBytes,
            })
            .OrderBy(static row => row.Tenant, StringComparer.Ordinal).ThenBy(static row => row.Period, StringComparer.Ordinal).ThenBy(static row => row.Region, StringComparer.Ordinal);
        UsageRow[] sorted = [.. rows];
        var damaged = folder.Damaged(first, days[^1]).Select(sheet => new UnknownRegion(sheet.Id.Region, audience.Tenants is null ? sheet.Problem : "some of its usage cannot be read"));
        return new(name, sorted, [.. regions.Unknown.Union(damaged)]);

        IEnumerable<KeyValuePair<(string Period, string Tenant, string? Region), TenantUsage>> RowsOf(DateOnly day, string period) =>
            folder.SumOf(day).Select(row => (Tenant: UsageNames.LabelOf(tenants, row.Key.Tenant, day), row.Key.Region, row.Value))
                .Where(row => audience.Sees(row.Tenant))
                .AggregateBy(
                    row => (Period: period, row.Tenant, Region: byRegion ? row.Region : null),
                    TenantUsage.None,
                    static (sum, row) => sum.Plus(row.Value));
    }
}
