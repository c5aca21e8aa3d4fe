using System.Text.Json;
using Federation.Control.Clients;
using Federation.Control.Ledger;
using Federation.Control.Measurements;
using Federation.Core.Clients;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Kernel.Ids;
using Kernel.Machines;
using Tests.Unit.Control;
using Tests.Unit.Gateway;
using Tests.Unit.Tenancy;

namespace Tests.Unit.Clients;

/// <summary>How the applications of several processes reach their control node.</summary>
public sealed class ApplicationReportsTests
{
    private static readonly ClientApplication Shop = new("acme", "shop", "web", new("kgo", "1.22")) { Connections = 1 };
    private readonly ApplicationReports _reports = new();

    [Fact]
    public void A_report_about_one_tenant_replaces_only_its_applications_and_its_version()
    {
        _reports.Add("b", null, new([Shop, Shop with { Tenant = "globex" }], 5, [], ["tls"]), At(0));
        _reports.Add("b", ["acme"], new([], 7, [], ["tls"]), At(1));
        Assert.Equal("globex", Assert.Single(Read(null, 1).Applications).Tenant);
        Assert.Empty(Read("acme", 1).Applications);
        Assert.Equal((7, 5, 5, 5), (Read("acme", 1).Version, Read("globex", 1).Version, Read("other", 1).Version, Read(null, 1).Version));
        Assert.Equal(["tls"], Read("acme", 1).Listeners);
    }

    [Fact]
    public void A_process_holds_the_version_back_until_an_active_control_node_has_missed_three_reports()
    {
        Assert.Equal(0, Read("acme", 0).Version);
        _reports.Add("b", null, new([Shop], 5, [], ["tls"]), At(0));

        // The control node was a standby in between.
        foreach (var second in Enumerable.Range(100, 16))
        {
            Assert.Equal((0, 0), (Read("acme", second).Version, Read("acme", second).Silent.Count));
        }

        var late = Read("acme", 116);
        Assert.Equal((9, "b", 0), (late.Version, Assert.Single(late.Silent), Assert.Single(late.Applications).Connections));
        Assert.Empty(late.Listeners);
    }

    [Fact]
    public void An_application_keeps_the_periods_of_an_old_connection_but_not_its_names()
    {
        var merged = Assert.Single(ApplicationLists.Merge(
        [
            Shop with { Connections = 0, LastMs = 10, Groups = ["old"], Reads = [new(0, 10)] },
            Shop with { SinceMs = 60_200, LastMs = 70_000, Groups = ["open"], Reads = [new(60_200, 70_000)] },
            Shop with { Connections = 0, SinceMs = 50_000, LastMs = 60_000, Groups = ["closed"], Reads = [new(50_000, 60_000)] },
        ]));
        Assert.Equal((1, 50_000, 70_000), (merged.Connections, merged.SinceMs, merged.LastMs));
        Assert.Equal(["closed", "open"], merged.Groups);
        Assert.Equal([new(0, 10), new(50_000, 70_000)], merged.Reads);
    }

    [Fact]
    public void Applications_beyond_the_limit_share_an_entry_that_has_their_groups()
    {
        var many = Enumerable.Range(0, ApplicationLists.MaxPerTenant + 5).Select(i => Shop with { ClientId = $"{i}", Groups = [$"{i}"] });
        var merged = ApplicationLists.Merge([.. many, Shop with { Tenant = "globex" }]);
        var others = Assert.Single(merged, static one => one.ClientId == ApplicationLists.Others);
        Assert.Equal((ApplicationLists.MaxPerTenant + 2, 5, 5), (merged.Count, others.Connections, others.Groups.Count));
    }

