using System.Net;
using System.Net.Http.Json;
using System.Text;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Tests.Unit.GroupOperations;

namespace Tests.Unit.Tenancy;

/// <summary>The policies mirrors and data-regions with real clients. Each test has a tenant of its own.</summary>
public sealed class RunningPoliciesTests(RunningRegions regions) : IClassFixture<RunningRegions>
{
    private const string Forbidden = "may store no data in us";
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);
    private (string Name, string Password) _user;

    [Fact]
    public async Task A_client_can_delete_its_mirrored_topic_and_create_it_again_but_not_that_of_an_operator()
    {
        await CreateTenantAsync("shop");
        using IAdminClient eu = Admin("eu"), us = Admin("us");
        await Task.WhenAll(CreateAsync(eu, "twin"), CreateAsync(us, "twin"));
        await SaysAsync("policy set shop mirrors=us", "get the mirrors too, or `fed status` says why not: twin");
        for (var round = 0; round < 2; round++)
        {
            await CreateAsync(eu, "payments");
            await Wait.UntilAsync(() => Topics(us).Contains("payments"));
            await us.DeleteTopicsAsync(["payments"], new() { OperationTimeout = Limit });
            Assert.DoesNotContain("payments", Topics(eu).Concat(Topics(us)));
        }

        await regions.RowsAsync("topic create orders --tenant shop --home eu");
        Assert.Contains("orders", Topics(us));
        await Assert.ThrowsAsync<DeleteTopicsException>(() => eu.DeleteTopicsAsync(["orders"]));
        await Wait.UntilAsync(() => StatusHasAsync("us has a topic with the same name"));
    }

    [Fact]
    public async Task Another_region_stores_neither_topics_nor_schemas_and_forwards_requests_for_schemas()
    {
        await CreateTenantAsync("bank");
        await regions.RowsAsync("policy set bank data-regions=eu");
        using IAdminClient eu = Admin("eu"), us = Admin("us");
        var refusal = await Assert.ThrowsAsync<CreateTopicsException>(() => CreateAsync(us, "asked"));
        Assert.Contains(Forbidden, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(ErrorCode.UnknownTopicOrPart, us.GetMetadata("used", Limit).Topics[0].Error.Code);
        await Wait.UntilAsync(() => eu.GetMetadata("used", Limit).Topics[0].Partitions.Count > 0);
        foreach (var command in new[] { "create new --home us", "create used --home eu --mirror us --adopt" })
        {
            Assert.Contains(Forbidden, (await regions.FedAsync($"topic {command} --tenant bank")).Errors, StringComparison.Ordinal);
        }

        await RegisterAsync("us");
        Assert.Equal("""["cards"]""", await RegistryAsync("us", "subjects"));
        var exporter = new { name = "out", config = new Dictionary<string, string> { ["schema.registry.url"] = regions.Url("us") } };
        var answer = await RegistryAsync("eu", "exporters", exporter, HttpStatusCode.Conflict);
        Assert.Contains("allows no exporters", answer, StringComparison.Ordinal);
        Assert.Empty(StoredInUs("bank"));
    }

    [Fact]
    public async Task What_is_elsewhere_is_named_and_stays_until_an_operator_removes_it()
    {
        await CreateTenantAsync("clinic");
        using var us = Admin("us");
        await CreateAsync(us, "stray");
        await RegisterAsync("eu");
        await Wait.UntilAsync(() => StoredInUs("clinic").Count == 2);
        await SaysAsync("policy set clinic data-regions=eu", "us has topic stray", "us has a mirror of the schemas");
        await Wait.UntilAsync(() => StatusHasAsync("tenant clinic has the policy data-regions=eu"));
        Assert.Equal(2, StoredInUs("clinic").Count);

        await regions.RowsAsync("topic create stray --tenant clinic --home us --mirror eu --adopt");
        await regions.RowsAsync("topic move stray --tenant clinic --to eu");
        await regions.RowsAsync("mirror remove stray --tenant clinic --region us --yes");
        await regions.RowsAsync("mirror remove _schemas --tenant clinic --region us --yes");
        Assert.Equal("""["cards"]""", await RegistryAsync("us", "subjects"));
        Assert.Empty(StoredInUs("clinic"));
        await Wait.UntilAsync(async () => !await StatusHasAsync("clinic"));
    }

    [Fact]
    public async Task An_admin_is_warned_about_a_region_that_the_tenant_may_not_use()
    {
        const string Warning = "us gets records of tenant local, although its clients may use only eu";
        await regions.RowsAsync("tenant create local --regions eu");
        Assert.DoesNotContain(Warning, (await regions.FedAsync("topic create orders --tenant local")).Errors, StringComparison.Ordinal);
        var elsewhere = await Cli.Fed.RunAsync("schema", "list", "--tenant", "local", "--url", regions.Url("us"));
        Assert.True(elsewhere.Code == 0 && elsewhere.Errors.Contains("Using eu", StringComparison.Ordinal), $"{elsewhere}");
        await SaysAsync("topic alter orders --tenant local --mirror us", Warning);
        await SaysAsync("topic move orders --tenant local --to us", Warning);
        await SaysAsync("bundle create app --tenant local --prefix app- --home eu --mirror us", Warning);
    }

    [Theory]
    [InlineData("topic")]
    [InlineData("bundle")]
    public async Task Without_a_named_home_records_stay_in_the_tenants_regions(string kind)
    {
        await regions.RowsAsync($"tenant create {kind}-in-us --regions us");
        await regions.RowsAsync($"{kind} create app --tenant {kind}-in-us{(kind == "bundle" ? " --prefix app-" : "")}");
        var created = JsonNode.Parse(await regions.Http.GetStringAsync($"{regions.Url()}/v1/{kind}s/app?tenant={kind}-in-us"))!;
        Assert.Equal("us", (string?)created["home"]);
    }

    private static Task CreateAsync(IAdminClient admin, string name) => admin.CreateTopicsAsync([new() { Name = name, NumPartitions = 1 }]);

    private static List<string> Topics(IAdminClient admin) => admin.GetMetadata(Limit).Topics.ConvertAll(static topic => topic.Topic);

    private List<string> StoredInUs(string tenant)
    {
        using var broker = new AdminClientBuilder(new ClientConfig { BootstrapServers = $"127.0.0.1:{regions.BrokerPort + 100}" }).Build();
        return Topics(broker).FindAll(name => name.StartsWith($"{tenant}.", StringComparison.Ordinal));
    }

    private async Task CreateTenantAsync(string name)
    {
        await regions.RowsAsync($"tenant create {name}");
        using var answer = await regions.Http.PostAsJsonAsync($"{regions.Url()}/v1/tenants/{name}/credentials", new { name = "test" });
        var credential = JsonNode.Parse(await answer.Content.ReadAsStringAsync())!;
        _user = ((string)credential["username"]!, (string)credential["password"]!);
    }

    private IAdminClient Admin(string region) => new AdminClientBuilder(new ClientConfig
    {
        BootstrapServers = $"127.0.0.1:{IPEndPoint.Parse(regions.Gateway(region)).Port + 1}",
        SecurityProtocol = SecurityProtocol.SaslPlaintext,
        SaslMechanism = SaslMechanism.ScramSha512,
        SaslUsername = _user.Name,
        SaslPassword = _user.Password,
        AllowAutoCreateTopics = true,
    }).Build();

    private async Task SaysAsync(string command, params string[] warnings)
    {
        var run = await regions.FedAsync(command);
        Assert.True(run.Code == 0 && warnings.All(warning => run.Errors.Contains(warning, StringComparison.Ordinal)), $"{run}");
    }

    private async Task<bool> StatusHasAsync(string text) =>
        (await regions.Http.GetStringAsync($"{regions.Url()}/v1/status")).Contains(text, StringComparison.Ordinal);

    private Task<string> RegisterAsync(string region) => RegistryAsync(region, "subjects/cards/versions", new { schema = "\"string\"" });

    private async Task<string> RegistryAsync(string region, string path, object? body = null, HttpStatusCode status = HttpStatusCode.OK)
    {
        var method = body is null ? HttpMethod.Get : HttpMethod.Post;
        using var request = new HttpRequestMessage(method, $"{regions.Url(region)}/registry/{path}");
        request.Headers.Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{_user.Name}:{_user.Password}")));
        request.Content = body is null ? null : JsonContent.Create(body);
        using var response = await regions.Http.SendAsync(request);
        var text = await response.Content.ReadAsStringAsync();
        Assert.True(response.StatusCode == status, $"{response.StatusCode} {text}");
        return text;
    }
}
