using System.Text.Json;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>`fed apply` with a folder of tenants: a dry run, credentials that work, and a second run that changes nothing.</summary>
[Collection(nameof(TwoRegions))]
public sealed class ApplyTests(TwoRegions world) : IDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(3);
    private readonly string _folder = Directory.CreateTempSubdirectory("apply-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task A_folder_of_tenants_becomes_tenants_that_work()
    {
        await WriteAsync("orders.yaml", "tenant: shop\nplan: small\nregions: [eu, us]\nquotas: { produce: 10 MB/s }\ntopics:\n  orders: { partitions: 2 }\ncredentials: [web]\nstandbys: []\n");
        await WriteAsync("billing.yaml", "tenant: billing\nquotas:\n  fetch: 10_000_000\n");
        var (_, plan, _) = await FedAsync("apply", "-f", _folder, "--dry-run");
        Assert.Contains("+ shop: quota produce: 10MB/s", plan, StringComparison.Ordinal);
        Assert.Contains("+ billing: quota fetch: 10MB/s", plan, StringComparison.Ordinal);
        Assert.DoesNotContain("shop", await world.Federation.FedAsync("tenant", "list"), StringComparison.Ordinal);

        var secrets = Path.Combine(_folder, "secrets");
        var (code, changes, errors) = await FedAsync("apply", "-f", _folder, "--credentials", secrets);
        Assert.True(code == 0, errors);
        Assert.Equal(plan, changes);
        Assert.Equal(["billing.admin.json", "shop.admin.json", "shop.web.json"], Directory.GetFiles(secrets).Select(Path.GetFileName).Order(StringComparer.Ordinal));

        // The new credential writes in one region and reads in the other.
        using var credential = JsonDocument.Parse(await File.ReadAllTextAsync(Path.Combine(secrets, "shop.web.json")));
        using var producer = new ProducerBuilder<Null, string>(Client(credential, "eu")).Build();
        await producer.ProduceAsync("orders", new Message<Null, string> { Value = "first" });
        using var consumer = new ConsumerBuilder<Ignore, string>(new ConsumerConfig(Client(credential, "us")) { GroupId = "g", AutoOffsetReset = AutoOffsetReset.Earliest }).Build();
        consumer.Subscribe("orders");
        Assert.Equal("first", consumer.Consume(Limit)?.Message.Value);
        consumer.Close();

        (code, changes, errors) = await FedAsync("apply", "-f", _folder);
        Assert.Equal((0, ""), (code, changes));
        Assert.Contains("everything is as described", errors, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_mistake_in_one_file_changes_nothing_and_has_its_line()
    {
        await WriteAsync("a.yaml", "tenant: good\n");
        await WriteAsync("b.yaml", "tenant: bad\nplan: smal\n---\ntenant: good\n");
        await WriteAsync("c.yaml", "tenant: far\nregions: [uss]\n");
        var (code, _, errors) = await FedAsync("apply", "-f", _folder);
        Assert.Equal(2, code);
        Assert.Contains("b.yaml:2: there is no plan 'smal'; did you mean small?", errors, StringComparison.Ordinal);
        Assert.Contains("b.yaml:4: tenant good is described twice", errors, StringComparison.Ordinal);
        Assert.Contains("c.yaml:2: 'uss' is not a region here; did you mean us?", errors, StringComparison.Ordinal);
        Assert.DoesNotContain("good", await world.Federation.FedAsync("tenant", "list"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_deleted_tenant_leaves_nothing_behind()
    {
        var federation = world.Federation;
        using var made = JsonDocument.Parse(
            await federation.FedAsync("tenant", "create", "gone", "--plan", "small", "--topic", "orders", "--no-standby", "-o", "json"));
        var client = Client(JsonDocument.Parse(made.RootElement.GetProperty("credential").GetRawText()), "eu");
        using (var producer = new ProducerBuilder<Null, string>(client).Build())
        {
            await producer.ProduceAsync("orders", new Message<Null, string> { Value = "a" });
            await producer.ProduceAsync("local", new Message<Null, string> { Value = "b" });
        }

        // This consumer is still a member of its group when the tenant is deleted. Commit fails if nothing is left to commit, so the consumer may not commit by itself.
        var config = new ConsumerConfig(client) { GroupId = "readers", AutoOffsetReset = AutoOffsetReset.Earliest, EnableAutoCommit = false };
        using var consumer = new ConsumerBuilder<Ignore, string>(config).SetLogHandler((_, _) => { }).Build();
        consumer.Subscribe("local");
        Assert.Equal("b", consumer.Consume(Limit)?.Message.Value);
        consumer.Commit();

        using var removed = JsonDocument.Parse(await federation.FedAsync("tenant", "delete", "gone", "--yes", "-o", "json"));
        var report = removed.RootElement;
        Assert.Equal(["orders"], report.GetProperty("topics").EnumerateArray().Select(t => t.GetString()));
        Assert.Equal((1, 7, 0), (report.GetProperty("credentials").GetArrayLength(), report.GetProperty("quotas").GetInt32(), report.GetProperty("pending").GetArrayLength()));
        Assert.Equal(
            [("eu", 1, 1), ("us", 0, 0)],
            report.GetProperty("regions").EnumerateArray().Select(r => (r.GetProperty("region").GetString(), r.GetProperty("topics").GetInt32(), r.GetProperty("groups").GetInt32())));

        Assert.DoesNotContain("gone", await federation.FedAsync("tenant", "list") + await federation.FedAsync("quota", "show"), StringComparison.Ordinal);
        foreach (var region in federation.Regions)
        {
            using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = federation.Broker(region) }).Build();
            Assert.DoesNotContain(admin.GetMetadata(Limit).Topics, t => t.Topic.StartsWith("gone.", StringComparison.Ordinal));
            Assert.DoesNotContain(admin.ListGroups(Limit), g => g.Group.StartsWith("gone.", StringComparison.Ordinal));
        }
    }

    private static Dictionary<string, string> Client(JsonDocument credential, string region) => new()
    {
        ["bootstrap.servers"] = credential.RootElement.GetProperty("bootstrap").GetProperty(region).GetString()!,
        ["security.protocol"] = "SASL_PLAINTEXT",
        ["sasl.mechanism"] = "SCRAM-SHA-512",
        ["sasl.username"] = credential.RootElement.GetProperty("username").GetString()!,
        ["sasl.password"] = credential.RootElement.GetProperty("password").GetString()!,
    };

    private Task WriteAsync(string name, string text) => File.WriteAllTextAsync(Path.Combine(_folder, name), text);

    private async Task<(int ExitCode, string Output, string Errors)> FedAsync(params string[] arguments)
    {
        var ended = await Run.AsyncToEnd(
            "dotnet", [Run.Fed, .. arguments, "--url", world.Federation.Url("eu")], Limit);
        return (ended.ExitCode, ended.Output, ended.Errors);
    }
}
