namespace Protocol.Contracts.Control;

/// <summary>The routes for tenants.</summary>
internal static class TenantCalls
{
    public static ControlCall<TenantList> List(string? search = null, int? offset = null, int? limit = null) =>
        ControlCall.Get($"/v1/tenants", TenantJson.Default.TenantList).With("search", search).With("offset", offset).With("limit", limit);

    public static ControlCall<TenantResource> Describe(string tenant, bool uses = false, bool direct = false) =>
        ControlCall.Get($"/v1/tenants/{tenant}", TenantJson.Default.TenantResource).With("uses", uses).With("direct", direct);

    public static ControlCall<TenantClientList> Clients(string tenant) =>
        ControlCall.Get($"/v1/tenants/{tenant}/clients", TenantJson.Default.TenantClientList);

    public static ControlCall<OnboardingResource> Onboard(OnboardTenantBody body, bool hasStandby) =>
        ControlCall.Post($"/v1/onboardings", OnboardingJson.Default.OnboardingResource).With("steps", true).With("registries", true)
            .With("records", true).With("standby", hasStandby).WithBody(body, OnboardingJson.Default.OnboardTenantBody)
            .Regional(body.Topics?.Any(static topic => topic.Home is null) == true);

    public static ControlCall<OnboardingStateResource> Onboarding(string tenant) =>
        ControlCall.Get($"/v1/onboardings/{tenant}", OnboardingJson.Default.OnboardingStateResource);

    public static ControlCall<TenantImportResource> Import(ImportTenantBody body) =>
        ControlCall.Post($"/v1/imports", ImportJson.Default.TenantImportResource).WithBody(body, ImportJson.Default.ImportTenantBody);

    public static ControlCall<ApplyResult> Apply(ApplyBody body, bool confirm = false, bool isInParts = false) =>
        ControlCall.Post($"/v1/apply", ApplyJson.Default.ApplyResult).WithBody(body, ApplyJson.Default.ApplyBody).With("confirm", confirm)
            .With("parts", isInParts).Regional(body.Tenants?.Any(LacksHome) == true);

    public static ControlCall<ExportResult> Export(string? tenant = null) =>
        ControlCall.Get($"/v1/export", ApplyJson.Default.ExportResult).With("tenant", tenant);

    public static ControlCall<TenantResource> Suspend(string tenant) =>
        ControlCall.Post($"/v1/tenants/{tenant}/suspend", TenantJson.Default.TenantResource);

    public static ControlCall<TenantResource> Resume(string tenant) =>
        ControlCall.Post($"/v1/tenants/{tenant}/resume", TenantJson.Default.TenantResource);

    public static ControlCall<TenantResource> RefuseWrites(string tenant) =>
        ControlCall.Post($"/v1/tenants/{tenant}/refuse-writes", TenantJson.Default.TenantResource);

    public static ControlCall<TenantResource> AddRegion(string tenant, string region) =>
        ControlCall.Post($"/v1/tenants/{tenant}/regions/{region}", TenantJson.Default.TenantResource);

    public static ControlCall<TenantRemovalPlan> PlanDeletion(string tenant) =>
        ControlCall.Get($"/v1/tenants/{tenant}/removal", TenantJson.Default.TenantRemovalPlan);

    public static ControlCall<TenantRemovalResource> DeleteWithTopics(string tenant) =>
        ControlCall.Delete($"/v1/tenants/{tenant}", TenantJson.Default.TenantRemovalResource).With("topics", "delete");

    public static ControlCall<PolicyList> Policies(string tenant) =>
        ControlCall.Get($"/v1/tenants/{tenant}/policies", TenantJson.Default.PolicyList);

    public static ControlCall<PolicyList> SetPolicy(string tenant, SetPolicyBody body) =>
        ControlCall.Post($"/v1/tenants/{tenant}/policies", TenantJson.Default.PolicyList).WithBody(body, TenantJson.Default.SetPolicyBody);

    /// <summary>A new topic or bundle without a home gets the region that is asked.</summary>
    private static bool LacksHome(TenantWish tenant) =>
        tenant.Topics?.Any(static topic => topic is { Home: null, ActiveActive: null }) == true
        || tenant.Bundles?.Any(static bundle => bundle is { Home: null }) == true;
}
