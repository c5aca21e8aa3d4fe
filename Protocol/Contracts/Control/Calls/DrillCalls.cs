namespace Protocol.Contracts.Control;

/// <summary>The routes for drills.</summary>
internal static class DrillCalls
{
    public static ControlCall<DrillList> List(
        string? tenant = null, bool last = false, string? search = null, int? offset = null, int? limit = null) =>
        ControlCall.Get($"/v1/drills", DrillJson.Default.DrillList).With("tenant", tenant).With("last", last).With("search", search)
            .With("offset", offset).With("limit", limit);

    public static ControlCall<DrillResource> Describe(string tenant, string number) =>
        ControlCall.Get($"/v1/tenants/{tenant}/drills/{number}", DrillJson.Default.DrillResource);

    public static ControlCall<DrillResource> Begin(string tenant, DrillBody body) =>
        ControlCall.Post($"/v1/tenants/{tenant}/drills", DrillJson.Default.DrillResource).WithBody(body, DrillJson.Default.DrillBody);

    public static ControlCall<DrillResource> End(string tenant, bool stay = false) =>
        ControlCall.Post($"/v1/tenants/{tenant}/drills/end", DrillJson.Default.DrillResource).With("stay", stay);
}
