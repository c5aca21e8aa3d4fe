using System.Net.Http.Json;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Federation.Cli.Tenants;
using Protocol.Contracts.Control;
using Tests.Unit.Cli;
using Tests.Unit.GroupOperations;

namespace Tests.Unit.Clients;

/// <summary>The way out of a region and back, with default options. The class has its own regions, because it drains one.</summary>
public sealed class LeavingRegionTests(RunningRegions regions) : IClassFixture<RunningRegions>, IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("leaving-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("drained", "region drain eu")]
    [InlineData("failed", "failover --region eu")]
    public async Task Applications_go_with_their_homes_unless_that_would_harm_them_and_failback_returns_both(string tenant, string leave)
    {
        await FedAsync($"tenant create {tenant}");
        foreach (var topic in (string[])["orders --mirror us", "moved --mirror us", "kept --mirror us", "alone"])
        {
            await FedAsync($"topic create {topic} --home eu --tenant {tenant}");
        }

        await FedAsync($"topic move moved --to us --tenant {tenant}");
        using var shop = await ProducerAsync(tenant, "shop");
        using var audit = await ProducerAsync(tenant, "audit");
        await shop.ProduceAsync("orders", new() { Value = "a" });
        await audit.ProduceAsync("alone", new() { Value = "a" });

        var left = await FedAsync($"{leave} --tenant {tenant}");

        Assert.Equal([$"{tenant} switch all but audit eu us"], await regions.RowsAsync($"clients rules --tenant {tenant}"));
        Assert.Contains("audit stays in eu: topic alone has no mirror in us", left.Errors, StringComparison.Ordinal);
        await shop.ProduceAsync("orders", new() { Value = "b" });
        await audit.ProduceAsync("alone", new() { Value = "b" });

        await FedAsync($"topic move kept --to us --tenant {tenant}");
        var plan = await FedAsync($"failback --region eu --tenant {tenant} --dry-run");
        Assert.Contains("orders\tus\teu\t", plan.Output, StringComparison.Ordinal);
        Assert.Equal("us", await HomeAsync(tenant, "orders"));

        await FedAsync($"failback --region eu --tenant {tenant}");

        Assert.Equal(["eu", "us", "us"], await Task.WhenAll(((string[])["orders", "moved", "kept"]).Select(one => HomeAsync(tenant, one))));
        Assert.DoesNotContain(await regions.RowsAsync($"clients rules --tenant {tenant}"), static rule => rule.Split(' ')[1] == "switch");
        Assert.Equal(2, (await shop.ProduceAsync("orders", new() { Value = "c" })).Offset.Value);
        var again = await FedAsync($"failback --region eu --tenant {tenant}");
        Assert.Contains("Nothing is away from eu", again.Errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_tenant_from_a_file_has_a_standby_in_its_credentials_and_its_file_applies_after_a_drain()
    {
        var file = Path.Combine(_folder, "acme.yaml");
        const string Acme = "tenant: acme\ncredentials: [shop, shop-us]\ntopics:\n  orders: { home: eu }\n";
        await File.WriteAllTextAsync(file, Acme);

        await FedAsync($"apply -f {file} --credentials {_folder}");

        foreach (var name in (string[])["admin", "shop"])
        {
            var credential = CredentialFile.Parse(await File.ReadAllTextAsync($"{_folder}/acme.{name}.json"));
            Assert.Equal(new StandbyRegions("eu", "us"), credential.Standby);
        }

        await FedAsync("region drain eu --tenant acme");
        await File.AppendAllTextAsync(file, "quotas: { produce: 1MB/s }\n");
        var applied = await FedAsync($"apply -f {file}");
        Assert.Contains("+ acme: quota produce", applied.Output, StringComparison.Ordinal);
        Assert.Contains("topic orders of acme is away from eu: its home is us", applied.Errors, StringComparison.Ordinal);
        await FedAsync("failback --region eu --tenant acme");

        await File.WriteAllTextAsync(file, Acme + "standbys:\n  - { principal: shop-us, region: us, standby: eu }\n");
        await FedAsync($"apply -f {file}");
        Assert.Equal(["acme standby shop-us us eu"], await regions.RowsAsync("clients rules --tenant acme"));
    }

    private async Task<FedRun> FedAsync(string line)
    {
        // Some commands print to the console of their process.
        var run = await Fed.RunProgramAsync("FED_URL", regions.Url("us"), line.Split(' '));
        Assert.True(run.Code == 0, $"fed {line}: {run}");
        return run;
    }

    private async Task<string?> HomeAsync(string tenant, string topic) =>
        (string?)(await regions.Http.GetFromJsonAsync<JsonNode>($"{regions.Url("us")}/v1/topics/{topic}?tenant={tenant}"))!["home"];

    private async Task<IProducer<Null, string>> ProducerAsync(string tenant, string name)
    {
        var credential = CredentialFile.Parse((await FedAsync($"credential create {name} --tenant {tenant} -o json")).Output);
        var settings = ClientConfigs.Write("librdkafka", credential, credential.Bootstrap["eu"], "").Split('\n')
            .Where(static line => line is [not '#', ..]).Select(static line => line.Split('=')).ToDictionary(p => p[0], p => p[1]);
        return new ProducerBuilder<Null, string>(new ProducerConfig(settings) { EnableIdempotence = true }).Build();
    }
}
