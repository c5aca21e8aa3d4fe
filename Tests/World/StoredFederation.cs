using System.Net.Http.Json;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Transport;
using Protocol.Wire.Messages;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Writes every kind of record that a federation of the regions eu and us stores, for an archive in `Tests/World/Stored`.</summary>
internal sealed class StoredFederation(FederationProcess federation)
{
    private const string Keys = "/registry/dek-registry/v1/keks";

    private const int PerCodec = 40;

    /// <summary>Fills a new federation that is running. Returns what its description must include in addition to topics and schemas.</summary>
    public async Task<ContentsAsked> FillAsync()
    {
        await LoseDiskAsync();
        await ForkAsync();
        await CreateTopicsAsync();
        await RemoveAsync();
        await TierAsync();
        await WriteTransactionsAsync();
        await UseNewGroupTypesAsync();
        await RegisterSchemasAsync();
        var user = await CreateTenantsAsync();
        string[] paths = ["/v1/topics", "/v1/moves", "/v1/tenants", "/v1/tenants/acme/acls", "/v1/tenants/acme/policies", "/v1/quotas", "/v1/bundles", "/v1/groups/modern/limits"];
        string[] groups = ["readers", "local-readers", "payments-app", "table-app", "billing-app", "modern"];
        return new(groups, [user], [.. paths.Select(static path => KeyValuePair.Create<string, JsonNode?>(path, null))]) { Queues = ["queue"] };
    }

    /// <summary>Like <see cref="FillAsync"/>, with the records that only a federation with two clusters in each region stores.</summary>
    public async Task<ContentsAsked> FillClustersAsync()
    {
        await FedAsync("topic create orders --partitions 1 --home eu --mirror us");
        Write(Client("eu"), "orders");
        await FedAsync("tenant create acme --cluster eu,us-2");
        await FedAsync("topic create invoices --tenant acme --partitions 2 --home eu --mirror us");
        using var issued = JsonDocument.Parse(await FedAsync("credential create app --tenant acme --no-standby -o json"));
        var user = $"{issued.RootElement.GetProperty("username").GetString()} {issued.RootElement.GetProperty("password").GetString()}";
        Write(FederationContents.SignedIn(federation, "eu", user), "invoices");
        var passwords = Path.Combine(federation.DataFolder, "passwords.txt");
        await File.WriteAllTextAsync(passwords, "app=imported-password\n");
        await FedAsync($"credential import --tenant acme --file {passwords}");
        File.Delete(passwords);
        await FedAsync("bundle create billing --tenant acme --prefix billing- --topic invoices --home eu --mirror us");
        await FedAsync("tenant move acme --to-cluster eu-2");
        Write(FederationContents.SignedIn(federation, "us", user), "invoices");
        await FedAsync("cluster drain us-2");
        await FedAsync("mirror limit 50MB/s --from eu --to us");
        await FedAsync("tenant create shop");
        await FedAsync("topic create carts --tenant shop --partitions 1 --home eu --mirror us");
        await FedAsync("clients standby us --tenant shop --region eu");
        await FedAsync("drill --tenant shop --lose eu --duration 1s");
        await FedAsync("clients switch --tenant shop --to us");
        await FillPageAsync();
        await FedAsync("policy set demo data-regions=eu,us");
        await FedAsync("policy set demo/payments mirrors=us");
        Write(Client("eu"), "payments");
        await Wait.UntilAsync(
            async () => (await FedAsync("topic describe payments")).Contains("ready", StringComparison.Ordinal), () => federation.Output);
        await ShareAsync();
        string[] paths =
        [
            "/v1/topics", "/v1/tenants", "/v1/tenant-moves", "/v1/mirrors/limits", "/v1/clients/rules", "/v1/drills",
            "/v1/tenants/demo/policies", "/v1/grants?tenant=shop", $"{Keys}/cards", $"{Keys}/cards/deks/orders-value",
        ];
        return new([], [user], [.. paths.Select(static path => KeyValuePair.Create<string, JsonNode?>(path, null))]);
    }

