using Federation.Cli;
using Federation.Cli.Tenants;
using Federation.Control.Topics;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Federation.Standalone.Run;
using Protocol.Contracts.Control;

namespace Tests.Unit.Cli;

/// <summary>Options and files take what people ordinarily write, and refuse what has two meanings.</summary>
public sealed class OrdinaryInputTests
{
    [Fact]
    public async Task A_topic_is_created_with_units_and_capitals()
    {
        await using var api = await ControlApi.StartAsync();
        var run = await api.FedAsync("topic create orders --home EU --mirror US --failover MANUAL -o JSON -c retention.ms=7d retention.bytes=1GiB");
        Assert.Equal((0, ""), (run.Code, run.Errors));
        var topic = api.Ledger.Image.Topics["demo.orders"];
        Assert.Equal(("eu", "us", "604800000", "1073741824"), (topic.Home.Name, topic.Mirrors[0].Name, topic.Configs["retention.ms"], topic.Configs["retention.bytes"]));
    }

    [Theory]
    [InlineData("log.retention.hours", "7d", "168")]
    [InlineData("log.retention.hours", "90m", null)]
    [InlineData("retention.ms", "-1", "-1")]
    [InlineData("retention.ms", "1GB", null)]
    [InlineData("retention.bytes", "7d", null)]
    [InlineData("rpo.max", "5m", "300s")]
    [InlineData("rpo.max", "500ms", "500ms")]
    [InlineData("cleanup.policy", "compact", "compact")]
    [InlineData("cleanup.policy", "Compact, DELETE", "compact,delete")]
    [InlineData("cleanup.policy", "Keep", "Keep")]
    [InlineData("compression.type", "GZIP", "gzip")]
    [InlineData("log.message.timestamp.type", "logappendtime", "LogAppendTime")]
    public void The_name_of_a_setting_says_which_unit_it_has(string name, string text, string? expected) =>
        Assert.Equal(expected, SettingUnits.Convert(name, text) is (var value, null) ? value : null);

    [Fact]
    public void A_region_file_takes_units_and_capitals()
    {
        const string text = """
            region: eu
            roles: [Broker, GATEWAY, control, link, quota]
            broker: { flush: OS, properties: { log.retention.ms: 7d } }
            gateway: { max-session-seconds: 1h, max-connection-rate: 2k/s }
            """;
        var (options, mistakes) = RegionFile.Read(ConfigFile.Parse("region.yaml", text, new System.Collections.Hashtable()));
        Assert.Empty(mistakes);
        var (broker, gateway) = (options!.Regions[0].Brokers[0], options.Regions[0].Gateways[0]);
        Assert.Equal(("Os", "604800000"), ($"{broker.Flush}", broker.Properties["log.retention.ms"]));
        Assert.Equal((TimeSpan.FromHours(1), 2000), (gateway.MaxSession, gateway.MaxConnectionRate));
    }

    [Fact]
    public void A_tenant_file_takes_regions_in_capitals()
    {
        var tenant = TenantFile.ParseText("f", "tenant: acme\nregions: EU, US\ntopics: { orders: { home: EU, mirrors: [US] } }").Tenants[0].Wish;
        Assert.Equal(["eu", "us", "eu", "us"], [.. tenant.Regions!, tenant.Topics![0].Home!, .. tenant.Topics[0].Mirrors!]);
    }

    [Fact]
    public void A_word_that_is_no_choice_is_named_with_its_correction() =>
        Assert.Equal("fed: --output does not take 'jsn'; did you mean json?", CommandTree.ErrorsIn(["topic", "list", "-o", "jsn"])[0]);

