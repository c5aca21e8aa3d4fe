using System.Text.Json;
using Confluent.Kafka;
using Federation.Core.Clusters;
using Federation.Core.Importing;
using Federation.Core.Tenancy.Acls;
using Protocol.Contracts.Control;
using Protocol.Transport.Clusters;
using Tests.Unit.SeveralClusters;

namespace Tests.Unit.Importing;

/// <summary>`fed tenant import`, from the first look at a cluster until it is released again.</summary>
public sealed class ImportCommandTests(RunningClusters regions) : IClassFixture<RunningClusters>
{
    private static readonly TopicPartition Orders = new("orders", 0);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(1);

    [Fact]
    public async Task A_cluster_is_imported_mirrored_and_released_with_all_that_it_had()
    {
        var (direct, folder) = (new ClientConfig { BootstrapServers = regions.Broker("eu-2") }, Path.Combine(regions.Folder, "credentials"));
        await WriteAsync(direct, "orders", "orders", "orders.v2", "payments", "_schemas");
        using (var consumer = Consumer(direct))
        {
            consumer.Commit([new TopicPartitionOffset(Orders, 1)]);
        }

        var (before, import) = (await TopicsAsync(), $"tenant import legacy --region eu --cluster eu-2 --credentials {folder}");
        await regions.RefusesAsync("tenant import legacy --region us --cluster eu-2", "is in region eu");
        await regions.RefusesAsync("tenant import legacy --cluster eu", "default cluster");
        await regions.RefusesAsync("tenant import legacy --cluster none", "there is no cluster 'none'");
        await regions.RefusesAsync("tenant import demo --cluster eu-2", "tenant demo exists");
        await regions.RefusesAsync($"{import} --super-user *", "a super user is one principal");
        var planned = await regions.FedAsync($"{import} --dry-run");
        Assert.Contains("topic\torders.v2\t1 partition\ntopic\tpayments\t1 partition\ngroup\tbilling\t", planned.Output, StringComparison.Ordinal);
        Assert.Contains("\n  topic _schemas\n", planned.Errors, StringComparison.Ordinal);
        await regions.RefusesAsync("tenant show legacy", "there is no tenant");
        Assert.False(Directory.Exists(folder));

        // The first run cannot save its credential. The second one is interrupted after it has asked for the password.
        var file = Directory.CreateDirectory(Path.Combine(folder, "legacy.admin.json")).FullName;
        await regions.RefusesAsync(import, "Run the command again");
        Directory.Delete(file);
        await regions.OutputAsync(import);
        await File.WriteAllTextAsync(file, "");
        await regions.OutputAsync(import);
        var saved = await File.ReadAllTextAsync(file);
        await regions.OutputAsync(import);
        Assert.Equal(saved, await File.ReadAllTextAsync(file));
        Assert.Equal(before, await TopicsAsync());
        await regions.RefusesAsync("tenant import other --cluster eu-2", "already imported as tenant legacy");
        await regions.RefusesAsync("bundle create billing --tenant legacy --prefix billing- --home eu", "cannot have bundles");
        Assert.Contains("/v1/imports", await regions.Http.GetStringAsync($"{regions.Url}/v1/audit?tenant=legacy"), StringComparison.Ordinal);

        var credential = JsonSerializer.Deserialize(saved, TenantJson.Default.IssuedCredential)!;
        await WriteAsync(Through(credential, "us"), "payments");
        await AdoptAsync();

        // The gateway of us forwards this to the imported cluster.
        await WriteAsync(Through(credential, "us"), "orders");
        foreach (var client in (ClientConfig[])[direct, Through(credential, "eu"), Through(credential, "us")])
        {
            using var consumer = Consumer(client);
            consumer.Assign(Orders);
            Assert.Equal((long[])[1, 2], await Task.Run(() => new[] { consumer.Consume(Limit).Offset.Value, consumer.Consume(Limit).Offset.Value }));
        }

        var deleted = await regions.FedAsync("tenant delete legacy --yes");
        Assert.Equal((0, true), (deleted.Code, deleted.Errors.Contains("cluster eu-2 is released", StringComparison.Ordinal)));
        await regions.OutputAsync("cluster remove eu-2");
        Assert.Equal(before, await TopicsAsync());
        Assert.Empty((await regions.TopicsAsync("us", "legacy")).Concat(await regions.TopicsAsync("us-2", "legacy")));
        using var after = Consumer(direct);
        Assert.Equal(1, after.Committed([Orders], Limit)[0].Offset.Value);

        await ExportAndApplyAsync();
    }

