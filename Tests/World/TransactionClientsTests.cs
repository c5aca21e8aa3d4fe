using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Wire.Messages;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Transactions of real clients through gateways. Region eu has three brokers and two gateways; the topic "far" has its home in us.</summary>
[Collection(nameof(TenantRegions))]
public sealed class TransactionClientsTests(TenantRegions regions)
{
    private const string Far = TenantRegions.Far;

    private TestFederation Federation => regions.Federation;

    private TestTenant Tenant => regions.Tenant;

    [Theory]
    [InlineData("java")]
    [InlineData("librdkafka")]
    [InlineData("kafkajs")]
    [InlineData("sarama")]
    public Task A_client_commits_aborts_is_fenced_and_is_refused_another_home(string client) => RunAsync(Federation, Tenant, client, Far);

    /// <summary>Java uses the second version of the protocol, and librdkafka the first.</summary>
    [Fact(Explicit = true)]
    public async Task Transactions_work_in_a_region_with_Apache_Kafka()
    {
        await using var federation = new TestFederation(RegionPlan.On("eu", RealParts.KafkaCluster()));
        await federation.StartAsync();
        var tenant = await federation.NewTenantAsync("eu");
        await RunAsync(federation, tenant, "java");
        await RunAsync(federation, tenant, "librdkafka");
    }

    [Fact(Explicit = true)]
    public async Task Kafkas_tool_lists_describes_and_aborts_a_transaction()
    {
        const string Name = "tool";
        RealParts.Program("java");
        RealParts.SharedFile("peers/kafka/bin/kafka-transactions.sh");
        await CreateAsync(Tenant, Name);
        using var producer = await BeginAsync(Tenant, Name, "hanging");
        var config = await Tenant.JavaPropertiesAsync("eu");

        var (list, described, producers) = (ToolAsync("list"), ToolAsync("describe", "--transactional-id", Name), ToolAsync("describe-producers", "--topic", Name, "--partition", "0"));
        var id = (await list).First(static row => row is [Name, _, _, "Ongoing"])[2];
        Assert.Contains(await described, row => row is [_, Name, var producerId, _, "Ongoing", .., $"{Name}-0"] && producerId == id);
        Assert.Contains(await producers, row => row is [var producerId, .., "0"] && producerId == id);

        // The open transaction holds back this record from consumers with read_committed.
        using var plain = new ProducerBuilder<Null, string>(Tenant.Client("eu")).Build();
        await plain.ProduceAsync(new TopicPartition(Name, 0), new() { Value = "behind" });
        await ToolAsync("abort", "--topic", Name, "--partition", "0", "--start-offset", "0");
        Assert.Equal(["behind"], Read(Tenant, "eu", Name, last: "behind"));

        async Task<List<string[]>> ToolAsync(params string[] arguments)
        {
            var output = await ApacheKafka.ToolAsync("kafka-transactions.sh", ["--bootstrap-server", Federation["eu"].TenantBootstrap, "--command-config", config, .. arguments]);
            return [.. output.Split('\n').Select(static line => line.Split('\t', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries))];
        }
    }

    [Fact]
    public async Task Another_tenant_with_the_same_id_fences_nobody_and_leaves_nothing_open_when_it_is_deleted()
    {
        const string Name = "same";
        var other = await Federation.NewTenantAsync();
        await Task.WhenAll(CreateAsync(Tenant, Name), CreateAsync(other, Name));
        using var own = await BeginAsync(Tenant, Name, "own");
        using var foreign = await BeginAsync(other, Name, "foreign");
        using (var member = new ConsumerBuilder<Null, string>(new ConsumerConfig(other.Client("eu")) { GroupId = Name }).Build())
        {
            foreign.SendOffsetsToTransaction([new(Name, 0, 1)], member.ConsumerGroupMetadata, Wait.Limit);
        }

        Assert.Contains($"{other.Name}.{Name}", await OpenAsync());
        await Federation.FedAsync("eu", "tenant", "delete", other.Name, "--yes");
        await Wait.UntilAsync(async () => !(await OpenAsync()).Contains($"{other.Name}.{Name}"), TimeSpan.FromMinutes(2), () => "the transaction stays open");
        own.CommitTransaction(Wait.Limit);
        Assert.Equal(["own"], Read(Tenant, "eu", Name, last: "own"));

        async Task<List<string>> OpenAsync()
        {
            var request = new ListTransactionsRequest { StateFilters = ["Ongoing", "PrepareAbort"] };
            var lists = await Task.WhenAll(Federation["eu"].With("broker").Select(
                broker => Ask.OnceAsync<ListTransactionsRequest, ListTransactionsResponse>("127.0.0.1", broker.Port(ListenerKind.Broker), request, 0)));
            return [.. lists.SelectMany(static list => list!.TransactionStates).Select(static transaction => transaction.TransactionalId)];
        }
    }

    [Fact]
    public async Task An_active_active_name_means_the_regions_topic_and_its_mirror_shows_only_what_is_committed()
    {
        const string Name = "both";
        await Tenant.FedAsync("eu", "topic", "create", Name, "--partitions", "1", "--active-active", "eu,us");
        using var producer = await BeginAsync(Tenant, Name, "aborted");
        producer.AbortTransaction(Wait.Limit);
        producer.BeginTransaction();
        await producer.ProduceAsync(new TopicPartition(Name, 0), new() { Value = "committed" });
        producer.CommitTransaction(Wait.Limit);
        Assert.Equal(["committed"], Read(Tenant, "eu", Name, last: "committed"));
        Assert.Equal(["committed"], Read(Tenant, "us", $"{Name}.eu", last: "committed"));
    }

