namespace Protocol.Contracts.Control;

/// <summary>The routes for moving tenants between clusters.</summary>
internal static class TenantMoveCalls
{
    public static ControlCall<TenantMoveList> List(string? tenant = null) =>
        ControlCall.Get($"/v1/tenant-moves", TenantMoveJson.Default.TenantMoveList).With("tenant", tenant);

    public static ControlCall<TenantMoveResource> Begin(string tenant, MoveTenantBody body) =>
        ControlCall.Post($"/v1/tenants/{tenant}/moves", TenantMoveJson.Default.TenantMoveResource)
            .WithBody(body, TenantMoveJson.Default.MoveTenantBody);

    public static ControlCall<TenantMoveResource> Cancel(string tenant, string? cluster = null) =>
        ControlCall.Delete($"/v1/tenants/{tenant}/moves", TenantMoveJson.Default.TenantMoveResource).With("cluster", cluster);

    public static ControlCall<TenantMoveList> DeleteOldCopy(
        string tenant, string cluster, bool acceptLoss = false, bool noWayBack = false) =>
        ControlCall.Delete($"/v1/tenants/{tenant}/old-copies/{cluster}", TenantMoveJson.Default.TenantMoveList)
            .With("acceptLoss", acceptLoss).With("noWayBack", noWayBack);
}
