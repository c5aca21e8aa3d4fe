using System.Net;
using System.Net.Http.Json;
using System.Text;
using Broker.Node;
using Broker.Node.Listening;
using Confluent.Kafka;
using Federation.Cli.Tenants;
using Federation.Core.Homes;
using Protocol.Contracts.Control;

namespace Tests.Unit.SeveralClusters;

/// <summary>Regions with several clusters, as operators and applications use them.</summary>
public sealed class RunningClustersTests(RunningClusters regions) : IClassFixture<RunningClusters>
{
    [Fact]
    public async Task Operators_see_the_groups_of_a_reader_on_another_cluster()
    {
        var (owner, reader) = (await regions.NewTenantAsync("giver", "eu,us"), await regions.NewTenantAsync("taker", "eu-2,us"));
        await regions.OutputAsync("topic create orders --tenant giver --home eu");
        using var producer = Producer(owner);
        await Task.WhenAll("abc".Select(value => producer.ProduceAsync("orders", new() { Value = $"{value}" })));
        await regions.OutputAsync("topic grant orders --tenant giver --to taker");
        await regions.OutputAsync("topic attach giver/orders --tenant taker --as in");

        await regions.OutputAsync("group reset g --tenant taker --create --topic in --to-offset 1");
        Assert.Matches("giver orders taker attached in eu 1 2 ", await regions.OutputAsync("topic grants --tenant giver"));
        using var consumer = new ConsumerBuilder<Null, string>(new ConsumerConfig(reader) { GroupId = "g", EnableAutoCommit = false })
            .SetLogHandler(static (_, _) => { }).Build();
        consumer.Subscribe("in");
        Assert.Equal("b", (await Task.Run(() => consumer.Consume(TimeSpan.FromMinutes(1)))).Message.Value);
        Assert.Matches(" in:0 ", await regions.OutputAsync("group describe g --tenant taker --members"));
        await Wait.UntilAsync(async () => (await MetricsAsync()).Contains("tenant=\"taker\",group=\"g\"} 2\n", StringComparison.Ordinal));
        consumer.Close();

        await regions.OutputAsync("tenant delete taker --yes");
        await regions.OutputAsync("tenant delete giver --yes");
    }

