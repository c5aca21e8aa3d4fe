using System.Text.Json.Nodes;
using Tests.Unit.Bridge;
using Tests.Unit.Cli;

namespace Tests.Unit.Access;

/// <summary>`fed up` asks for no token, and protects itself against web pages.</summary>
[Collection(nameof(BridgeWorld))]
public sealed class OpenAccessTests(BridgeWorld world)
{
    [Fact]
    public async Task Everybody_gets_a_pass_and_the_audit_log_has_the_changes()
    {
        var tenant = await world.TenantAsync();
        Assert.Equal("""{"name":"anonymous","role":"admin","isSignedIn":false,"records":"write","principal":"operator:anonymous"}""", (await world.Eu.GetAsync("/v1/whoami")).Text);
        var caller = world.Connect((string)(await world.Us.JsonAsync("POST", $"/v1/tenants/{tenant}/passes")).Ok()["authorization"]!);
        await caller.WriteAsync("notes", "x");
        Assert.Equal(["x"], (await caller.ReadAsync("notes")).Values);
        var refused = await world.Eu.JsonAsync("DELETE", $"/v1/groups/%1B%5B2J?tenant={tenant}");

        var audit = await FedAsync("audit", "--tenant", tenant, "--since", "1h");
        Assert.Equal(
            [
                $"anonymous eu {tenant} {refused.Status} DELETE /v1/groups/\\u001b[2J tenant=\"{tenant}\"", $"anonymous us {tenant} 201 POST /v1/tenants/{tenant}/passes",
                $"anonymous eu {tenant} 201 POST /v1/tenants name=\"{tenant}\"",
            ],
            audit.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries)[1..].Select(static row => string.Join(' ', row.Split('\t')[1..])),
            StringComparer.OrdinalIgnoreCase);
        Assert.Contains("older entries", (await FedAsync("audit", "--tenant", tenant, "--limit", "2")).Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(8080, "/v1/topics")]
    [InlineData(8080, "/registry/subjects")]
    [InlineData(8080, "/kafka/topics")]
    [InlineData(8080, "/console")]
    [InlineData(8080, "/metrics")]
    [InlineData(8081, "/subjects")]
    [InlineData(8082, "/v1/topics")]
    public async Task A_browser_is_refused_under_a_name_that_a_stranger_could_point_here(int port, string path)
    {
        Assert.Equal(403, await StatusAsync("other.example", language: "en"));
        Assert.Equal(403, await StatusAsync("other.example", language: ""));
        foreach (var (host, language) in ((string, string?)[])[("other.example", null), ("localhost", "en"), ("127.0.0.1", "en"), ("app.example", "en")])
        {
            Assert.NotEqual(403, await StatusAsync(host, language));
        }

        async Task<int> StatusAsync(string host, string? language)
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, $"http://127.0.0.1:{world.Port(port)}{path}") { Headers = { Host = $"{host}:{world.Port(port)}" } };
            Assert.True(language is null || request.Headers.TryAddWithoutValidation("Accept-Language", language));
            using var answer = await world.Eu.Http.SendAsync(request);
            return (int)answer.StatusCode;
        }
    }

    [Fact]
    public async Task The_http_address_leads_to_the_console()
    {
        using var browser = new HttpClient();
        using var answer = await browser.GetAsync(new Uri($"http://127.0.0.1:{world.Port(8080)}"));
        Assert.Equal((200, "/console"), ((int)answer.StatusCode, answer.RequestMessage!.RequestUri!.AbsolutePath));
    }

    [Fact]
    public async Task The_demonstration_can_be_run_twice()
    {
        Assert.Contains("1800 records written", (await FedAsync("demo", "--duration", "0")).Output, StringComparison.Ordinal);
        await world.FedAsync("topic", "move", "orders", "--tenant", "demo-shop", "--to", "us");
        Assert.Contains("orders in us", (await FedAsync("demo", "--duration", "1s")).Output, StringComparison.Ordinal);

        var shop = world.Connect((string)(await world.Eu.JsonAsync("POST", "/v1/tenants/demo-shop/passes")).Ok()["authorization"]!);
        await Wait.UntilAsync(async () => (await shop.GetAsync("/registry/subjects/orders-value/versions")).Text == "[1,2]");
        Assert.Equal("invoicing", (string?)Assert.Single((await world.Eu.GetAsync("/v1/dead-letters/dlq.orders?tenant=demo-shop")).Ok()["deadLetters"]!.AsArray())!["source"]!["group"]);
        var stopped = (await world.Eu.GetAsync("/v1/groups/invoicing/lag?tenant=demo-shop")).Ok();
        Assert.InRange((long)stopped["lagRecords"]!, 299, long.MaxValue);
        Assert.Empty(Assert.IsType<JsonArray>((await world.Eu.GetAsync("/v1/topics/positions?tenant=demo-fleet")).Ok()["mirrors"]));

        // Otherwise the first segment is closed, and uploaded, only after a minute.
        await world.FedAsync("topic", "alter", "positions", "--tenant", "demo-fleet", "--config", "segment.ms=1000");
        await Wait.UntilAsync(async () => (await world.Eu.GetAsync("/v1/traffic/topics?topic=demo-fleet/positions")).Ok()["topics"]!.AsArray().Any(static topic => (long)topic!["remoteBytes"]! > 0));

        // The other mistakes show only while the applications run.
        string[] found = ["producer-weak-acks", "topic-without-mirror", "group-stopped"];
        string[] tenants = ["demo-shop", "demo-bank", "demo-fleet"];

        // Of the findings of all tenants, only ten of a kind are shown, and other tests have tenants too.
        await Wait.UntilAsync(async () => (await Task.WhenAll(tenants.Select(tenant => world.Eu.GetAsync($"/v1/doctor?tenant={tenant}"))))
            .SelectMany(static report => report.Each("findings", "code").Split(' ')).ToHashSet().IsSupersetOf(found));
    }

    private async Task<FedRun> FedAsync(params string[] arguments)
    {
        var run = await Fed.RunAsync([.. arguments, "--url", $"http://127.0.0.1:{world.Port(8080)}"]);
        Assert.True(run.Code == 0, $"{run}");
        return run;
    }
}