    /// <summary>Returns an action that removes the last records from their segment, so that only the journal has them.</summary>
    public async Task<Action> WriteToJournalAsync()
    {
        await FedAsync("topic create journaled --partitions 1 --home eu");
        Write(Client("eu"), "journaled");
        var folder = Directory.GetDirectories(federation.DataFolder, "demo.journaled-0", SearchOption.AllDirectories).Single();
        var segment = Directory.GetFiles(folder, "*.log").Single();
        var before = await File.ReadAllBytesAsync(segment);
        Write(Client("eu"), "journaled");
        return () => File.WriteAllBytes(segment, before);
    }

    /// <summary>A topic that a tenant on other clusters reads, an offer, a policy, and a wrapped key.</summary>
    private async Task ShareAsync()
    {
        await FedAsync("topic grant orders --to acme");
        await FedAsync("topic attach demo/orders --tenant acme --as input");
        await FedAsync("topic grant orders --to shop");
        await FedAsync("policy set demo/payments sharing=off");
        using var http = new HttpClient { BaseAddress = new(federation.Url("eu")) };
        using var kek = await http.PostAsJsonAsync(Keys, new { name = "cards", kmsType = "local-kms", kmsKeyId = "id" });
        using var dek = await http.PostAsJsonAsync($"{Keys}/cards/deks/orders-value", new { encryptedKeyMaterial = "d3JhcHBlZA==" });
        Assert.True(kek.IsSuccessStatusCode && dek.IsSuccessStatusCode, await dek.Content.ReadAsStringAsync());
    }

    /// <summary>A tiered topic with so many segments that its manifest has a page.</summary>
    private async Task FillPageAsync()
    {
        const int Segments = 530;
        const string Settings = "remote.storage.enable=true local.retention.ms=1 file.delete.delay.ms=0 segment.ms=1";
        await FedAsync($"topic create paged --partitions 1 --home eu --config {Settings}");
        using var producer = new ProducerBuilder<Null, string>(Client("eu")).Build();
        for (var i = 0; i < Segments; i++)
        {
            await producer.ProduceAsync("paged", new() { Value = $"{i}" });
        }

        await Wait.UntilAsync(
            async () => await new History("paged").ListOffsetsAsync(federation.Gateway("eu"), History.EarliestLocal) is [>= Segments - 1],
            () => $"the topic has not left the disk\n{federation.Output}");
        Assert.NotEmpty(Directory.GetFiles(federation.DataFolder, "*.page", SearchOption.AllDirectories));
    }

    /// <summary>A home returns with an empty disk, and copies its records back. One loss report stays open, and an operator closes the other.</summary>
    private async Task LoseDiskAsync()
    {
        foreach (var topic in new[] { "loss-open", "loss-closed" })
        {
            await FedAsync($"topic create {topic} --partitions 1 --home us --mirror eu");
            Write(Client("us"), topic);
        }

        await FederationContents.UntilMirroredAsync(federation);
        Assert.Equal(0, await federation.StopAsync());
        Directory.Delete(Path.Combine(federation.DataFolder, "us"), recursive: true);
        await federation.StartAsync();
        Write(Client("us"), "loss-open");
        Write(Client("us"), "loss-closed");
        await UntilShownAsync("status", "fed moves close loss-closed --region us");
        await FedAsync("moves close loss-closed --region us");
    }

    /// <summary>A home is lost while only it has some records. It returns, and keeps them as a fork.</summary>
    private async Task ForkAsync()
    {
        await FedAsync("topic create forked --partitions 2 --home us --mirror eu");
        Write(Client("us"), "forked");
        await FederationContents.UntilMirroredAsync(federation);
        await RestartAsync("us");
        Write(Client("us"), "forked");
        await RestartAsync("eu");
        await FedAsync("failover --no-clients --region us --accept-loss");
        Write(Client("eu"), "forked");
        await RestartAsync();
        await UntilShownAsync("moves -o json", "\"kept\"");
    }

