using Federation.Cli;
using Federation.Cli.Tenants;
using Protocol.Contracts.Control;

namespace Tests.Unit.Onboarding;

public sealed class TenantFileTests
{
    [Fact]
    public void Everything_that_a_tenant_can_have_is_read()
    {
        var (tenants, mistakes) = TenantFile.ParseText("acme.yaml", """
            tenant: acme
            plan: small
            regions: eu, us
            quotas: { produce: 10 MB/s }
            topics:
              orders: { partitions: 6, home: eu, mirrors: [us], policies: { value-schema: registered } }
              refunds:
            credentials: [orders-service]
            acls:
              - { principal: orders-service, operation: all, topic: orders-, prefixed: true }
              - { principal: "*", operation: describe, cluster: true, deny: true }
            policies: { acks: all }
            ---
            { "tenant": "beta" }
            """);
        Assert.Empty(mistakes);
        Assert.Equal(["acme", "beta"], tenants.Select(t => t.Wish.Name));
        var acme = tenants[0].Wish;
        Assert.Equal(("small", "10 MB/s"), (acme.Plan, acme.Quotas!["produce"]));
        Assert.Equal(["eu", "us"], acme.Regions!);
        Assert.Equal([("orders", 6, "eu"), ("refunds", null, null)], acme.Topics!.Select(t => (t.Name, t.Partitions, t.Home)));
        Assert.Equal([("topic", "orders-", "prefixed", null), ("cluster", "kafka-cluster", null, "deny")], acme.Acls!.Select(a => (a.ResourceType, a.Name, a.PatternType, a.Permission)));
        Assert.Equal("acme.yaml:4: wrong", tenants[0].Mistake("quotas/produce", "wrong").ToString());
        Assert.Equal("acme.yaml:11: wrong", tenants[0].Mistake("acls/1/operation", "wrong").ToString());
        Assert.Equal(("all", "registered"), (acme.Policies!["acks"], acme.Topics![0].Policies!["value-schema"]));
        Assert.Equal("acme.yaml:6: wrong", tenants[0].Mistake("topics/orders/policies/value-schema", "wrong").ToString());
        Assert.Null(tenants[1].Wish.Quotas);
    }

    [Theory]
    [InlineData("principal: app, operation: read, topic: orders-, prefixed: true")]
    [InlineData("{ principal: app, operation: read, topic: orders-, prefixed: true }")]
    public void An_option_has_an_ACL_in_the_syntax_of_the_files(string text) => Assert.Equal(
        new AclBody { ResourceType = "topic", Name = "orders-", PatternType = "prefixed", Principal = "app", Operation = "read" }, TenantFile.ParseAcl(text));

    [Theory]
    [InlineData("principal: app, operation: read", "an ACL is about one of topic")]
    [InlineData("principal: app, operaton: read, topic: orders", "did you mean operation?")]
    [InlineData("read", "write for example 'principal: app, operation: read, topic: orders'")]
    public void An_option_without_an_ACL_is_refused_with_the_fix(string text, string says) =>
        Assert.Contains(says, Assert.Throws<CliException>(() => TenantFile.ParseAcl(text)).Message, StringComparison.Ordinal);

    /// <summary>A tenants file of the schema registry, where a user can do only what the file allows.</summary>
    [Fact]
    public void The_tenants_of_the_schema_registry_can_be_imported()
    {
        var (tenants, mistakes) = TenantFile.ParseText("tenants.json", """
            { "tenants": [
              { "name": "open", "users": [ { "name": "alice", "password": "sha256$c2FsdA==$aGFzaA==", "permissions": [ { "operations": ["*"] } ] } ] },
              { "name": "acme", "hosts": ["registry.acme.example"], "users": [
                { "name": "bob", "permissions": [ { "operations": ["SUBJECT_READ"], "subjects": ["orders-*", "refunds-value"] }, { "operations": ["EXPORTER_READ"] } ] } ] } ] }
            """);
        Assert.Empty(mistakes);
        Assert.Equal([("open", "alice"), ("acme", "bob")], tenants.Select(t => (t.Wish.Name, Assert.Single(t.Wish.Credentials!))));
        Assert.Null(tenants[0].Wish.Acls);
        Assert.Equal(
            [
                ("admin", "all", "*", null), ("admin", "all", "kafka-cluster", null), ("bob", "describe", "orders-", "prefixed"), ("bob", "describe", "orders", null),
                ("bob", "describe", "refunds", null), ("bob", "describeConfigs", "kafka-cluster", null),
            ],
            tenants[1].Wish.Acls!.Select(acl => (acl.Principal, acl.Operation, acl.Name, acl.PatternType)));
        Assert.Equal("tenants.json:3: wrong", tenants[1].Mistake("credentials/bob", "wrong").ToString());
    }

