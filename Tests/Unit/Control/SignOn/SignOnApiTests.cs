using Protocol.Contracts.Control;
using Tests.Unit.Access;

namespace Tests.Unit.SignOn;

/// <summary>The routes for rules, and what a caller with several roles may do. RouteMatrixTests has the roles for all routes.</summary>
public sealed class SignOnApiTests(OperatorWorld world) : IClassFixture<OperatorWorld>
{
    [Fact]
    public async Task A_change_needs_the_role_admin_for_its_own_tenant_however_it_names_it()
    {
        var mixed = await world.PipelineAsync("mixed", ("admin", "acme"), ("viewer", "globex"));
        Assert.Equal("acme globex", (await mixed.GetAsync("/v1/tenants")).Each("tenants", "name"));
        await mixed.ControlAsync("/v1/topics", new { tenant = "acme", name = "new" });
        (await mixed.JsonAsync("POST", "/v1/topics?tenant=acme", new { tenant = "globex", name = "new" })).IsRefused(403, "only acme");
        (await mixed.JsonAsync("DELETE", "/v1/topics/orders?tenant=globex")).IsRefused(403, "is a viewer");
        (await mixed.JsonAsync("DELETE", "/v1/topics/orders")).IsRefused(400, "--tenant");
        Assert.True((bool)(await mixed.ControlAsync("/v1/tenants/acme/passes", new { }))["mayWrite"]!);
        Assert.False((bool)(await mixed.ControlAsync("/v1/tenants/globex/passes", new { }))["mayWrite"]!);
        Assert.Equal("ci:mixed", (await world.As("alice").GetAsync("/v1/audit?limit=1")).Each("entries", "operator"));
    }

    [Fact]
    public async Task A_dry_run_changes_no_rule_and_a_pipelines_rule_needs_its_subject()
    {
        var (root, deploy) = (world.As("root"), await world.PipelineAsync("deploy", ("admin", null)));
        SignInRuleResource loose = new("loose", "ci", ["ref=main"], "admin", ["acme"]);
        (await deploy.JsonAsync("POST", "/v1/sign-in-rules", new SetSignInRulesBody([loose]))).IsRefused(400, "needs the claim sub");
        var plan = await deploy.JsonAsync("POST", "/v1/sign-in-rules", new SetSignInRulesBody([], Replace: true, DryRun: true));
        Assert.Contains("deploy-admin", plan.Each("changes", "name"), StringComparison.Ordinal);
        (await deploy.GetAsync("/v1/nodes")).Ok();

        await root.ControlAsync("/v1/sign-in-rules", new SetSignInRulesBody([], Replace: true));
        (await deploy.GetAsync("/v1/nodes")).IsRefused(401, "no rule gives ci:deploy a role");
        Assert.Contains("deploy-admin: deleted", (await root.GetAsync("/v1/audit?limit=1")).Text, StringComparison.Ordinal);
    }
}