    private async Task CreateTopicsAsync()
    {
        await FedAsync("topic create orders --partitions 2 --home eu --mirror us");
        await FedAsync("topic create sales --partitions 1 --active-active eu,us");
        await FedAsync("topic create deleted --home eu --mirror us");
        await FedAsync("topic delete deleted --yes");
        Write(Client("eu"), "orders");
        Write(Client("eu"), "sales");
        Write(Client("us"), "sales");

        using var admin = new AdminClientBuilder(Client("eu")).Build();
        await admin.IncrementalAlterConfigsAsync(new()
        {
            [new ConfigResource { Type = ResourceType.Topic, Name = "orders" }] =
                [new ConfigEntry { Name = "max.message.bytes", Value = "2000000", IncrementalOperation = AlterConfigOpType.Set }],
        });
        await UntilShownAsync("topic describe orders -o json", "max.message.bytes");
        await FedAsync("topic alter orders --partitions 3");
        await FedAsync("topic move orders --to us");
        Write(Client("eu"), "orders");

        // A topic of one region, whose first records were deleted.
        await admin.CreateTopicsAsync([new TopicSpecification { Name = "local", NumPartitions = 2, Configs = new() { ["segment.bytes"] = "1048576" } }]);
        Write(Client("eu"), "local");
        await admin.DeleteRecordsAsync([new TopicPartitionOffset("local", 0, 10)]);
        Read("readers", "orders");
        Read("local-readers", "local");
    }

    private async Task RemoveAsync()
    {
        await FedAsync("topic create unmirrored --partitions 1 --home eu --mirror us");
        await FedAsync("topic create returns --partitions 1 --active-active eu,us");
        Write(Client("eu"), "unmirrored");
        Write(Client("us"), "returns");
        await FedAsync("topic alter unmirrored --config retention.bytes=1000000000 --config compression.type=producer");
        await FedAsync("mirror remove unmirrored --region us --yes");
        await FedAsync("topic remove-region returns --region us");
        await FedAsync("tenant create narrowed --topic kept");
        await FedAsync("tenant remove-region narrowed --region us --yes");
        await FedAsync("tenant create reused --topic old");
        await FedAsync("tenant delete reused --yes");
        await FedAsync("tenant create reused");
    }

    /// <summary>
    /// A topic with transactions whose records are only in the stores of both regions. It is in its second generation, because its first remote records were discarded. The
    /// metadata also remembers a tiered topic that was deleted.
    /// </summary>
    private async Task TierAsync()
    {
        const string Settings = "--config remote.storage.enable=true local.retention.ms=1 file.delete.delay.ms=0";
        await FedAsync($"topic create tiered-deleted --home eu {Settings}");
        await FedAsync("topic delete tiered-deleted --yes");
        await FedAsync($"topic create tiered --partitions 1 --home eu --mirror us {Settings}");
        await FedAsync("topic alter tiered --config remote.storage.enable=false remote.log.delete.on.disable=true");
        await FedAsync("topic alter tiered --config remote.storage.enable=true --delete-config remote.log.delete.on.disable");
        Transact("eu", "tiered-app", "tiered");
        Write(Client("eu"), "tiered");
        var history = new History("tiered");
        var end = await history.ListOffsetsAsync(federation.Gateway("eu"), timestamp: -1);
        foreach (var region in federation.Regions)
        {
            await Wait.UntilAsync(
                async () => (await history.ListOffsetsAsync(federation.Gateway(region), History.EarliestLocal)) is [> 0 and var start] && start >= end[0],
                () => $"the tiered topic has not left the disk of {region}\n{federation.Output}");
        }
    }

    /// <summary>Transactions in a mirrored topic, in a compacted one, and in a bundle that moves.</summary>
    private async Task WriteTransactionsAsync()
    {
        await FedAsync("topic create payments --partitions 1 --home eu --mirror us");
        await FedAsync("topic create table --partitions 1 --home eu --mirror us --config cleanup.policy=compact --config max.compaction.lag.ms=100 "
            + "--config file.delete.delay.ms=0 --config delete.retention.ms=3000000000000");
        await FedAsync("topic create billing-state --partitions 1 --home eu --mirror us");
        await FedAsync("bundle create billing --prefix billing- --home eu --mirror us");
        Transact("eu", "payments-app", "payments");
        Transact("eu", "table-app", "table");
        Transact("eu", "billing-app", "billing-state");
        await FedAsync("bundle move billing --to us");
        Transact("us", "billing-app", "billing-state");

        // The name of this file is the offset below which the cleaner has removed all aborted records.
        using var consumer = new ConsumerBuilder<Ignore, Ignore>(new ConsumerConfig(Client("eu")) { GroupId = "ends" }).Build();
        await Wait.UntilClientSeesAsync(
            () => Directory.GetFiles(federation.DataFolder, $"{consumer.QueryWatermarkOffsets(new("table", 0), Wait.Limit).High.Value:D20}.aborted-start", SearchOption.AllDirectories).Length == 2,
            () => $"the table is not compacted in both regions\n{federation.Output}");
    }