    private static ClientConfig Through(IssuedCredential credential, string region) => new()
    {
        BootstrapServers = credential.Bootstrap[region], SecurityProtocol = SecurityProtocol.SaslPlaintext, SaslMechanism = SaslMechanism.Plain,
        SaslUsername = credential.Username, SaslPassword = credential.Password,
    };

    private static IConsumer<Null, string> Consumer(ClientConfig client) =>
        new ConsumerBuilder<Null, string>(new ConsumerConfig(client.ToDictionary()) { GroupId = "billing", EnableAutoCommit = false }).SetLogHandler(static (_, _) => { }).Build();

    private static async Task WriteAsync(ClientConfig client, params string[] topics)
    {
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig(client.ToDictionary())).SetLogHandler(static (_, _) => { }).Build();
        await Task.WhenAll(topics.Select(topic => producer.ProduceAsync(new TopicPartition(topic, 0), new() { Value = "x" })));
    }

    private async Task AdoptAsync()
    {
        const string Adopt = "--tenant legacy --adopt --mirror us";
        await regions.RefusesAsync($"topic create orders*,typo* {Adopt}", "matches 'typo*'");
        await regions.RefusesAsync("topic create orders --tenant legacy --dry-run", "needs --adopt");
        Assert.Contains("orders to-adopt 1 eu us planned", await regions.OutputAsync($"topic create orders* {Adopt} --dry-run"), StringComparison.Ordinal);
        Assert.Contains("\"topics\":[]", await regions.Http.GetStringAsync($"{regions.Url}/v1/topics?tenant=legacy"), StringComparison.Ordinal);
        await regions.OutputAsync("topic create orders.v? --tenant legacy --adopt");

        var adopted = await regions.FedAsync($"topic create * {Adopt} --home eu");
        Assert.Matches("\norders\tadopted\t1\teu\tus\t.*\norders.v2\tmirrored\t1\teu\tus\t.*\npayments\tfailed\t.*us has another topic", adopted.Output);
        Assert.Equal(5, adopted.Code);
        await Wait.UntilAsync(async () => await regions.FedAsync($"topic create orders* {Adopt}") is { Code: 0, Errors: "2 unchanged\n" });
    }

    /// <summary>These brokers have no ACLs and quotas, so the plan is made from those of another cluster.</summary>
    private async Task ExportAndApplyAsync()
    {
        const string Principal = "CN=billing, O=acme";
        var contents = new ClusterContents(1)
        {
            Acls = [ImportPlanTests.Allow($"User:{Principal}") with { Host = "10.0.0.1" }, ImportPlanTests.Allow("User:*", "*") with { Permission = AclPermission.Deny }],
            Quotas = [ImportPlanTests.Quota("producer_byte_rate", 1_234_567, ("user", Principal)), ImportPlanTests.Quota("consumer_byte_rate", 1024, ("client-id", null))],
        };
        await regions.ExecuteAsync(ImportPlan.Of("second", "us-2", contents, new(["User:root"], AllowsEveryone: false)).Command);
        Assert.Equal(0, (await Cli.Fed.RunAsync("credential", "create", "billing", "--tenant", "second", "--principal", Principal, "--url", regions.Url)).Code);
        var (path, exported) = (Path.Combine(regions.Folder, "second.yaml"), await regions.Http.GetStringAsync($"{regions.Url}/v1/export?tenant=second"));
        await File.WriteAllTextAsync(path, await regions.OutputAsync("export --tenant second"));
        await regions.OutputAsync($"apply -f {path}");
        Assert.Equal(exported, await regions.Http.GetStringAsync($"{regions.Url}/v1/export?tenant=second"));
    }

    /// <summary>The names and ids of the topics on the cluster itself.</summary>
    private async Task<string[]> TopicsAsync()
    {
        await using var client = new ClusterClient(new([BootstrapAddress.Parse(regions.Broker("eu-2"))!]), "tests");
        var answer = await client.MetadataAsync(null, CancellationToken.None);
        return [.. answer.Topics.Where(static topic => !topic.IsInternal).Select(static topic => $"{topic.Name} {topic.TopicId}").Order()];
    }
}
