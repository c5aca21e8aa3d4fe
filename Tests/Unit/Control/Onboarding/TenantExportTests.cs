using System.Text.Json;
using Federation.Cli.Tenants;
using Federation.Control.Tenants.Wishes;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.Tenancy.Acls;
using Federation.Core.Tenancy.Policies;
using Protocol.Contracts.Control;
using Tests.Harness;
using Tests.Unit.Cli;
using Tests.Unit.Tenancy;
using YamlDotNet.Serialization;

namespace Tests.Unit.Onboarding;

/// <summary>`fed export` writes what `fed apply` reads.</summary>
public sealed class TenantExportTests : IDisposable
{
    private static readonly string[] Regions = ["eu", "us", "no", "on"];
    private static readonly string[] Names = ["orders", "null", "true", "No", "123", "1e3", "0x1F", "007", "-", "---", ".inf", "2026-01-01", "a.b", "_", "default", "10MB"];

    private static readonly string[] Texts =
    [
        .. Names, "*", "~", " ", "a: b", "a #b", "a, b", "[a]", "{a", "&a", "!a", "|", ">", "'", "\"", "\\", "%", "@a", "`", "? a", "<<", "User:", "CN=a/O=b", "ü", "日本", "😀",
        "\n", "\r", "\t", "\0", "\u0085", "\u00a0", "\u2028", "\ufeff", "\n---\n", "12:30",
    ];

