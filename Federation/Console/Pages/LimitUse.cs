using Federation.WebConsole.Changes;
using Federation.WebConsole.Parts;
using Protocol.Contracts.Control;

namespace Federation.WebConsole.Pages;

/// <summary>How much of one limit is used, in all regions. Pure.</summary>
internal sealed record LimitUse(QuotaResource Quota, IReadOnlyList<QuotaUsageResource> Regions)
{
    /// <summary>A client that is held at its limit pauses only now and then, so one sample may show no pause.</summary>
    private const double NearlyAll = 0.8;

    public long PausedMs => Regions.Sum(static region => region.ThrottledMs);

    /// <summary>Of a limit that applies to each region, that of the region that uses most.</summary>
    public double Share => (Quota.Tenant.Length == 0 || Quota.Dimension is "storage" or "partitions" or "topics" or "new-connections"
        ? Regions.Select(static region => region.Used).DefaultIfEmpty().Max()
        : Regions.Sum(static region => region.Used)) / Math.Max(1.0, Quota.Rate);

    /// <summary>throttled, reached or ok.</summary>
    public string State => Regions.Any(static region => region.WaitMs > 0) || (PausedMs > 0 && Share >= NearlyAll) ? "throttled"
        : Share >= 1 && Quota.Dimension is "storage" or "partitions" or "topics" or "connections" or "new-connections" ? "reached"
        : "ok";

    /// <summary>The limit, with bytes as other figures have them.</summary>
    public string Allowed => Quota.Dimension switch { "storage" => Show.Bytes(Quota.Rate), "produce" or "fetch" => Show.ByteRate(Quota.Rate), _ => Quota.Limit };

    public string Scope => Quota switch
    {
        { Tenant: "" } => "all tenants",
        { Client: { } client } => $"client id {client}",
        { Application: "*" } => "each application",
        { Application: { } application } => $"application {application}",
        _ => "the whole tenant",
    };

    /// <summary>The command that doubles the limit.</summary>
    public FedCommand Raise => Quota.Tenant.Length == 0 ? new FedCommand("quota capacity", Doubled)
        : new FedCommand("quota set", Quota.Tenant, Doubled).With("--principal", Quota.Application).With("--client-id", Quota.Client);

    private string Doubled => $"{Quota.Dimension}={2m * Quota.Rate}";

    /// <summary>Each limit that is set or used, those that slow clients down first.</summary>
    public static List<LimitUse> Of(IEnumerable<QuotaResource> quotas, IReadOnlyList<QuotaUsageResource> usage)
    {
        var uses = usage.ToLookup(static use => KeyOf(use.Quota));
        return
        [
            .. usage.Select(static use => use.Quota).Concat(quotas).DistinctBy(KeyOf).Select(quota => new LimitUse(quota, [.. uses[KeyOf(quota)]]))
                .OrderBy(static limit => limit.State == "ok").ThenBy(static limit => limit.Scope, StringComparer.Ordinal).ThenBy(static limit => limit.Quota.Dimension, StringComparer.Ordinal),
        ];
    }

    private static (string, string?, string?, string) KeyOf(QuotaResource quota) => (quota.Tenant, quota.Application, quota.Client, quota.Dimension);
}