    /// <summary>Commits and aborts transactions with values, tombstones and a group's offset.</summary>
    private void Transact(string region, string application, string topic)
    {
        using var producer = new ProducerBuilder<string, string?>(new ProducerConfig(Client(region)) { TransactionalId = application }).Build();
        using var consumer = new ConsumerBuilder<Ignore, Ignore>(new ConsumerConfig(Client(region)) { GroupId = application }).Build();
        producer.InitTransactions(Wait.Limit);
        for (var round = 1; round <= 4; round++)
        {
            producer.BeginTransaction();
            for (var key = round; key < round + 5; key++)
            {
                producer.Produce(topic, new() { Key = $"key-{key}", Value = key == round ? null : $"value-{round}" });
            }

            producer.SendOffsetsToTransaction([new(topic, 0, round)], consumer.ConsumerGroupMetadata, Wait.Limit);
            Assert.Equal(0, producer.Flush(Wait.Limit));
            if (round % 2 == 1)
            {
                producer.CommitTransaction(Wait.Limit);
            }
            else
            {
                producer.AbortTransaction(Wait.Limit);
            }
        }
    }

    /// <summary>A consumer group whose static member is away, and a share group that has accepted a record after one that it has released.</summary>
    private async Task UseNewGroupTypesAsync()
    {
        Read("modern", "orders", new() { GroupProtocol = GroupProtocol.Consumer, GroupInstanceId = "static" });
        await FedAsync("group limits modern --records 5");

        var gateway = new Uri($"kafka://{federation.Gateway("eu")}");
        await using var client = await FrameClient.ConnectAsync(gateway.Host, gateway.Port, "worker");
        using var started = await client.CallAsync<AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse>(
            new() { GroupId = "queue", Topics = [new() { TopicName = "orders", Partitions = [new() { StartOffset = 3 }] }] }, 0);
        var fetch = new ShareFetchRequest
        {
            GroupId = "queue", MemberId = "AAAAAAAAAAAAAAAAAAAAAQ", MaxWaitMs = 60_000, MinBytes = 1, MaxBytes = 100_000, MaxRecords = 2, BatchSize = 2, ShareAcquireMode = 1,
            Topics = [new() { TopicId = started.Message.Responses[0].TopicId, Partitions = [new()] }],
        };
        using var fetched = await client.CallAsync<ShareFetchRequest, ShareFetchResponse>(fetch, 2);
        (fetch.ShareSessionEpoch, fetch.Topics[0].Partitions[0].AcknowledgementBatches) = (-1, [new() { FirstOffset = 3, LastOffset = 4, AcknowledgeTypes = [2, 1] }]);
        using var acknowledged = await client.CallAsync<ShareFetchRequest, ShareFetchResponse>(fetch, 2);
        Assert.Equal(0, acknowledged.Message.Responses[0].Partitions[0].AcknowledgeErrorCode);
    }

    private async Task RegisterSchemasAsync()
    {
        using var registry = new RegistryCalls(new Uri(federation.Registry("eu")));
        foreach (var fields in new[] { """{"name":"id","type":"long"}""", """{"name":"id","type":"long"},{"name":"note","type":"string","default":""}""" })
        {
            await registry.RegisterAsync("orders-value", new { schema = $$"""{"type":"record","name":"Order","fields":[{{fields}}]}""" });
        }

        await registry.RegisterAsync("deleted-value", new { schema = "\"string\"" });
        await registry.OkAsync("DELETE", "/subjects/deleted-value");
        await registry.OkAsync("PUT", "/config/orders-value", new { compatibility = "FULL" });
        await registry.OkAsync("PUT", "/mode/orders-value", new { mode = "READONLY" });
    }

