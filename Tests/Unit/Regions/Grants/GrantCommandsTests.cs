using System.CommandLine;
using Federation.Cli;
using Tests.Unit.Access;
using Tests.Unit.Cli;

namespace Tests.Unit.Grants;

/// <summary>The admins of acme (alice) and of globex (gina) share topics. So the class needs its own federation.</summary>
public sealed class GrantCommandsTests(OperatorWorld world) : IClassFixture<OperatorWorld>
{
    [Fact]
    public async Task Each_admin_does_one_side_and_both_see_each_step_in_the_audit_log()
    {
        await CreateAsync("steps");
        await FedAsync("gina", "topic attach acme/steps --tenant globex --as in", 3, "no topic acme/steps is offered");
        await FedAsync("gina", "topic grant steps --tenant acme --to globex", 4, "manages only globex");
        await FedAsync("alice", "topic grant steps --to globex", 0, "acme steps globex offered - eu,us");
        await FedAsync("alice", "topic attach acme/steps --tenant globex --as in", 4, "manages only acme");
        await FedAsync("gina", "topic grants", 0, "acme steps globex offered");
        await FedAsync("ian", "topic grants", 0, "There are no grants");
        await FedAsync("gina", "topic attach steps --tenant globex --as in", 2, "as shop/orders");
        await FedAsync("gina", "topic attach acme/steps --tenant globex --as hidden", 5, "has a topic hidden");
        var url = $"in us: schema.registry.url=http://127.0.0.1:{world.Port(8180)}/registry/tenants/globex/contexts/in";
        await FedAsync("gina", "topic attach acme/steps --tenant globex --as in", 0, url);
        await FedAsync("gina", "topic list", 0, "globex in 1 eu us shared: from acme/steps");
        await FedAsync("gina", "topic describe in -o json", 0, "\"leader\"");
        await FedAsync("gina", "topic settings in", 0, "cleanup.policy");
        await FedAsync("gina", "topic detach in --tenant globex", 0, "offered");
        await FedAsync("gina", "topic describe in", 3, "has no topic in");
        await FedAsync("alice", "topic revoke steps --from globex", 0, "revoked");
        await FedAsync("alice", "topic revoke steps --from globex", 3, "is not granted");

        foreach (var who in (string[])["alice", "gina"])
        {
            var log = (await world.As(who).GetAsync("/v1/audit?search=acme/steps%20for")).Each("entries", "details");
            Assert.Matches("revoke acme/steps for globex.*detach .*attach .*grant ", log);
        }

        Assert.DoesNotMatch("hidden", (await world.As("alice").GetAsync("/v1/audit")).Text);
    }

    [Fact]
    public async Task The_reader_manages_its_groups_by_the_alias_and_the_owner_sees_only_their_lag()
    {
        await ShareAsync("lagging");
        await FedAsync("gina", "group reset secret --create --topic in-lagging --to-offset 1", 0, "in-lagging");
        await FedAsync("gina", "group describe secret", 0, "in-lagging 0 us 1 3");
        await FedAsync("alice", "topic grants --topic lagging", 0, "acme lagging globex attached in-lagging eu,us 1 2 ");
        foreach (var path in (string[])["grants?lag=true", "groups?topic=lagging", "topics?groups=true&shared=true", "doctor", "audit"])
        {
            Assert.DoesNotMatch("secret|globex/contexts/", (await world.As("alice").GetAsync($"/v1/{path}")).Ok().ToJsonString());
        }

        await FedAsync("gina", "topic create dlq.in-lagging");
        await FedAsync("gina", "group park secret in-lagging:0:1");
        await FedAsync("gina", "dlq replay dlq.in-lagging --all", 4, "name another one with --to");
        Assert.Equal(1, (int)(await world.As("gina").GetAsync("/v1/groups/secret/lag?topic=in-lagging")).Ok()["lagRecords"]!);

        await FedAsync("alice", "topic revoke lagging --from globex");
        Assert.DoesNotMatch("lagging", (await world.As("gina").GetAsync("/v1/groups/secret?lag=true")).Ok().ToJsonString());
        await FedAsync("gina", "group reset secret --topic in-lagging --to-earliest", 3, "has no topic in-lagging");
        await FedAsync("gina", "group delete secret --yes");
    }

    [Fact]
    public async Task An_alias_cannot_be_changed_and_removals_name_its_reader()
    {
        await ShareAsync("kept");
        string[] changes =
        [
            "topic alter -p 2", "topic delete --yes", "topic delete-records --all --yes", "topic move --to us", "topic grant --to demo",
            "topic reassign --replicas 1", "mirror remove --region us --yes",
        ];
        foreach (var change in changes)
        {
            await FedAsync("root", $"{change} in-kept --tenant globex", 4, "the shared topic acme/kept, which globex can only read");
        }

        await FedAsync("gina", "topic create in-kept", 5, "shared topic");
        foreach (var plan in (string[])["tenants/acme/removal", "topics/kept/mirrors/us/removal?tenant=acme"])
        {
            Assert.Matches("tenant globex reads acme/kept", (await world.As("root").GetAsync($"/v1/{plan}")).Text);
        }

        await FedAsync("alice", "topic delete kept --yes", 5, "is read by globex");
        await FedAsync("alice", "topic delete kept --yes --end-grants");
        Assert.Matches("revoke acme/kept for globex", (await world.As("gina").GetAsync("/v1/audit")).Text);
    }