    [Fact]
    public async Task A_tenant_has_its_topics_groups_and_schemas_on_its_cluster_until_it_is_deleted()
    {
        var config = await regions.NewTenantAsync("acme", "eu-2,us");
        await regions.OutputAsync("topic create orders --tenant acme --home eu --partitions 1");
        using (var producer = Producer(config))
        {
            await producer.ProduceAsync("orders", new() { Value = "first" });
        }

        var consumer = new ConsumerBuilder<Null, string>(new ConsumerConfig(config) { GroupId = "billing", AutoOffsetReset = AutoOffsetReset.Earliest }).SetLogHandler(static (_, _) => { }).Build();
        using (consumer)
        {
            consumer.Subscribe("orders");
            consumer.Commit(await Task.Run(() => consumer.Consume(TimeSpan.FromMinutes(1))));
            consumer.Close();
        }

        using var register = new HttpRequestMessage(HttpMethod.Post, $"{regions.Url}/registry/subjects/orders-value/versions")
        {
            Content = JsonContent.Create(new { schema = "\"string\"" }),
            Headers = { Authorization = new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{config.SaslUsername}:{config.SaslPassword}"))) },
        };
        using var registered = await regions.Http.SendAsync(register);
        Assert.True(registered.IsSuccessStatusCode, await registered.Content.ReadAsStringAsync());
        Assert.Superset(new HashSet<string> { "acme._schemas", "acme.orders" }, (await regions.TopicsAsync("eu-2", "acme")).ToHashSet());
        Assert.Empty(await regions.TopicsAsync("eu", "acme"));

        Assert.Contains("billing", await regions.Http.GetStringAsync($"{regions.Url}/v1/groups"), StringComparison.Ordinal);
        Assert.Matches("acme .* eu-2,us", await regions.OutputAsync("tenant list"));
        var export = await regions.Http.GetFromJsonAsync($"{regions.Url}/v1/export?tenant=acme", ApplyJson.Default.ExportResult);
        Assert.Contains("clusters: [eu-2, us]", TenantYaml.Write(Assert.Single(export!.Tenants)), StringComparison.Ordinal);
        Assert.Contains(regions.Broker("eu-2"), await regions.Http.GetStringAsync($"{regions.Url}/v1/cluster?cluster=eu-2"), StringComparison.Ordinal);
        Assert.Contains("eu eu-2 1 running", await regions.OutputAsync("cluster disks --cluster eu-2"), StringComparison.Ordinal);
        await regions.OutputAsync("topic reassign orders --tenant acme");
        await regions.RefusesAsync("cluster status --cluster us-2", "is in region us");
        await regions.RefusesAsync("cluster remove eu-2", "acme");
        await Wait.UntilAsync(async () => (await MetricsAsync()).Contains("federation_tenant_stored_bytes{region=\"eu\",cluster=\"eu-2\",tenant=\"acme\"}", StringComparison.Ordinal));
        Assert.Distinct((await MetricsAsync()).Split('\n').Where(static line => line.StartsWith("# TYPE", StringComparison.Ordinal)));

        await regions.OutputAsync("tenant delete acme --yes");
        Assert.Empty(await regions.TopicsAsync("eu-2", "acme"));
    }

    [Fact]
    public async Task Writes_in_another_region_go_to_the_cluster_of_the_home_and_come_back_as_a_mirror()
    {
        var config = await regions.NewTenantAsync("remote", "eu-2,us-2", region: "us");
        await regions.OutputAsync("topic create orders --tenant remote --home eu --mirror us --partitions 1");
        using var producer = Producer(config);
        using var consumer = new ConsumerBuilder<Null, string>(new ConsumerConfig(config.ToDictionary()) { GroupId = "unused", EnableAutoCommit = false }).SetLogHandler(static (_, _) => { }).Build();
        consumer.Assign(new TopicPartitionOffset("orders", 0, 0));
        async Task RoundTripAsync(string value)
        {
            await producer.ProduceAsync("orders", new() { Value = value });
            Assert.Equal(value, (await Task.Run(() => consumer.Consume(TimeSpan.FromMinutes(1)))).Message.Value);
        }

        await RoundTripAsync("first");
        Assert.Equal(["remote.orders"], await regions.TopicsAsync("us-2", "remote"));
        Assert.Empty((await regions.TopicsAsync("eu", "remote")).Concat(await regions.TopicsAsync("us", "remote")));

        // Nothing was copied, as after the loss of a cluster. So the home's new cluster gets the topic back from the mirror.
        await regions.ExecuteAsync(new FederationCommand.PlaceTenant("remote", "eu"));
        await RoundTripAsync("second");
        Assert.Equal(["remote.orders"], await regions.TopicsAsync("eu", "remote"));
    }

    [Fact]
    public async Task Apply_creates_a_tenant_on_the_named_cluster_and_does_not_move_it()
    {
        var file = Path.Combine(regions.Folder, "tenant.yaml");
        await File.WriteAllTextAsync(file, "tenant: applied\nclusters: [eu-2, us-2]\ncredentials: []\n");
        await regions.OutputAsync($"apply -f {file}");
        Assert.Matches("applied .* eu-2,us-2", await regions.OutputAsync("tenant list"));
        await File.WriteAllTextAsync(file, "tenant: applied\nclusters: [eu]\n");
        await regions.RefusesAsync($"apply -f {file}", "is on cluster eu-2, and this does not move it to eu");
    }

    [Fact]
    public async Task A_connected_producer_follows_its_tenant_and_the_clusters_give_other_producer_ids()
    {
        var config = await regions.NewTenantAsync("mover", "eu");
        using var producer = Producer(config);
        await producer.ProduceAsync("events", new() { Value = "before" });
        Assert.Equal(0, await SlotOfNewProducerAsync(config, "eu", "first"));

        await regions.ExecuteAsync(new FederationCommand.PlaceTenant("mover", "eu-2", From: "eu"));

        // Nothing was copied, so the new cluster creates the topic again. The old one keeps what it has.
        Assert.Equal(0, (await producer.ProduceAsync("events", new() { Value = "after" })).Offset);
        Assert.Contains("mover.events", await regions.TopicsAsync("eu-2", "mover"));
        Assert.Contains("mover.events", await regions.TopicsAsync("eu", "mover"));
        Assert.InRange(await SlotOfNewProducerAsync(config, "eu-2", "second"), 62, 63);
        var listed = await regions.Http.GetFromJsonAsync($"{regions.Url}/v1/topics?local=true&tenant=mover", ControlJson.Default.TopicList);
        Assert.Equal(["events", "second"], listed!.Local!.Select(static topic => topic.Name));
    }

    [Fact]
    public async Task A_cluster_is_checked_added_and_drained_and_its_loss_affects_only_its_tenants()
    {
        var address = $"127.0.0.1:{Ports.Free()}";
        await regions.RefusesAsync($"cluster add third --region eu --bootstrap {address}", "its brokers cannot be reached");
        await regions.RefusesAsync($"cluster add third --region eu --bootstrap {regions.Broker("us")}", "cluster us of region us has their cluster id");
        await regions.RefusesAsync($"cluster add third --region us --bootstrap {regions.Broker("eu-2")}", "cluster eu-2 of region eu has their cluster id");
        await using (await StartBrokerAsync(address, "without-slot", slot: 0))
        {
            await regions.RefusesAsync($"cluster add third --region eu --bootstrap {address}", "may collide");
        }

        var broker = await StartBrokerAsync(address, "third", await regions.ExecuteAsync(new FederationCommand.ReserveCluster("third", "eu")));
        await using (broker)
        {
            await regions.OutputAsync($"cluster add third --bootstrap {address} --dry-run");
            Assert.Contains("third eu federation reserved", await regions.OutputAsync("cluster list"), StringComparison.Ordinal);
            Assert.Contains("third eu federation active 0 1 0", await regions.OutputAsync($"cluster add third --bootstrap {address}"), StringComparison.Ordinal);
            await regions.NewTenantAsync("unlucky", "third");
            await regions.OutputAsync("topic create mirrored --tenant unlucky --home eu --mirror us --partitions 1");
            Assert.Contains("unlucky third", await regions.OutputAsync("cluster drain third"), StringComparison.Ordinal);
            await regions.RefusesAsync("tenant create late --cluster third", "gets no new tenants");
            await regions.RefusesAsync("cluster remove third --accept-loss", "answers, so it is not lost");

            // With so many brokers, it is the first choice for as long as the ledger believes that it answers.
            await regions.OutputAsync("cluster drain third --cancel");
            await regions.ExecuteAsync(new FederationCommand.NoteCluster("third", ClusterKind.Federation, null, new(100, 0, IsReachable: true)));
        }

        using (var created = await regions.Http.PostAsJsonAsync($"{regions.Url}/v1/tenants", new { name = "next" }))
        {
            Assert.NotEqual("third", (await created.Content.ReadFromJsonAsync(TenantJson.Default.TenantResource))!.Clusters!["eu"]);
        }

        await Wait.UntilAsync(async () => (await MetricsAsync()).Contains("federation_gateway_cluster_reachable{region=\"eu\",cluster=\"third\"} 0", StringComparison.Ordinal));
        using (var producer = Producer(await regions.NewTenantAsync("lucky", "eu-2")))
        {
            await regions.OutputAsync("topic create orders --tenant lucky --home eu --partitions 1");
            await producer.ProduceAsync("orders", new() { Value = "served" });
        }

        using var ready = await regions.Http.GetAsync($"{regions.Url}/health/ready");
        Assert.Equal(HttpStatusCode.OK, ready.StatusCode);
        Assert.Contains("cluster third: No broker of the cluster answers", await regions.Http.GetStringAsync($"{regions.Url}/v1/status"), StringComparison.Ordinal);
        await regions.RefusesAsync("cluster list", "cluster third:");
        Assert.Contains("active, unreachable", (await regions.FedAsync("cluster list")).Output, StringComparison.Ordinal);
        Assert.Contains("cannot be read: cluster third:", await regions.Http.GetStringAsync($"{regions.Url}/v1/groups"), StringComparison.Ordinal);

        await regions.RefusesAsync("failover --region us --cluster third", "cluster third is in region eu");
        var plan = await regions.Http.GetFromJsonAsync($"{regions.Url}/v1/moves/plan?region=eu&cluster=third", MoveJson.Default.FailoverPlan);
        Assert.Equal("mirrored", Assert.Single(plan!.Topics).Topic);
        using var moved = await regions.Http.PostAsJsonAsync($"{regions.Url}/v1/moves", new { from = "eu", cluster = "third", failover = true, acceptLoss = true });
        var move = Assert.Single((await moved.Content.ReadFromJsonAsync(MoveJson.Default.MoveList))!.Moves);
        Assert.Equal(("mirrored", "us"), (move.Topic, move.To));
        Assert.Contains("because cluster third has not returned", await regions.Http.GetStringAsync($"{regions.Url}/v1/status"), StringComparison.Ordinal);

        await regions.OutputAsync("cluster remove third --accept-loss --dry-run");
        await regions.RefusesAsync("cluster remove third", "still has a tenant: unlucky");
        await regions.OutputAsync("cluster remove third --accept-loss");
        Assert.DoesNotContain("third", await regions.OutputAsync("cluster list"), StringComparison.Ordinal);
        Assert.Contains("/v1/clusters/third/drain", await regions.Http.GetStringAsync($"{regions.Url}/v1/audit"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_body_of_null_is_refused_in_plain_words()
    {
        using var answer = await regions.Http.PostAsync($"{regions.Url}/v1/clusters", new StringContent("null", Encoding.UTF8, "application/json"));
        Assert.Contains("needs a JSON object", await answer.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    private static IProducer<Null, string> Producer(ClientConfig config) =>
        new ProducerBuilder<Null, string>(new ProducerConfig(config.ToDictionary()) { EnableIdempotence = true, MessageTimeoutMs = 60_000 }).SetLogHandler(static (_, _) => { }).Build();

    private Task<string> MetricsAsync() => regions.Http.GetStringAsync($"{regions.Url}/metrics");

    private Task<BrokerNode> StartBrokerAsync(string address, string folder, int slot) => BrokerNode.StartAsync(new BrokerOptions
    {
        DataDirectory = Path.Combine(regions.Folder, folder), RegionSlot = slot,
        Listeners = [new Listener("PLAINTEXT", IPEndPoint.Parse(address), "127.0.0.1", IPEndPoint.Parse(address).Port)],
    });

    /// <summary>Writes to a new topic with a new producer, and returns the slot in the id that the cluster has stored.</summary>
    private async Task<long> SlotOfNewProducerAsync(ClientConfig config, string cluster, string topic)
    {
        using (var producer = Producer(config))
        {
            await producer.ProduceAsync(new TopicPartition(topic, 0), new() { Value = "x" });
        }

        var address = new Protocol.Transport.Clusters.ClusterAddress([Federation.Core.Clusters.BootstrapAddress.Parse(regions.Broker(cluster))!]);
        await using var client = new Protocol.Transport.Clusters.ClusterClient(address, "tests");
        var answer = await client.AskAsync<Protocol.Wire.Messages.DescribeProducersRequest, Protocol.Wire.Messages.DescribeProducersResponse>(
            new() { Topics = [new() { Name = $"mover.{topic}", PartitionIndexes = [0] }] }, 0, CancellationToken.None);
        return (Assert.Single(answer.Topics[0].Partitions[0].ActiveProducers).ProducerId >> 55) & 63;
    }
}
