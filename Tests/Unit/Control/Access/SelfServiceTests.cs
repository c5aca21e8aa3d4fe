namespace Tests.Unit.Access;

/// <summary>An operator of a tenant manages it within the limits that the federation's operators have set.</summary>
[Collection(nameof(OperatorWorld))]
public sealed class SelfServiceTests(OperatorWorld world)
{
    [Fact]
    public async Task Regions_policies_and_quotas_apply_to_operators_of_the_tenant()
    {
        var (root, ian) = (world.As("root"), world.As("ian"));
        await root.ControlAsync("/v1/tenants", new { name = "initech", regions = (string[])["eu"] });

        // A client creates a topic that the ledger does not know.
        await world.With(await world.PassAsync("ian", "initech")).WriteAsync("local", "x");
        await root.ControlAsync("/v1/quotas", new { tenant = "initech", limits = new { partitions = "4" } });
        await root.ControlAsync("/v1/tenants/initech/policies", new { rules = new Dictionary<string, string> { ["topic-names"] = "tps-*", ["max-retention"] = "1h" } });

        (await ian.JsonAsync("POST", "/v1/topics", new { name = "other" })).IsRefused(403, "needs another name");
        (await ian.JsonAsync("POST", "/v1/topics", new { name = "tps-1", configs = Retention("2h") })).IsRefused(403, "at most 3600000");
        (await ian.JsonAsync("POST", "/v1/topics", new { name = "tps-1", mirrors = (string[])["us"] })).IsRefused(403, "may not use region us");
        (await ian.JsonAsync("POST", "/v1/topics", new { name = "tps-1", partitions = 4 })).IsRefused(403, "has 1 partition(s) and its quota is 4");
        (await ian.JsonAsync("POST", "/v1/bundles", new { name = "b", prefix = "b-", home = "us" })).IsRefused(403, "may not use region us");
        (await ian.JsonAsync("POST", "/v1/topics", new { name = "_schemas" })).IsRefused(403, "log of the schema registry");

        var created = await ian.ControlAsync("/v1/topics", new { name = "tps-1", partitions = 2 });
        Assert.Equal(("initech", "3600000"), ((string?)created["tenant"], (string?)created["configs"]!["retention.ms"]));
        (await ian.JsonAsync("PATCH", "/v1/topics/tps-1", new { partitions = 4 })).IsRefused(403, "its quota is 4");
        (await ian.JsonAsync("PATCH", "/v1/topics/tps-1", new { configs = Retention("-1") })).IsRefused(403, "at most 3600000");
        (await ian.JsonAsync("PATCH", "/v1/topics/tps-1", new { mirrors = (string[])["us"] })).IsRefused(403, "may not use region us");
        (await ian.JsonAsync("POST", "/v1/moves", new { topics = (string[])["tps-1"], to = "us" })).IsRefused(403, "may not use region us");
        Assert.Equal("3600000", (string?)(await ian.JsonAsync("PATCH", "/v1/topics/tps-1", new { partitions = 3, configs = Retention("default") })).Ok()["configs"]!["retention.ms"]);

        // The same rules apply to the client's topic.
        (await ian.JsonAsync("PATCH", "/v1/topics/local", new { partitions = 2 })).IsRefused(403, "its quota is 4");
        (await ian.JsonAsync("PATCH", "/v1/topics/local", new { configs = Retention("-1") })).IsRefused(403, "at most 3600000");
        (await ian.JsonAsync("PATCH", "/v1/topics/local", new { mirrors = (string[])["us"] })).IsRefused(403, "may not use region us");
        (await ian.JsonAsync("PATCH", "/v1/topics/local", new { configs = Retention("1h") })).Ok();
        var plan = await ian.GetAsync("/v1/moves/plan?region=eu");
        Assert.Contains("local", plan.Each("topics", "topic").Split(' '));
        Assert.DoesNotMatch("acme|globex|hidden|demo", plan.Text);

        // The federation's operators make the rules.
        (await root.JsonAsync("PATCH", "/v1/topics/tps-1?tenant=initech", new { configs = Retention("2h") })).Ok();
        await root.ControlAsync("/v1/tenants/initech/suspend", new { });
        (await ian.JsonAsync("DELETE", "/v1/topics/tps-1")).IsRefused(403, "suspended");

        static Dictionary<string, string> Retention(string value) => new() { ["retention.ms"] = value };
    }

    [Fact]
    public async Task An_operator_of_a_tenant_moves_its_topics_but_does_not_fail_over()
    {
        var alice = world.As("alice");
        string[] topics = ["moving"];
        await alice.ControlAsync("/v1/topics", new { name = topics[0], home = "eu", mirrors = (string[])["us"] });
        (await alice.JsonAsync("POST", "/v1/moves", new { topics, from = "eu", to = "us", failover = true })).IsRefused(403, "a failover gives up a region");
        (await alice.JsonAsync("POST", "/v1/moves", new { from = "eu" })).IsRefused(403, "drains a region");
        (await alice.JsonAsync("POST", "/v1/moves", new { to = "us" })).IsRefused(400, "name the topics");
        Assert.Equal("acme", (await alice.JsonAsync("POST", "/v1/moves", new { topics, to = "us", acceptWait = true })).Each("moves", "tenant"));
        Assert.Equal("alice", (await alice.GetAsync("/v1/audit?search=move moving to us")).Each("entries", "operator"));
    }
}
