namespace Protocol.Contracts.Control;

/// <summary>The routes for quotas.</summary>
internal static class QuotaCalls
{
    public static ControlCall<QuotaList> List(string? tenant = null) =>
        ControlCall.Get($"/v1/quotas", ControlJson.Default.QuotaList).With("tenant", tenant);

    public static ControlCall<QuotaList> Set(SetQuotasBody body) =>
        ControlCall.Post($"/v1/quotas", ControlJson.Default.QuotaList).WithBody(body, ControlJson.Default.SetQuotasBody);

    public static ControlCall<QuotaList> SetCapacity(SetQuotasBody body) =>
        ControlCall.Post($"/v1/quotas/capacity", ControlJson.Default.QuotaList).WithBody(body, ControlJson.Default.SetQuotasBody);

    public static ControlCall<QuotaUsageList> Usage(string tenant) =>
        ControlCall.Get($"/v1/quotas/usage", ControlJson.Default.QuotaUsageList).With("tenant", tenant).With("regions", true);
}