    [Fact]
    public async Task Records_of_a_mirror_are_deleted_in_its_home()
    {
        using var producer = new ProducerBuilder<Null, string>(Tenant.Client("us")).Build();
        var written = await producer.ProduceAsync(Far, new() { Value = "old" });
        using var admin = new AdminClientBuilder(Tenant.Client("eu")).Build();
        var deleted = await admin.DeleteRecordsAsync([new(written.TopicPartition, written.Offset + 1)], new() { RequestTimeout = Wait.Limit, OperationTimeout = Wait.Limit });
        Assert.Equal(written.Offset + 1, Assert.Single(deleted).Offset);
        using var home = new ConsumerBuilder<Null, string>(new ConsumerConfig(Tenant.Client("us")) { GroupId = "unused" }).Build();
        Assert.Equal(written.Offset + 1, home.QueryWatermarkOffsets(written.TopicPartition, Wait.Limit).Low);
    }

    /// <summary>Runs a program of Tests/World/clients/transactions in eu, and checks what it has read and the offset that it has committed.</summary>
    /// <param name="far">A topic with another home, if there is one.</param>
    private static async Task RunAsync(TestFederation federation, TestTenant tenant, string client, params string[] far)
    {
        var folder = Path.Combine(ScriptClient.Folder, "transactions");
        string[] command = client switch
        {
            "java" => JavaProgram.CommandOf(Path.Combine(folder, "Transactions.java")),
            "librdkafka" => [RealParts.PythonWith("confluent_kafka"), Path.Combine(folder, "confluent.py")],
            "kafkajs" => [KafkaClients.NodeWithKafkajs(), Path.Combine(folder, "kafkajs.mjs")],
            _ => [await Sarama.BuildAsync("transactions/sarama.go", federation.Certificates!)],
        };
        var name = $"{client}-{Guid.NewGuid():N}";
        await CreateAsync(tenant, name);
        var output = await Run.AsyncOk(
            command[0], [.. command[1..], federation["eu"].TenantBootstrap, AuthorityOf(federation), tenant.Credential.Username, tenant.Credential.Password, name, .. far]);

        // Partitions are read in any order, and this sort keeps the order within each.
        var lines = output.Split('\n', StringSplitOptions.RemoveEmptyEntries).OrderBy(static line => char.IsAsciiDigit(line[0]) ? line[0] : ' ');
        string[] expected = [.. far.Select(static _ => "refused"), "fenced", "0 committed", "0 second", "1 committed", "1 second", "2 committed", "2 second"];
        Assert.Equal(string.Join('\n', expected), string.Join('\n', lines));
        using var consumer = new ConsumerBuilder<Null, string>(new ConsumerConfig(tenant.Client("eu")) { GroupId = name }).Build();
        Assert.Equal(1, Assert.Single(consumer.Committed([new(name, 0)], Wait.Limit)).Offset.Value);
    }

    private static string AuthorityOf(TestFederation federation) => Path.Combine(federation.Certificates!, "authority.pem");

    /// <summary>Creates a topic with three partitions in eu. Returns when its leaders answer.</summary>
    private static async Task CreateAsync(TestTenant tenant, string topic)
    {
        using var admin = new AdminClientBuilder(tenant.Client("eu")).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = topic, NumPartitions = 3 }], new() { RequestTimeout = Wait.Limit });
        using var consumer = new ConsumerBuilder<Null, string>(new ConsumerConfig(tenant.Client("eu")) { GroupId = "unused" }).Build();
        await Wait.UntilClientSeesAsync(
            () => Enumerable.Range(0, 3).All(partition => consumer.QueryWatermarkOffsets(new(topic, partition), Wait.Limit).High == 0), () => $"{topic} has no leaders");
    }

    /// <summary>Begins a transaction with one record in partition 0. The topic's name is also the transactional id.</summary>
    private static async Task<IProducer<Null, string>> BeginAsync(TestTenant tenant, string name, string value)
    {
        var producer = new ProducerBuilder<Null, string>(new ProducerConfig(tenant.Client("eu")) { TransactionalId = name, TransactionTimeoutMs = 600_000 })
            .SetLogHandler(static (_, _) => { }).Build();
        producer.InitTransactions(Wait.Limit);
        producer.BeginTransaction();
        await producer.ProduceAsync(new TopicPartition(name, 0), new() { Value = value });
        return producer;
    }

    /// <summary>Reads partition 0 with read_committed, up to a value.</summary>
    private static List<string> Read(TestTenant tenant, string region, string topic, string last)
    {
        var config = new ConsumerConfig(tenant.Client(region)) { GroupId = "unused", EnableAutoCommit = false, IsolationLevel = IsolationLevel.ReadCommitted };
        using var consumer = new ConsumerBuilder<Null, string>(config).Build();
        consumer.Assign(new TopicPartitionOffset(topic, 0, Offset.Beginning));
        List<string> values = [];
        while (!values.Contains(last))
        {
            values.Add(consumer.Consume(Wait.Limit)?.Message.Value ?? throw new TimeoutException($"only [{string.Join(", ", values)}] came"));
        }

        return values;
    }
}
