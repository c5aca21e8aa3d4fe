namespace Protocol.Contracts.Control;

/// <summary>The routes for removing mirrors and regions.</summary>
internal static class RemovalCalls
{
    public static ControlCall<RemovalResource> Mirror(string topic, string region, string? tenant, bool noWayBack = false) =>
        ControlCall.Delete($"/v1/topics/{topic}/mirrors/{region}", RemovalJson.Default.RemovalResource).With("tenant", tenant)
            .With("noWayBack", noWayBack);

    public static ControlCall<RemovalResource> Writer(string topic, string region, string? tenant) =>
        ControlCall.Delete($"/v1/topics/{topic}/writers/{region}", RemovalJson.Default.RemovalResource).With("tenant", tenant);

    public static ControlCall<RemovalResource> TenantRegion(string tenant, string region, bool acceptLoss = false) =>
        ControlCall.Delete($"/v1/tenants/{tenant}/regions/{region}", RemovalJson.Default.RemovalResource).With("acceptLoss", acceptLoss);

    public static ControlCall<RemovalResource> Region(string region, bool acceptLoss = false) =>
        ControlCall.Delete($"/v1/regions/{region}", RemovalJson.Default.RemovalResource).With("acceptLoss", acceptLoss);

    /// <summary>The steps of one of these removals. Changes nothing.</summary>
    public static ControlCall<RemovalResource> PlanOf(ControlCall<RemovalResource> removal) =>
        removal with { Method = HttpMethod.Get, Path = $"{removal.Path}/removal" };
}
