using Grpc.Core;

namespace Tests.Unit.Access;

/// <summary>Which operators get a tenant's records, schemas and dead letters, and what the audit log says about it.</summary>
[Collection(nameof(OperatorWorld))]
public sealed class RecordAccessTests(OperatorWorld world)
{
    private static readonly object Schema = new { schema = "\"string\"" };

    [Fact]
    public async Task An_admin_of_the_tenant_writes_and_a_viewer_only_reads()
    {
        await world.As("alice").ControlAsync("/v1/topics", new { name = "notes", mirrors = (string[])["us"] });
        var (alice, vera) = (await world.PassAsync("alice", "acme"), world.With(await world.PassAsync("vera", "acme")));
        await world.With(alice, region: 1).WriteAsync("notes", "from another region");
        await world.With(alice).ControlAsync("/registry/subjects/notes-value/versions", Schema);

        Assert.Equal(["from another region"], (await vera.ReadAsync("notes")).Values);
        Assert.Equal("""["notes-value"]""", (await vera.GetAsync("/registry/subjects")).Text);
        (await vera.PostAsync("topics/notes/records", "x")).IsRefused(403, "only reads");
        Assert.Equal(403, (await vera.JsonAsync("POST", "/registry/subjects/other-value/versions", Schema)).Status);
        Assert.Equal(403, (await vera.JsonAsync("DELETE", "/registry/subjects/notes-value")).Status);
        Assert.Equal(StatusCode.Unauthenticated, (await Assert.ThrowsAsync<RpcException>(() => vera.StreamAsync(new() { Topic = "notes" }))).StatusCode);

        // A pass is for one tenant, and is no operator's token. Nor is a token a pass.
        Assert.Equal(404, (await vera.ReadAsync("hidden")).Status);
        Assert.Equal(401, (await vera.GetAsync("/registry/tenants/globex/subjects")).Status);
        Assert.Equal(401, (await vera.GetAsync("/v1/topics")).Status);
        Assert.Equal(401, (await world.As("root").GetAsync("topics/orders/records", ("Federation-Tenant", "acme"))).Status);
        Assert.Equal((401, 401), ((await world.With(alice + "0").ReadAsync("notes")).Status, (await world.With(alice + "0").GetAsync("/registry/subjects")).Status));
    }

    [Fact]
    public async Task An_operator_of_the_federation_gives_a_reason_which_the_tenant_sees()
    {
        (await world.As("root").JsonAsync("POST", "/v1/tenants/globex/passes", new { reason = " " })).IsRefused(400, "needs a `reason`");
        (await world.As("auditor").JsonAsync("POST", "/v1/tenants/globex/passes", new { reason = "curious" })).IsRefused(403, "records require the role admin");
        Assert.Contains("orders of globex", (await world.With(await world.PassAsync("root", "globex", "Störung 4711")).ReadAsync("orders")).Values);

        var entry = Assert.Single((await world.As("gina").GetAsync("/v1/audit?search=4711")).Ok()["entries"]!.AsArray())!;
        Assert.Equal("root /v1/tenants/globex/passes reason=\"Störung 4711\" 201", $"{entry["operator"]} {entry["path"]} {entry["details"]} {entry["status"]}");
        Assert.Equal("", (await world.As("alice").GetAsync("/v1/audit?search=4711")).Each("entries", "path"));
    }

    [Fact]
    public async Task Dead_letters_that_the_federation_lists_or_reads_are_in_the_tenants_audit_log()
    {
        var first = new { partition = 0, offset = 0 };
        (await world.As("auditor").GetAsync("/v1/dead-letters/dlq.hidden?tenant=globex")).Ok();
        Assert.Equal(403, (await world.As("auditor").JsonAsync("POST", "/v1/dead-letters/dlq.hidden/read?tenant=globex", first)).Status);
        await world.As("root").ControlAsync("/v1/dead-letters/dlq.hidden/read?tenant=globex&reason=test", first);
        var log = await world.As("gina").GetAsync("/v1/audit?search=dead-letters/dlq.hidden");
        Assert.Equal(("root auditor auditor", "200 403 200"), (log.Each("entries", "operator"), log.Each("entries", "status")));

        Assert.Equal("orders of acme"u8.ToArray(), Convert.FromBase64String((string)(await world.As("vera").ControlAsync("/v1/dead-letters/dlq.orders/read", first))["value"]!));
    }

    [Fact]
    public async Task The_tenants_acls_apply_to_its_operators()
    {
        var (alice, vera, first) = (world.As("alice"), world.With(await world.PassAsync("vera", "acme")), new { partition = 0, offset = 0 });
        await alice.ControlAsync("/v1/topics", new { name = "salaries" });
        await world.With(await world.PassAsync("alice", "acme")).WriteAsync("salaries", "much");
        await alice.ControlAsync("/v1/tenants/acme/acls/default", new { @default = "allow" });
        await AllowAsync("payroll");
        Assert.Equal(403, (await vera.ReadAsync("salaries")).Status);
        (await world.As("vera").JsonAsync("POST", "/v1/dead-letters/salaries/read", first)).IsRefused(403, "do not let operator:vera read");

        await AllowAsync("operator:vera");
        Assert.Equal(["much"], (await vera.ReadAsync("salaries")).Values);

        Task AllowAsync(string principal) => alice.ControlAsync("/v1/tenants/acme/acls", new { resourceType = "topic", name = "salaries", principal, operation = "read" });
    }

    [Fact]
    public async Task A_refused_change_of_another_tenant_is_shown_only_to_the_federation()
    {
        Assert.Equal(403, (await world.As("alice").JsonAsync("DELETE", "/v1/topics/wanted?tenant=globex")).Status);
        Assert.Equal("alice", (await world.As("auditor").GetAsync("/v1/audit?search=topics/wanted")).Each("entries", "operator"));
        Assert.Equal("", (await world.As("gina").GetAsync("/v1/audit?search=topics/wanted")).Each("entries", "operator"));
    }
}
