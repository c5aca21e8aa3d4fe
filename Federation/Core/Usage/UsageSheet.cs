using Kernel.Ids;

namespace Federation.Core.Usage;

/// <summary>What a tenant has used in some time.</summary>
/// <param name="StoredBytes">The highest value in this time.</param>
/// <param name="RemoteBytes">The same for tiered storage.</param>
public sealed record TenantUsage(long BytesIn, long RecordsIn, long BytesOut, long StoredBytes, long RemoteBytes)
{
    public static readonly TenantUsage None = new(0, 0, 0, 0, 0);

    /// <summary>Sent to other regions, after compression.</summary>
    public long LinkBytes { get; init; }

    /// <summary>Sent between the zones of the region.</summary>
    public long ZoneBytes { get; init; }

    /// <summary>Together with the usage of the same place at another time, or as another process has counted it. It is the same storage, so that is not added.</summary>
    public TenantUsage Then(TenantUsage other) => Plus(other) with { StoredBytes = Math.Max(StoredBytes, other.StoredBytes), RemoteBytes = Math.Max(RemoteBytes, other.RemoteBytes) };

    /// <summary>Together with the usage of another region.</summary>
    public TenantUsage Plus(TenantUsage other) =>
        new(BytesIn + other.BytesIn, RecordsIn + other.RecordsIn, BytesOut + other.BytesOut, StoredBytes + other.StoredBytes,
            RemoteBytes + other.RemoteBytes)
        {
            LinkBytes = LinkBytes + other.LinkBytes,
            ZoneBytes = ZoneBytes + other.ZoneBytes,
        };
}

/// <summary>Identifies a sheet. Its texts are parts of a file's name.</summary>
/// <param name="Day">In UTC.</param>
/// <param name="Run">Names the <see cref="UsageCounter"/>. A process that starts again has another one.</param>
public readonly record struct SheetId(DateOnly Day, string Region, string Run)
{
    private const int MaxRunChars = 64;

    public bool IsLegal() => Region is not null && RegionId.IsLegal(Region) && Run is { Length: > 0 and <= MaxRunChars } && Run.All(static c => char.IsAsciiHexDigitLower(c) || c == '-');
}

/// <summary>The version of a sheet that a process has.</summary>
public sealed record SheetVersion(SheetId Id, long Version);

/// <summary>
/// All that one process has counted in one region on one day. Only this process writes the sheet, and each version replaces the earlier ones. So sheets can be sent and copied any
/// number of times, in any order, and nothing is counted twice. Immutable.
/// </summary>
public sealed record UsageSheet(SheetId Id, long Version, IReadOnlyDictionary<string, TenantUsage> Tenants)
{
    /// <summary>Whether a counter can have written it.</summary>
    public bool IsLegal() => Id.IsLegal() && Version > 0 && Tenants is not null && Tenants.All(static tenant =>
        NumberedTenant.Parse(tenant.Key) is not null
            && tenant.Value is { BytesIn: >= 0, RecordsIn: >= 0, BytesOut: >= 0, StoredBytes: >= 0, RemoteBytes: >= 0, LinkBytes: >= 0 }
            && tenant.Value.ZoneBytes >= 0);

    /// <summary>The usage in the sheets of one day.</summary>
    public static IReadOnlyDictionary<(string Tenant, string Region), TenantUsage> Sum(IEnumerable<UsageSheet> sheets) => sheets
        .SelectMany(static sheet => sheet.Tenants.Select(tenant => (Key: (tenant.Key, sheet.Id.Region), Usage: tenant.Value)))
        .AggregateBy(static row => row.Key, TenantUsage.None, static (sum, row) => sum.Then(row.Usage)).ToDictionary();
}