    private readonly string _folder = Directory.CreateTempSubdirectory("export-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Exported_tenants_need_no_change_and_are_the_same_in_an_empty_federation()
    {
        var random = new Random(RandomSeed.Choose());
        for (var round = 0; round < 100; round++)
        {
            var ledger = Empty();
            foreach (var tenant in Some(random, ["demo", "acme", "null", "yes"]))
            {
                Fill(ledger, tenant, random);
            }

            var (tenants, mistakes) = TenantFile.ParseText("all.yaml", Yaml(ledger));
            Assert.Empty(mistakes);
            var read = tenants.Select(static tenant => tenant.Wish).ToArray();
            var again = TenantPlannerTests.Plan(ledger, read);
            Assert.Empty(again.Problems);
            Assert.Empty(again.Changes);

            var other = Empty();
            var plan = TenantPlannerTests.Plan(other, read);
            Assert.Empty(plan.Problems);
            plan.Tenants.ForEach(tenant => TenantPlannerTests.Do(other, tenant));
            Assert.Equal(Contents(ledger.Image), Contents(other.Image));
        }
    }

    [Fact]
    public void Other_readers_of_YAML_find_texts_too()
    {
        var yaml = TenantYaml.Write(new() { Name = "no", Credentials = Texts });
        var read = new DeserializerBuilder().WithAttemptingUnquotedStringTypeDeserialization().Build().Deserialize<Dictionary<string, object>>(yaml);
        Assert.Equal<object>(Texts, (List<object>)read["credentials"]);
        Assert.Contains("tenant: \"no\"\n", yaml, StringComparison.Ordinal);
    }

    [Fact]
    public void A_new_tenant_can_have_more_topics_than_an_onboarding_takes()
    {
        var ledger = Empty();
        var wish = new TenantWish { Name = "acme", Topics = [.. Enumerable.Range(0, 101).Select(static n => new TopicWish { Name = $"t{n}" })] };
        TenantPlannerTests.Do(ledger, Assert.Single(TenantPlannerTests.Plan(ledger, wish).Tenants));
        Assert.Equal(101, ledger.Image.Topics.Count);
    }

    [Fact]
    public async Task More_tenants_than_one_request_takes_are_checked_in_several()
    {
        const string Answer = """{"changes":[],"problems":[{"tenant":0,"path":"","message":"wrong"}],"pending":[],"credentials":[]}""";
        await using var server = await Fed.ServerAsync(200, "application/json", Answer);
        var file = Path.Combine(_folder, "all.yaml");
        await File.WriteAllTextAsync(file, string.Join("---\n", Enumerable.Range(0, ApplyBody.MaxTenants + 1).Select(static n => $"tenant: t{n}\n")));
        var run = await Fed.RunAsync("apply", "-f", file, "--url", $"{server.Url}");
        Assert.Equal([500, 501], server.Requests.Select(static request => JsonSerializer.Deserialize(request.Body, ApplyJson.Default.ApplyBody)!.Tenants!.Length));
        Assert.Matches(@"all\.yaml:1: wrong\n.*all\.yaml:1001: wrong", run.Errors);
    }

    [Fact]
    public void What_a_file_cannot_describe_is_named()
    {
        var ledger = Empty();
        ledger.Do(new FederationCommand.CreateTenant("acme", [], "gold"));
        ledger.Do(new FederationCommand.CreateCredential("acme", "app", "app", TenantPlannerTests.Secrets));
        ledger.Do(new FederationCommand.SuspendTenant("acme"));
        ledger.Do(new FederationCommand.ChangeAcls("acme", [new(AclResource.Topic, "a,b", AclPattern.Literal, "User:app", "*", AclOperation.Read, AclPermission.Allow)], []));
        ledger.Do(new FederationCommand.JoinRegions("acme", "sales", ["eu", "us"], 1, [], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.NoteSettings("acme", "sales.us", "us", new Dictionary<string, string> { ["segment.ms"] = "5" }));
        ledger.Do(new FederationCommand.FailOverTopic("acme", "sales.eu", "eu", "us"));
        ledger.Do(new FederationCommand.NoteFenced("acme", "sales.eu", 2, [0]));
        ledger.Do(new FederationCommand.NotePromoted("acme", "sales.eu", new("us"), 2, [0]));
        string[] words = ["suspended", "plan 'gold'", "regional topics of sales", "home of topic sales.eu is us", "credential admin", "'a,b'"];
        var notes = TenantExport.Of(ledger.Image, null).Notes;
        Assert.Equal(words, notes.Select(note => Array.Find(words, word => note.Contains(word, StringComparison.Ordinal))));
    }

    [Fact]
    public void An_active_active_topic_with_one_remaining_region_can_be_created_from_its_file()
    {
        var ledger = Empty();
        ledger.Do(new FederationCommand.JoinRegions("demo", "sales", ["eu", "us"], 1, [], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.RemoveWriter("demo", "sales", "us"));
        var export = TenantExport.Of(ledger.Image, "demo");
        Assert.Equal("tenant demo: topic sales.us is left out, because us no longer writes to sales", Assert.Single(export.Notes));

        var other = Empty();
        TenantPlannerTests.Do(other, Assert.Single(TenantPlannerTests.Plan(other, export.Tenants).Tenants));
        Assert.Equal("eu", Assert.Single(other.Image.ActiveActive["demo.sales"].Regions).Name);
        Assert.Equal("us", Assert.Single(other.Image.Topics["demo.sales.eu"].Mirrors).Name);
    }

    [Fact]
    public async Task Only_a_file_creates_an_active_active_topic_with_one_region()
    {
        await using var api = await ControlApi.StartAsync();
        var run = await api.FedAsync("topic create sales --active-active eu");
        Assert.Equal((2, $"fed: {ActiveActiveTopic.TooFewRegions}"), (run.Code, run.Errors.TrimEnd()));
    }

    [Fact]
    public async Task Files_have_no_secrets_and_are_replaced_only_on_request()
    {
        await using var api = await ControlApi.StartAsync();
        api.Ledger.Execute(new FederationCommand.CreateCredential("acme", "admin", "admin", TenantPlannerTests.Secrets));
        const string Acme = """
            # For `fed apply`. Passwords are not exported: a credential that is created from this file gets a new one.
            tenant: acme
            regions: []
            quotas: {}
            application-quotas: []
            credentials:
              - admin
            acls: []
            policies: {}

            """;
        var run = await api.FedAsync("export --tenant acme");
        Assert.Equal((0, Acme.ReplaceLineEndings("\n")), (run.Code, run.Output));
        Assert.StartsWith("Not exported: passwords", run.Errors, StringComparison.Ordinal);
        Assert.Equal(3, (await api.FedAsync("export --tenant missing")).Code);

        var (acme, demo) = (Path.Combine(_folder, "acme.yaml"), Path.Combine(_folder, "demo.yaml"));
        await File.WriteAllTextAsync(demo, "mine");
        string[] export = ["export", "--out", _folder, "--url", $"{api.Url}"];
        Assert.Equal(5, (await Fed.RunAsync(export)).Code);
        Assert.Equal([demo], Directory.GetFiles(_folder));
        Assert.Equal("mine", await File.ReadAllTextAsync(demo));
        Assert.Equal(0, (await Fed.RunAsync([.. export, "--force"])).Code);
        Assert.Equal([acme, demo], Directory.GetFiles(_folder).Order(StringComparer.Ordinal));
        Assert.Equal(run.Output, await File.ReadAllTextAsync(acme));
    }

    private static FederationLedger Empty()
    {
        var ledger = new FederationLedger();
        Array.ForEach(Regions, region => ledger.Do(new FederationCommand.JoinRegion(new(region))));
        return ledger;
    }

    /// <summary>The export, after its way through the API's JSON.</summary>
    private static string Yaml(FederationLedger ledger) => string.Join(
        "---\n",
        JsonSerializer.Deserialize(JsonSerializer.Serialize(TenantExport.Of(ledger.Image, null), ApplyJson.Default.ExportResult), ApplyJson.Default.ExportResult)!
            .Tenants.Select(TenantYaml.Write));

    /// <summary>Creates a tenant with random parts, by the ledger's own commands.</summary>
    private static void Fill(FederationLedger ledger, string tenant, Random random)
    {
        if (tenant != "demo")
        {
            ledger.Do(new FederationCommand.CreateTenant(tenant, Some(random, Regions), One<string?>(random, null, "small", "large")));
            ledger.Do(new FederationCommand.CreateCredential(tenant, "admin", "admin", TenantPlannerTests.Secrets));
        }

        foreach (var name in Some(random, Names))
        {
            var regions = Some(random, Regions).DefaultIfEmpty("eu").ToArray();
            var configs = Some(random, [("retention.ms", "-1"), ("segment.bytes", "1048576"), ("cleanup.policy", One(random, "", "compact,delete")), ("min.cleanable.dirty.ratio", "0.5")])
                .ToDictionary();
            ledger.Do(regions.Length > 1 && name.Length > 1 && random.Next(3) == 0
                ? new FederationCommand.JoinRegions(tenant, name, regions[..2], random.Next(1, 9), regions[2..], configs)
                : new FederationCommand.CreateTopic(tenant, name, random.Next(1, 9), regions[0], regions[1..], configs)
                {
                    Failover = regions.Length > 1 ? One(random, FailoverMode.Manual, FailoverMode.Auto) : FailoverMode.Manual,
                });
        }

        foreach (var name in Some(random, Names))
        {
            ledger.Do(new FederationCommand.CreateCredential(tenant, name, One(random, name, One(random, Names)), TenantPlannerTests.Secrets));
        }

        foreach (var (application, client) in Some(random, [("", ""), (Name(), ""), ("", Name()), (Name(), Name())]))
        {
            if (new AclMistakes(ledger.Image, tenant).InQuota(application, [new("produce", 1)]) is not null)
            {
                continue;
            }

            foreach (var dimension in Some(random, ["produce", "requests", "connections", "storage"]))
            {
                ledger.Do(new FederationCommand.SetQuotas(tenant, application, client, [new(dimension, One(random, 0, 500, 2_000_000, 1 << 20, random.Next()))]));
            }
        }

        foreach (var resource in Some(random, Enum.GetValues<AclResource>()[2..]))
        {
            var name = resource switch { AclResource.Cluster => Acl.ClusterName, AclResource.Topic => One(random, Names), _ => Text() };
            var acl = new Acl(
                resource, name, One(random, AclPattern.Literal, AclPattern.Prefixed), $"User:{Text()}", One(random, "*", "::1", "10.0.0.1"),
                One(random, Enum.GetValues<AclOperation>()[2..]), One(random, AclPermission.Allow, AclPermission.Deny));
            if (new AclMistakes(ledger.Image, tenant).In(acl) is null)
            {
                AclDefault? setting = ledger.Image.Tenants.Find(tenant)!.Acls.Default ?? One(random, AclDefault.Allow, AclDefault.Deny);
                ledger.Do(new FederationCommand.ChangeAcls(tenant, [acl], []) { Default = setting });
                ledger.Do(new FederationCommand.ChangeAcls(tenant, [], random.Next(4) == 0 ? [acl] : []));
            }
        }

        foreach (var topic in Some(random, Names).Concat(Some(random, [""])))
        {
            var policy = new TopicPolicy
            {
                AllAcks = One<bool?>(random, null, true, false),
                MaxBatchBytes = One<long?>(random, null, 1000, random.Next(1, int.MaxValue)),
                MaxRetentionMs = One<long?>(random, null, TopicPolicy.AnyRetention, 86_400_000, random.Next(1, int.MaxValue)),
                Names = topic.Length == 0 ? One<string?>(random, null, "*", "true", "a-*,123") : null,
                ValueSchema = One<bool?>(random, null, true),
            };
            ledger.Do(new FederationCommand.SetPolicy(tenant, topic, policy, []));
        }

        string Text() => string.Concat(Some(random, Texts).DefaultIfEmpty("a"));

        string Name() => string.Concat(Text().Select(static c => char.IsControl(c) ? '-' : c));
    }

    /// <summary>What the ledger has about tenants, one line for each part. It does not use the export's code.</summary>
    private static List<string> Contents(FederationImage image) =>
    [
        .. image.Tenants.Tenants.Values.SelectMany(static IEnumerable<string> (TenantAccount tenant) =>
        [
            $"{tenant.Id} {tenant.State} {tenant.Plan} {string.Join(',', tenant.Regions)}",
            .. tenant.Credentials.Values.Select(static credential => $"{credential.UserName} {credential.Principal}"),
            .. tenant.Acls.All.Union(tenant.Acls.Closed).Select(static acl => $"{acl}").Order(StringComparer.Ordinal),
            $"{tenant.Acls.Default}",
            .. tenant.Policies.Select(static policy => $"{policy}"),
        ]),
        .. image.Quotas.Values.Select(static quota => $"{quota}"),
        .. image.ActiveActive.Select(static topic => $"{topic.Key} {string.Join(',', topic.Value.Regions)}"),
        .. image.Topics.Values.Select(static t => $"{t.ClusterName} {t.Partitions} {t.Home} {string.Join(',', t.Mirrors)} {t.Failover} {string.Join(',', t.Configs)}"),
    ];

    private static T One<T>(Random random, params T[] items) => items[random.Next(items.Length)];

    /// <summary>Up to four different items, in any order.</summary>
    private static T[] Some<T>(Random random, T[] items) => [.. items.OrderBy(_ => random.Next()).Take(random.Next(5))];
}