    [Fact]
    public async Task A_topic_of_a_client_is_adopted_only_for_a_valid_grant_and_no_alias_hides_it()
    {
        var config = new Confluent.Kafka.AdminClientConfig { BootstrapServers = $"127.0.0.1:{world.Port(9192)}" };
        using var admin = new Confluent.Kafka.AdminClientBuilder(config).Build();
        await admin.CreateTopicsAsync([new() { Name = "mine", NumPartitions = 1 }]);
        await FedAsync("alice", "topic grant orders --to demo");

        await FedAsync("root", "topic attach acme/orders --tenant demo --as mine", 5, "has a topic mine in us");
        await FedAsync("root", "topic grant mine --to nobody", 3, "no tenant nobody");
        await FedAsync("root", "topic list", 0, "demo mine 1 us - local");
        await FedAsync("root", "topic grant mine --to acme", 0, "demo mine acme offered - us");
    }

    [Fact]
    public async Task Files_share_topics_in_any_order_and_an_export_has_them()
    {
        await ApplyAsync("root", """
            tenant: left
            attachments: { theirs: right/b }
            grants: { a: [right] }
            topics: { a: }
            ---
            tenant: right
            topics: { b: }
            grants: { b: [left] }
            attachments: { theirs: left/a }
            policies: { sharing: on }
            """);
        await FedAsync("root", "topic grants --tenant left", 0, "left a right attached theirs");
        var export = await FedAsync("root", "export --tenant left", 0, "grants:\n  a: [right]\nattachments:\n  theirs: right/b");
        await ApplyAsync("root", export.Output.Replace("theirs", "renamed", StringComparison.Ordinal));
        await FedAsync("root", "topic grants --tenant left", 0, "right b left attached renamed");

        await ApplyAsync("root", "tenant: left\ngrants: {}\nattachments: { x: b }", 2, ":3: write OWNER/TOPIC");
        await ApplyAsync("root", "tenant: left\ngrants: {}\n---\ntenant: right\ngrants: {}");
        await FedAsync("root", "topic grants --tenant left", 0, "There are no grants");
        await ApplyAsync("root", "tenant: left\npolicies: { sharing: off }\ngrants: { a: [right] }", 2, ":3: tenant left has the policy");
    }

    [Fact]
    public async Task An_admin_of_a_tenant_applies_only_its_own_sharing()
    {
        await ApplyAsync("gina", "tenant: globex\ngrants: { orders: [acme] }");
        await ApplyAsync("alice", "tenant: acme\nattachments: { applied: globex/orders }");
        await FedAsync("gina", "topic grants", 0, "globex orders acme attached applied");
        Assert.Matches("attach globex/orders for acme", (await world.As("gina").GetAsync("/v1/audit")).Text);

        await ApplyAsync("alice", "tenant: acme\nquotas: {}", 4, "only `tenant`, `grants` and `attachments`");
        await ApplyAsync("alice", "tenant: globex\ngrants: {}", 4, "manages only acme");
        await ApplyAsync("vera", "tenant: acme\nattachments: {}", 4, "is a viewer");
        await ApplyAsync("ian", "tenant: initech", 3, "there is no tenant initech");
    }

    private async Task CreateAsync(string topic)
    {
        await FedAsync("alice", $"topic create {topic} --home eu --mirror us");
        await world.With(await world.PassAsync("alice", "acme")).WriteAsync(topic, "a", "b", "c");
    }

    private async Task ShareAsync(string topic)
    {
        await CreateAsync(topic);
        await FedAsync("alice", $"topic grant {topic} --to globex");
        await FedAsync("gina", $"topic attach acme/{topic} --tenant globex --as in-{topic}");
    }

    private async Task ApplyAsync(string who, string yaml, int code = 0, string printed = "")
    {
        var file = Path.ChangeExtension(world.OperatorsFile, "yaml");
        await File.WriteAllTextAsync(file, yaml);
        await FedAsync(who, $"apply -f {file}", code, printed);
    }

    private async Task<FedRun> FedAsync(string who, string line, int code = 0, string printed = "")
    {
        using StringWriter output = new() { NewLine = "\n" }, errors = new();
        var variables = new Dictionary<string, string>
        {
            ["FED_TOKEN"] = who, ["FED_URL"] = $"http://127.0.0.1:{world.Port(8080)}", ["FED_PROFILE"] = "none",
        };
        var streams = new InvocationConfiguration { Output = output, Error = errors };
        var run = new FedRun(await CommandTree.RunAsync(line.Split(' '), streams, variables.GetValueOrDefault), $"{output}", $"{errors}");
        var text = (run.Output + run.Errors).Replace('\t', ' ');
        Assert.True(run.Code == code && text.Contains(printed, StringComparison.Ordinal), $"fed {line}: {run}");
        return run;
    }
}
