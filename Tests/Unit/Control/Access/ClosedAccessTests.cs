using System.Text;
using Federation.Control.Http;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Tests.Unit.Cli;

namespace Tests.Unit.Access;

/// <summary>Ways around the rules for operators, around policies, and around the audit log.</summary>
[Collection(nameof(OperatorWorld))]
public sealed class ClosedAccessTests(OperatorWorld world)
{
    private static readonly object First = new { partition = 0, offset = 0 };

    [Fact]
    public async Task A_mistake_in_one_line_is_reported_and_keeps_no_revoked_operator()
    {
        var (before, root, bob) = (File.ReadAllText(world.OperatorsFile), world.As("root"), world.As("bob"));
        File.AppendAllText(world.OperatorsFile, $"bob admin {Operators.HashOf("bob")}\n");
        (await bob.GetAsync("/v1/whoami")).Ok();
        try
        {
            File.WriteAllText(world.OperatorsFile, $"eve admin {Operators.HashOf("eve")} Acme\n{before}");
            Assert.Equal((401, 401), ((await bob.GetAsync("/v1/whoami")).Status, (await world.As("eve").GetAsync("/v1/whoami")).Status));
            await Wait.UntilAsync(IsReportedAsync);
        }
        finally
        {
            File.WriteAllText(world.OperatorsFile, before);
        }

        await Wait.UntilAsync(async () => !await IsReportedAsync());

        async Task<bool> IsReportedAsync() => (await root.GetAsync("/v1/status")).Text.Contains("operators:1: ", StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_federation_reads_and_copies_records_only_with_a_reason()
    {
        var root = world.As("root");
        (await root.JsonAsync("POST", "/v1/dead-letters/orders/read?tenant=acme", First)).IsRefused(400, "needs a `reason`");
        (await root.JsonAsync("POST", "/v1/dead-letters/orders/replay?tenant=acme", new { positions = new[] { First }, to = "dlq.orders" }))
            .IsRefused(400, "needs a `reason`");
        var shown = await FedAsync("dlq", "show", "orders", "0:0", "--tenant", "acme", "--reason", "ticket 55 & more");
        Assert.Contains("orders of acme", shown, StringComparison.Ordinal);
        Assert.Equal("""reason="ticket 55 & more" tenant="acme" partition=0 offset=0""", await DetailsAsync("ticket 55"));
    }

    [Theory]
    [InlineData("auditor", "", 200, false)]
    [InlineData("auditor", "curious", 403, false)]
    [InlineData("root", "", 200, false)]
    [InlineData("root", "incident", 200, true)]
    [InlineData("vera", "", 200, true)]
    public async Task Error_texts_are_for_those_who_may_read_the_records(string who, string reason, int status, bool isShown)
    {
        var list = await world.As(who).GetAsync($"/v1/dead-letters/dlq.orders?tenant=acme&reason={reason}");
        Assert.Equal((status, isShown), (list.Status, list.Text.Contains("Parked by", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("POST", "/v1/moves", """{"topics":["missing","_schemas"],"to":"us"}""")]
    [InlineData("DELETE", "/v1/moves/_schemas", "{}")]
    [InlineData("DELETE", "/v1/moves/_schemas/losses/eu", "{}")]
    [InlineData("DELETE", "/V1/Topics/_schemas/writers/eu", "{}")]
    [InlineData("POST", "/v1/groups/orders/park", """{"topic":"_schemas","partition":0,"offset":0,"deadLetterTopic":"dlq.orders"}""")]
    public async Task A_tenants_admin_does_not_manage_the_log_of_schemas(string method, string path, string body) =>
        (await world.As("alice").SendAsync(new(method), path, new StringContent(body, null, "application/json")))
            .IsRefused(403, "log of the schema registry");

    [Fact]
    public async Task Parking_and_replaying_follow_the_ACLs()
    {
        var alice = world.As("alice");
        await alice.ControlAsync("/v1/tenants/acme/acls/default", new { @default = "allow" });
        await alice.ControlAsync("/v1/tenants/acme/acls",
            new { resourceType = "topic", name = "vault", principal = "x", operation = "all" });
        (await alice.JsonAsync("POST", "/v1/dead-letters/dlq.orders/replay", new { positions = new[] { First }, to = "vault" }))
            .IsRefused(403, "write to topic vault");
        (await alice.JsonAsync("POST", "/v1/groups/orders/park", new { topic = "vault", partition = 0, offset = 0 }))
            .IsRefused(403, "read topic vault");
    }

    [Fact]
    public async Task A_compacted_topic_that_outlasts_its_policy_is_reported_and_not_changed()
    {
        var (alice, rules) = (world.As("alice"), new Dictionary<string, string> { ["max-retention"] = "1d" });
        await world.As("root").ControlAsync("/v1/tenants/acme/policies", new { topic = "table", rules });
        await alice.ControlAsync("/v1/topics", new { name = "table", configs = Cleanup("compact") });
        await Wait.UntilAsync(async () => (await RemediesAsync()).Contains("cleanup.policy=compact,delete", StringComparison.Ordinal));
        Assert.Equal("compact", (string?)(await alice.GetAsync("/v1/topics/table")).Ok()["configs"]!["cleanup.policy"]);
        (await alice.JsonAsync("PATCH", "/v1/topics/table", new { configs = Cleanup("compact,delete") })).Ok();
        await Wait.UntilAsync(async () => !(await RemediesAsync()).Contains("max-retention", StringComparison.Ordinal));

        async Task<string> RemediesAsync() => (await alice.GetAsync("/v1/doctor")).Each("findings", "remedy");
        static Dictionary<string, string> Cleanup(string policy) => new() { ["cleanup.policy"] = policy };
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public async Task The_audit_log_has_the_parsed_command(string charset)
    {
        await world.As("alice").ControlAsync("/v1/tenants/acme/acls/default", new { @default = "allow" });
        await PostAsync("/v1/tenants/acme/acls", $$"""
            {"resourceType":"group","name":"acl-{{charset}}{{new string('x', 200)}}","PATTERNTYPE":"prefixed",
             "principal":"{{new string('y', 200)}}","host":"192.0.2.1","host":"192.0.2.7","operation":"read"}
            """);
        Assert.Matches("x… patternType=.prefixed. principal=.y+… host=.192.0.2.7. operation=.read.$", await DetailsAsync($"acl-{charset}"));
        await PostAsync("/v1/quotas", $$"""{"tenant":"acme","limits":{"produce":"1MB/s"},"client":"id-{{charset}}"}""");
        Assert.Equal($$"""tenant="acme" client="id-{{charset}}" limits={"produce":"1MB/s"}""", await DetailsAsync($"id-{charset}"));
        await PostAsync("/v1/clusters", $$"""{"name":"secrets-{{charset}}","password":"p","key":"k"}""");
        Assert.Equal($"name=\"secrets-{charset}\"", await DetailsAsync($"secrets-{charset}"));

        Task PostAsync(string path, string body) =>
            world.As("root").SendAsync(HttpMethod.Post, path, new StringContent(body, Encoding.GetEncoding(charset), "application/json"));
    }

    [Fact]
    public async Task No_output_has_the_control_characters_of_a_name()
    {
        const string Name = "g\e[2J\u202E\nforged";
        await using var api = await ControlApi.StartAsync();
        api.Ledger.Execute(new FederationCommand.NoteUses(20_000, [new("acme", UseKind.Commit, Name)]));
        var acl = new Acl(AclResource.Group, Name, AclPattern.Literal, "User:x", "*", AclOperation.Read, AclPermission.Allow);
        api.Ledger.Execute(new FederationCommand.ChangeAcls("acme", [acl], []));
        var acls = await Fed.RunProgramAsync("FED_URL", $"{api.Url}", "acl", "list", "--tenant", "acme");
        string[] outputs =
        [
            (await Fed.RunProgramAsync("FED_URL", $"{api.Url}", "tenant", "show", "acme")).Output,
            acls.Output + acls.Errors, await FedAsync("group", "describe", "x\e[2J\u202E"),
        ];
        Assert.All(outputs, static text =>
        {
            Assert.DoesNotMatch("[\e\u202E]|\nforged", text);
            Assert.Contains(@"\u001B[2J\u202E", text, StringComparison.Ordinal);
        });
    }

    private async Task<string> DetailsAsync(string search) =>
        (await world.As("root").GetAsync($"/v1/audit?search={search}")).Each("entries", "details");

    private async Task<string> FedAsync(params string[] words)
    {
        var run = await Fed.RunProgramAsync("FED_TOKEN", "root", [.. words, "--url", $"http://127.0.0.1:{world.Port(8080)}"]);
        return run.Output + run.Errors;
    }
}
