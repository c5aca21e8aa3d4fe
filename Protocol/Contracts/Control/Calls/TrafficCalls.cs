namespace Protocol.Contracts.Control;

/// <summary>The routes for measurements.</summary>
internal static class TrafficCalls
{
    public static ControlCall<TrafficOverview> Overview(string? tenant = null, bool samples = false) =>
        ControlCall.Get($"/v1/traffic", TrafficJson.Default.TrafficOverview).With("samples", samples).With("tenant", tenant);

    public static ControlCall<TenantTrafficList> Tenants() =>
        ControlCall.Get($"/v1/traffic/tenants", TrafficJson.Default.TenantTrafficList);

    public static ControlCall<TopicTrafficList> Topics(
        string? tenant = null, int? limit = null, string? topic = null, string? region = null) =>
        ControlCall.Get($"/v1/traffic/topics", TrafficJson.Default.TopicTrafficList).With("limit", limit).With("topic", topic)
            .With("tenant", tenant).With("region", region);

    public static ControlCall<TopicTrafficDetails> Topic(string name, string? tenant) =>
        ControlCall.Get($"/v1/traffic/topics/{name}", TrafficJson.Default.TopicTrafficDetails).With("tenant", tenant);

    public static ControlCall<UsageReport> Usage(string? tenant = null, string? month = null, bool total = false, bool regions = false) =>
        ControlCall.Get($"/v1/usage", TrafficJson.Default.UsageReport).With("month", month).With("total", total).With("regions", regions)
            .With("tenant", tenant);

    public static ControlCall<DoctorReport> Doctor(string? tenant = null) =>
        ControlCall.Get($"/v1/doctor", TrafficJson.Default.DoctorReport).With("tenant", tenant);
}