    /// <summary>Returns a user of the tenant acme, with the password.</summary>
    private async Task<string> CreateTenantsAsync()
    {
        await FedAsync("tenant create acme --plan small --quota produce=5MB/s --topic empty:2 --regions eu,us --no-standby");
        await FedAsync("topic create invoices --tenant acme --partitions 2 --home us --mirror eu");
        await FedAsync("quota set acme/app produce=4MB/s");
        await FedAsync("quota set acme fetch=none");
        await FedAsync("policy set acme acks=all max-record=1MB");
        await FedAsync("acl default allow --tenant acme");
        await FedAsync("acl add --tenant acme --principal app --operation all --topic invoices");
        await FedAsync("acl add --tenant acme --principal guest --operation read --topic in --prefixed --deny");
        await FedAsync("acl add --tenant acme --principal guest --operation read --group g");
        await FedAsync("acl remove --tenant acme --principal guest --operation read --group g");
        await FedAsync("credential create guest --tenant acme");
        await FedAsync("credential revoke guest --tenant acme");
        await FedAsync("credential create app --tenant acme");

        // With an overlap, the description would change when the previous password expires.
        using var issued = JsonDocument.Parse(await FedAsync("credential rotate app --tenant acme --overlap 0 -o json"));
        var user = $"{issued.RootElement.GetProperty("username").GetString()} {issued.RootElement.GetProperty("password").GetString()}";
        Write(FederationContents.SignedIn(federation, "eu", user), "invoices");

        await FedAsync("tenant create suspended");
        await FedAsync("tenant suspend suspended");
        await FedAsync("tenant create removed --topic old");
        await FedAsync("tenant delete removed --yes");
        return user;
    }

    private Task<string> FedAsync(string command) => federation.FedAsync(command.Split(' '));

    private Task UntilShownAsync(string command, string text)
    {
        var shown = "";
        return Wait.UntilAsync(
            async () => (shown = await FedAsync(command)).Contains(text, StringComparison.Ordinal), () => $"fed {command} does not show {text}:\n{shown}\n{federation.Output}");
    }

    private async Task RestartAsync(params string[] regions)
    {
        Assert.Equal(0, await federation.StopAsync());
        await federation.StartAsync(regions);
    }

    private Dictionary<string, string> Client(string region) => new() { ["bootstrap.servers"] = federation.Gateway(region) };

    /// <summary>Writes records with each codec, some of them with a key, a value or headers, and some without.</summary>
    private static void Write(Dictionary<string, string> client, string topic)
    {
        foreach (var codec in Enum.GetValues<CompressionType>())
        {
            using var producer = new ProducerBuilder<byte[]?, byte[]?>(new ProducerConfig(client) { CompressionType = codec, EnableIdempotence = true }).Build();
            for (var i = 0; i < PerCodec; i++)
            {
                producer.Produce(topic, new Message<byte[]?, byte[]?>
                {
                    Key = i % 7 == 0 ? null : Encoding.UTF8.GetBytes($"key-{i % 13}"),
                    Value = i % 11 == 0 ? null : Encoding.UTF8.GetBytes($"{codec}-{i} {new string('x', i)}"),
                    Headers = i % 5 == 0 ? [new Header("header", [(byte)i]), new Header("null", null)] : null,
                });
            }

            Assert.Equal(0, producer.Flush(Wait.Limit));
        }
    }

    /// <summary>Reads some records as a member of a group, and commits.</summary>
    private void Read(string group, string topic, ConsumerConfig? config = null)
    {
        config = new(config ?? new()) { BootstrapServers = federation.Gateway("eu"), GroupId = group, EnableAutoCommit = false, AutoOffsetReset = AutoOffsetReset.Earliest };
        using var consumer = new ConsumerBuilder<Ignore, Ignore>(config).Build();
        consumer.Subscribe(topic);
        for (var i = 0; i < PerCodec; i++)
        {
            Assert.NotNull(consumer.Consume(Wait.Limit));
        }

        consumer.Commit();
        consumer.Close();
    }
}