    [Fact]
    public void Only_tenants_with_news_or_a_switch_are_reported_between_the_complete_reports()
    {
        var (schedule, calm) = (new ReportSchedule(), With(ClientRouting.None));
        Assert.Null(schedule.Due(calm, [], At(0)));
        Assert.Equal(("globex", 1000), Next(calm, "globex"));
        var changing = With(ClientRouting.None with { Change = new(ClientRoutes.None, 0, []) });
        Assert.Equal([("acme", 200), ("acme", 200)], new[] { Next(changing), Next(changing) });
        Assert.Equal(("acme", 500), Next(With(ClientRouting.None with { IsRecent = true })));
        Assert.Equal([("acme", 1000), ("", 1000)], new[] { Next(calm), Next(calm) });
        Assert.Null(schedule.Due(calm, [], At(5)));
        schedule.Failed();
        Assert.Null(schedule.Due(calm, [], At(6)));

        (string, int) Next(TenantDirectory tenants, params string[] news) =>
            (string.Join(',', schedule.Due(tenants, news, At(1))!), (int)schedule.Sent().TotalMilliseconds);
        static TenantDirectory With(ClientRouting routing) => TenantDirectory.Initial with
        {
            Tenants = TenantDirectory.Initial.Tenants.Add("acme", new(new("acme")) { Clients = routing }),
        };
    }

    [Fact]
    public async Task An_operator_of_tenants_sees_neither_other_tenants_nor_machines_in_the_answer_of_another_process()
    {
        var ledger = new FederationLedger();
        ledger.Do(new FederationCommand.JoinRegion(new RegionId("eu")));
        ClientApplication[] all =
            [Shop with { Groups = ["g"], Reads = [new(1, 2)] }, Shop with { Tenant = "globex" }, Shop with { Connections = 0 }];
        var json = JsonSerializer.Serialize(new MeasureAnswer { Clients = new(all, 1, ["eu-2"], []) }, LedgerJson.Options);
        var region = new FakeRegion("eu") { Measure = _ => JsonSerializer.Deserialize<MeasureAnswer>(json, LedgerJson.Options)! };
        var survey = new ClientSurvey(new LedgerView(ledger), _ => region);

        var own = await survey.ListAsync(new(["acme", "initech"]), null, null, TestContext.Current.CancellationToken);
        Assert.True(own.Applications is [{ Tenant: "acme", Library: "kgo", Groups: ["g"] }]);
        Assert.DoesNotContain("eu-2", Assert.Single(own.Unknown).Reason, StringComparison.Ordinal);
        var whole = await survey.ListAsync(Audience.All, null, null, TestContext.Current.CancellationToken);
        Assert.Equal(2, whole.Applications.Length);
        Assert.Contains("eu-2", Assert.Single(whole.Unknown).Reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_applications_of_a_lost_region_are_listed_until_another_one_serves_them()
    {
        var ledger = new FederationLedger();
        Array.ForEach<string>(["eu", "us"], region => ledger.Do(new FederationCommand.JoinRegion(new RegionId(region))));
        var served = new Dictionary<string, ClientApplication[]?> { ["eu"] = [Shop], ["us"] = [] };
        var survey = new ClientSurvey(new LedgerView(ledger), region => new FakeRegion(region.Name)
        {
            Measure = _ => new() { Clients = new(served[region.Name] ?? throw new IOException("it is down"), 1, [], []) },
        });
        async Task<Protocol.Contracts.Control.ApplicationResource> OnlyAsync() =>
            Assert.Single((await survey.ListAsync(Audience.All, null, null, TestContext.Current.CancellationToken)).Applications);
        await OnlyAsync();

        served["eu"] = null;
        Assert.True(await OnlyAsync() is { Region: "eu", Connections: 0, Remarks: ["stranded in eu, which does not answer", ..] });
        served["us"] = [Shop];
        Assert.Equal("us", (await OnlyAsync()).Region);
    }

    private static Instant At(int second) => new(second * TimeSpan.TicksPerSecond);

    private RegionClients Read(string? tenant, int second) => _reports.Read(tenant, new([], 9, [], []), ["b"], At(second));
}