    [Theory]
    [InlineData("24h")]
    [InlineData("86400")]
    public async Task The_overlap_of_passwords_is_a_duration(string overlap)
    {
        await using var api = await ControlApi.StartAsync();
        await api.FedAsync("credential create app --tenant acme");
        var before = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        Assert.Equal(0, (await api.FedAsync($"credential rotate app --tenant acme --overlap {overlap}")).Code);
        Assert.InRange(api.Ledger.Image.Tenants.Find("acme")!.Credentials["app"].PreviousUntilMs - 86_400_000, before, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
    }

    [Theory]
    [InlineData("acme/team/billing", "team/billing", "")]
    [InlineData("acme/team/billing/reader", "team/billing", "reader")]
    [InlineData("acme/web/reader", "web", "reader")]
    [InlineData("acme/*/a/b", "*", "a/b")]
    [InlineData("acme --principal spiffe://acme/web", "spiffe://acme/web", "")]
    [InlineData("acme --principal User:a/b --client-id c/d", "a/b", "c/d")]
    [InlineData("acme/spiffe://acme/web", null, null)]
    [InlineData("acme/CN=web/O=acme", null, null)]
    [InlineData("acme/web --principal app", null, null)]
    public async Task A_principal_with_slashes_is_not_taken_for_a_client_id(string who, string? application, string? client)
    {
        await using var api = await ControlApi.StartAsync();
        api.Ledger.Execute(new FederationCommand.NoteUses(20_000, [new("acme", UseKind.Write, "User:team/billing")]));
        var run = await api.FedAsync($"quota set {who} produce=1MB/s");
        var quota = api.Ledger.Image.Quotas.Values.SingleOrDefault();
        Assert.Equal((application is null ? 2 : 0, application, client), (run.Code, quota?.Application, quota?.Client));
    }

    [Fact]
    public async Task The_order_of_a_credentials_regions_does_not_choose_the_default()
    {
        await using var api = await ControlApi.StartAsync();
        using var http = new HttpClient();
        using var answer = await http.PostAsync(new Uri(api.Url, "/v1/tenants/acme/credentials"), new StringContent("""{"name":"app"}""", null, "application/json"));
        var issued = System.Text.Json.JsonSerializer.Deserialize(await answer.Content.ReadAsStringAsync(), TenantJson.Default.IssuedCredential)!;
        var reordered = issued with { Bootstrap = issued.Bootstrap.Reverse().ToDictionary() };
        using var messages = new StringWriter();
        Assert.Equal(("eu", ""), (ClientConfigCommand.DefaultRegionOf(reordered, messages), $"{messages}"));

        Assert.Equal("us", ClientConfigCommand.DefaultRegionOf(reordered with { DefaultRegion = null }, messages));
        Assert.Contains("its first region, us", $"{messages}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_disks_of_a_returned_region_do_not_prove_that_nothing_is_missing()
    {
        await using var api = await ControlApi.StartAsync();
        api.Ledger.Execute(new FederationCommand.CreateTopic("demo", "orders", 1, "eu", ["us"], new Dictionary<string, string>()));
        api.Ledger.Execute(new FederationCommand.FailOverTopic("demo", "orders", "eu", "us", new([], SilentMs: 70)));
        api.Ledger.Execute(new FederationCommand.NoteFenced("demo", "orders", 2, [10]));
        api.Ledger.Execute(new FederationCommand.NotePromoted("demo", "orders", new("us"), 2, [10]));
        api.Ledger.Execute(new FederationCommand.NoteRejoined("demo", "orders", new("eu"), 2));
        var run = await Fed.RunProgramAsync("NO_COLOR", "1", "moves", "--url", $"{api.Url}");
        Assert.Contains("\tnone found", run.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_printed_name_of_a_fork_works_without_its_tenant()
    {
        await using var api = await ControlApi.StartAsync();
        api.Ledger.Execute(new FederationCommand.CreateTopic("acme", "orders", 1, "eu", ["us"], new Dictionary<string, string>()));
        api.Ledger.Execute(new FederationCommand.FailOverTopic("acme", "orders", "eu", "us"));
        api.Ledger.Execute(new FederationCommand.NoteFenced("acme", "orders", 2, [10]));
        api.Ledger.Execute(new FederationCommand.NotePromoted("acme", "orders", new("us"), 2, [10]));
        api.Ledger.Execute(new FederationCommand.NoteFork("acme", "orders", new("eu"), 2, [new(0, 10, 15)]));
        api.Ledger.Execute(new FederationCommand.NoteRejoined("acme", "orders", new("eu"), 2));
        var name = Assert.Single(api.Ledger.Image.Topics["acme.orders"].Forks).Topic;

        // No region carries out the decision, so the command waits until the topic is deleted.
        var discarding = api.FedAsync($"moves discard {name} --yes");
        await Wait.UntilAsync(() => discarding.IsCompleted || api.Ledger.Image.Topics["acme.orders"].Forks[0].State == ForkState.Discarding);
        Assert.Equal(ForkState.Discarding, api.Ledger.Image.Topics["acme.orders"].Forks[0].State);
        api.Ledger.Execute(new FederationCommand.DeleteTopic("acme", "orders"));
        await discarding;
    }
}
