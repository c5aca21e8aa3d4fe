using Tests.Unit.Access;

namespace Tests.Unit.Drills;

/// <summary>A drill of a tenant's own admin. The class has its own federation, because it moves the homes of acme.</summary>
public sealed class DrillApiTests(OperatorWorld world) : IClassFixture<OperatorWorld>
{
    [Fact]
    public async Task A_tenants_admin_moves_its_topics_and_its_bundle_away_and_back_and_no_other_tenant_sees_that()
    {
        const string drills = "/v1/tenants/acme/drills";
        var (alice, gina) = (world.As("alice"), world.As("gina"));
        async Task<string> HomesAsync(string state)
        {
            await Wait.UntilAsync(async () => (string?)(await alice.GetAsync($"{drills}/last")).Ok()["state"] == state);
            var (topic, bundle) = (await alice.GetAsync("/v1/topics/orders"), await alice.GetAsync("/v1/bundles/orders"));
            return $"{topic.Ok()["home"]} {bundle.Ok()["home"]}";
        }

        var plan = await alice.JsonAsync("POST", drills, new { lose = "eu", dryRun = true });
        Assert.Equal("dlq.orders", plan.Each("topics", "name"));
        Assert.EndsWith("Bundles: orders", (string?)plan.Ok()["warning"], StringComparison.Ordinal);
        (await alice.GetAsync($"{drills}/last")).IsRefused(404, "no such drill");
        await alice.ControlAsync(drills, new { lose = "eu", durationMs = 3_600_000 });
        Assert.Equal("us us", await HomesAsync("holding"));
        (await alice.JsonAsync("POST", drills, new { lose = "us" })).IsRefused(409, "still runs");
        (await alice.JsonAsync("POST", $"{drills}/end?stay=true")).IsRefused(403, "whole federation");
        (await alice.JsonAsync("POST", $"{drills}/end")).Ok();
        Assert.Equal("eu eu", await HomesAsync("failed"));
        Assert.Equal("alice", (await world.As("vera").GetAsync("/v1/drills")).Each("drills", "startedBy"));
        Assert.Equal("", (await gina.GetAsync("/v1/drills")).Each("drills", "tenant"));
        await Wait.UntilAsync(async () => (await alice.GetAsync("/v1/audit")).Text.Contains("durationMs=", StringComparison.Ordinal));
    }
}
