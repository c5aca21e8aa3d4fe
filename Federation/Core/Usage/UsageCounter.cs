using Kernel.Ids;

namespace Federation.Core.Usage;

/// <summary>Counts usage into a sheet for each day. Not thread-safe.</summary>
/// <param name="run">Differs from that of every other counter.</param>
public sealed class UsageCounter(RegionId region, Guid run)
{
    private UsageSheet? _sheet;
    private int _sheets;

    /// <summary>The day in UTC of a time in milliseconds since the Unix epoch.</summary>
    public static DateOnly DayOf(long wallMs) => DateOnly.FromDateTime(DateTimeOffset.FromUnixTimeMilliseconds(wallMs).UtcDateTime);

    /// <summary>Adds traffic, or notes what is stored. Returns the new version of the day's sheet; null if nothing has changed.</summary>
    public UsageSheet? Add(IEnumerable<(string Tenant, TenantUsage Usage)> used, long wallMs)
    {
        // If the clock is set back to an earlier day, that day gets another sheet.
        if (_sheet is null || _sheet.Id.Day != DayOf(wallMs))
        {
            _sheet = new(new(DayOf(wallMs), region.Name, $"{run:N}-{++_sheets}"), Version: 0, new Dictionary<string, TenantUsage>());
        }

        var (tenants, isChanged) = (_sheet.Tenants.ToDictionary(StringComparer.Ordinal), false);
        foreach (var (tenant, usage) in used)
        {
            var before = tenants.GetValueOrDefault(tenant, TenantUsage.None);
            if (before.Then(usage) is var after && after != before)
            {
                (tenants[tenant], isChanged) = (after, true);
            }
        }

        return isChanged ? _sheet = _sheet with { Version = _sheet.Version + 1, Tenants = tenants } : null;
    }
}
