namespace Protocol.Contracts.Control;

/// <summary>The routes for bundles.</summary>
internal static class BundleCalls
{
    public static ControlCall<BundleList> List(string? tenant = null, string? search = null, int? offset = null, int? limit = null) =>
        ControlCall.Get($"/v1/bundles", BundleJson.Default.BundleList).With("tenant", tenant)
            .With("search", search).With("offset", offset).With("limit", limit);

    public static ControlCall<BundleResource> Describe(string name, string? tenant) =>
        ControlCall.Get($"/v1/bundles/{name}", BundleJson.Default.BundleResource).With("tenant", tenant);

    public static ControlCall<BundleResource> Create(string? tenant, BundleWish body) =>
        ControlCall.Post($"/v1/bundles", BundleJson.Default.BundleResource).With("tenant", tenant)
            .WithBody(body, BundleJson.Default.BundleWish)
            .Regional(body.Home is null);

    public static ControlCall<BundleResource> Alter(string name, string? tenant, AlterBundleBody body) =>
        ControlCall.Patch($"/v1/bundles/{name}", BundleJson.Default.BundleResource).With("tenant", tenant)
            .WithBody(body, BundleJson.Default.AlterBundleBody);

    public static ControlCall<BundleResource> Delete(string name, string? tenant) =>
        ControlCall.Delete($"/v1/bundles/{name}", BundleJson.Default.BundleResource).With("tenant", tenant);

    public static ControlCall<BundleResource> CancelMove(string name, string? tenant) =>
        ControlCall.Delete($"/v1/bundles/{name}/move", BundleJson.Default.BundleResource).With("tenant", tenant);
}