    [Theory]
    [InlineData("plan: small\ntenant: acme")]
    [InlineData("tenants:\n- name: acme")]
    public void A_name_that_is_in_use_is_refused_with_both_places(string second)
    {
        var (tenants, mistakes) = TenantFile.ParseText("f", $"tenant: acme\n---\n{second}");
        Assert.Single(tenants);
        Assert.Equal("f:4: tenant acme is described twice, also in f:1: put both together, or choose another name", Assert.Single(mistakes).ToString());
    }

    [Fact]
    public void A_principal_in_another_encoding_is_refused_and_not_changed()
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, "tenant: acme\nacls: [{ principal: Müller, operation: all, topic: orders, deny: true }]", System.Text.Encoding.Latin1);
            Assert.Contains("line 2: byte 0xFC is not UTF-8", Assert.Throws<CliException>(() => TenantFile.Read(file)).Message, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Fact]
    public void A_file_without_a_tenant_is_refused()
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, "# tenants\n");
            Assert.EndsWith("describes no tenant; write for example `tenant: acme`", Assert.Throws<CliException>(() => TenantFile.Read(file)).Message, StringComparison.Ordinal);
        }
        finally
        {
            File.Delete(file);
        }
    }

    [Theory]
    [InlineData("tenant: acme\nregion: [eu]", "f:2: 'region' is not known; did you mean regions?")]
    [InlineData("plan: small", "f:1: the name is missing; write `tenant: acme`")]
    [InlineData("- acme", "f:1: a tenant is expected, as `tenant: acme`")]
    [InlineData("tenant: acme\ntopics:\n  orders: { partitions: many }", "f:3: write a number of partitions, as 6")]
    [InlineData("tenant: acme\nquotas: 10MB/s", "f:2: takes settings of its own, on indented lines below it")]
    [InlineData("tenant: acme\nregions: { eu: us }", "f:2: takes a list, as [a, b]")]
    [InlineData("tenant: acme\nacls:\n- { principal: a, operation: read }", "f:3: an ACL is about one of topic, group, transactional-id, cluster")]
    [InlineData("tenant: acme\ncredentials: null", "f:2: takes a list, as [a, b]")]
    [InlineData("{ \"tenant\": null }", "f:1: write a name")]
    [InlineData("tenant: acme\nquotas: {{ limits }}", "f:2: a name is expected before ':'")]
    [InlineData("tenant: acme\nregions: [eu, us\nplan: small\n", "f:")]
    [InlineData("tenant: acme\n  plan: small", "f:2: plan is indented below tenant")]
    [InlineData("tenant: acme\nplan: a\nplan: b", "f:3: plan is in line 2 already")]
    [InlineData("tenant: a\nacls:\n  - principal: a\n    topic: b\nplan: a\n---\ntenant: b\nacls:\n- principal: a\n  topic: *",
        "f:10: topic has a value that means something else in YAML")]
    [InlineData("{\n\t\"tenant\": \"acme\"\n\t\"plan\": \"a\"\n}", "f:3: not valid YAML")]
    [InlineData("tenant: acme\nplan: small\ntopics:\n  orders:\n    home: eu\n\tpartitions: 3\n",
        "f:6: the line begins with a tab")]
    [InlineData("tenant: acme\nregions: [eu,\n  us]\ntopics:\n\torders: {}\n", "f:5: the line begins with a tab")]
    [InlineData("tenant:\u00A0acme\nplan: small\n", "f:1: a non-breaking space")]
    public void A_mistake_has_its_line_and_the_fix(string text, string says)
    {
        var (tenants, mistakes) = TenantFile.ParseText("f", text);
        Assert.Empty(tenants);
        Assert.StartsWith(says, Assert.Single(mistakes).ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void Both_lines_of_a_code_fence_are_named() => Assert.Equal(
        ["f:1: the line is a code fence of Markdown; remove it", "f:3: the line is a code fence of Markdown; remove it"],
        TenantFile.ParseText("f", "```yaml\ntenant: acme\n```\n").Mistakes.Select(static mistake => $"{mistake}"));
}
