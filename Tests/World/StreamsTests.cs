using System.Globalization;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>Runs Samples/CountOrders.java, a Kafka Streams application with exactly_once_v2, in several settings.</summary>
public sealed class StreamsTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const string Orders = "orders";
    private const string Sales = "sales";
    private const string Totals = "billing-totals";
    private const int Partitions = 3;
    private const int Customers = 20;
    private static readonly int Brokers = TestSettings.Number("BROKERS", 1);
    private readonly TestFederation _federation = new(RegionPlan.Single("us"), RegionPlan.Of("eu", Brokers, Math.Min(Brokers, 2)));
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-streams-").FullName;
    private TestTenant _tenant = null!;

    [Fact]
    public async Task An_application_that_starts_in_another_region_counts_each_record_there_once()
    {
        RealParts.Program("javac");
        var libraries = Path.Combine(Path.GetDirectoryName(RealParts.SharedFile("peers/kafka/README.md"))!, "libs", "*");
        await _federation.StartAsync();
        _tenant = await _federation.NewTenantAsync();
        await _tenant.FedAsync("us", "topic", "create", Orders, "--partitions", $"{Partitions}", "--home", "eu", "--mirror", "us");
        await _tenant.FedAsync("us", "bundle", "create", "billing", "--prefix", "billing-", "--topic", Orders, "--home", "eu", "--mirror", "us");
        using (var admin = new AdminClientBuilder(_tenant.Client("eu")).Build())
        {
            await admin.CreateTopicsAsync([new TopicSpecification { Name = Totals, NumPartitions = Partitions }]);
        }

        // The region is lost while the application has orders to count, and has counted many.
        await using (var application = await StartAsync("eu", libraries))
        {
            using var producer = NewProducer("eu");
            using var mirrored = new CommittedRecords(_tenant.Client("us"), Totals, Partitions);
            await Wait.UntilClientSeesAsync(
                () =>
                {
                    Write(producer, "eu");
                    return mirrored.Read().Count > 10 * Customers;
                },
                () => $"nothing is counted:\n{application}\n{_federation.Output}");
            await _federation["eu"].KillAsync();
        }

        output.WriteLine(await _federation.FedAsync("us", "failover", "--no-clients", "--region", "eu", "--accept-loss"));
        await using var again = await StartAsync("us", libraries);
        using (var producer = NewProducer("us"))
        {
            Write(producer, "us");
            Assert.Equal(0, producer.Flush(Wait.Limit));
        }

        using var orders = new CommittedRecords(_tenant.Client("us"), Orders, Partitions);
        await Wait.UntilClientSeesAsync(() => orders.Read().Count(static order => order.Message.Key == "us") == Customers, () => _federation.Output);
        var expected = Describe(orders.Read().CountBy(static order => order.Message.Value));
        using var totals = new CommittedRecords(_tenant.Client("us"), Totals, Partitions);
        var counted = "";
        await Wait.UntilClientSeesAsync(
            () => expected == (counted = Describe(totals.Read().GroupBy(static total => total.Message.Key!).Select(static all => KeyValuePair.Create(all.Key, Count(all.Last()))))),
            () => $"the orders are {expected}, but the counts {counted}\n{again}\n{_federation.Output}");

        // A count that was too high and then corrected, or the reverse, would show here.
        Assert.All(totals.Read().GroupBy(static total => total.Message.Key), static all => Assert.Equal(all.Select(Count).Distinct().Order(), all.Select(Count)));
        output.WriteLine($"{orders.Read().Count} orders, {totals.Read().Count} updates of their counts");
    }

    /// <summary>The application reads another tenant's topic, and counts only the committed records.</summary>
    [Fact(Explicit = true)]
    public async Task With_the_policy_the_topics_of_an_application_are_mirrored_without_a_further_command()
    {
        RealParts.Program("javac");
        var libraries = Path.Combine(Path.GetDirectoryName(RealParts.SharedFile("peers/kafka/README.md"))!, "libs", "*");
        await _federation.StartAsync();
        _tenant = await _federation.NewTenantAsync();
        await _federation.FedAsync("us", "policy", "set", _tenant.Credential.Tenant, "mirrors=us");
        using var home = new AdminClientBuilder(_tenant.Client("eu")).Build();
        await home.CreateTopicsAsync([new() { Name = Totals, NumPartitions = Partitions }]);
        using var producer = await ShareOrdersAsync();
        await using var application = await StartAsync("eu", libraries);
        AbortAndCommit(producer);

        using var mirror = new AdminClientBuilder(_tenant.Client("us")).Build();
        List<string> topics = [];
        await Wait.UntilClientSeesAsync(
            () => (topics = mirror.GetMetadata(Wait.Limit).Topics.ConvertAll(static topic => topic.Topic)).Count == 4,
            () => $"us has {string.Join(", ", topics)}\n{application}\n{_federation.Output}");
        Assert.Single(topics, static topic => topic.EndsWith("-repartition", StringComparison.Ordinal));
        foreach (var topic in new[] { Orders, Totals, topics.Single(static one => one.EndsWith("-changelog", StringComparison.Ordinal)) })
        {
            using var records = new CommittedRecords(_tenant.Client("us"), topic, Partitions);
            await Wait.UntilClientSeesAsync(() => records.Read().Count == Customers, () => $"{topic}: {application}\n{_federation.Output}");
            Assert.All(records.Read().Where(static record => record.Topic == Totals), static total => Assert.Equal(1, Count(total)));
        }
    }

    [Fact(Explicit = true)]
    public async Task An_application_counts_the_committed_records_of_another_tenants_topic_once_although_it_is_killed()
    {
        const string quickRestart = "consumer.group.instance.id=only";
        RealParts.Program("javac");
        var libraries = Path.Combine(Path.GetDirectoryName(RealParts.SharedFile("peers/kafka/README.md"))!, "libs", "*");
        await _federation.StartAsync();
        _tenant = await _federation.NewTenantAsync();
        await _tenant.FedAsync("eu", "topic", "create", Totals, "--partitions", $"{Partitions}", "--home", "eu");
        using var producer = await ShareOrdersAsync();
        using var totals = new CommittedRecords(_tenant.Client("eu"), Totals, Partitions);
        for (var round = 1; round <= 2; round++)
        {
            AbortAndCommit(producer);
            await using var application = await StartAsync("eu", libraries, quickRestart);
            await Wait.UntilClientSeesAsync(() => totals.Read().Count >= round * Customers, () => $"{application}\n{_federation.Output}");
        }

        Assert.All(totals.Read().GroupBy(static total => total.Message.Key), static all => Assert.Equal([1, 2], all.Select(Count)));
    }

    public async ValueTask DisposeAsync()
    {
        await _federation.DisposeAsync();
        Directory.Delete(_folder, recursive: true);
    }

    private static int Count(ConsumeResult<string?, string> total) => int.Parse(total.Message.Value, CultureInfo.InvariantCulture);

    private static string Describe(IEnumerable<KeyValuePair<string, int>> counts) => string.Join(' ', counts.Select(static count => $"{count.Key}={count.Value}").Order());

    /// <summary>One order of each customer, in all partitions.</summary>
    private static void Write(IProducer<string, string> producer, string region, string topic = Orders)
    {
        for (var i = 0; i < Customers; i++)
        {
            producer.Produce(new TopicPartition(topic, i % Partitions), new() { Key = region, Value = $"customer{i}" });
        }
    }

    /// <summary>Writes the orders twice, and commits only the second transaction.</summary>
    private static void AbortAndCommit(IProducer<string, string> producer)
    {
        foreach (var end in new Action<TimeSpan>[] { producer.AbortTransaction, producer.CommitTransaction })
        {
            producer.BeginTransaction();
            Write(producer, "eu", Sales);
            Assert.Equal(0, producer.Flush(Wait.Limit));
            end(Wait.Limit);
        }
    }

    /// <summary>Attaches a new tenant's topic as the orders. Returns a transactional producer of that tenant.</summary>
    private async Task<IProducer<string, string>> ShareOrdersAsync()
    {
        var owner = await _federation.NewTenantAsync();
        await owner.FedAsync("eu", "topic", "create", Sales, "--partitions", $"{Partitions}", "--home", "eu", "--mirror", "us");
        await owner.FedAsync("eu", "topic", "grant", Sales, "--to", _tenant.Name);
        await _tenant.FedAsync("eu", "topic", "attach", $"{owner.Name}/{Sales}", "--as", Orders);
        var producer = new ProducerBuilder<string, string>(new ProducerConfig(owner.Client("eu")) { TransactionalId = Sales })
            .SetLogHandler(static (_, _) => { }).Build();
        producer.InitTransactions(Wait.Limit);
        return producer;
    }

    private IProducer<string, string> NewProducer(string region) =>
        new ProducerBuilder<string, string>(new ProducerConfig(_tenant.Client(region)) { EnableIdempotence = true }).SetLogHandler(static (_, _) => { }).Build();

    /// <summary>Starts the application without local state, as on a new machine.</summary>
    private async Task<ServerProcess> StartAsync(string region, string libraries, string setting = "")
    {
        var settings = Path.Combine(_folder, $"{region}.properties");
        await File.WriteAllTextAsync(settings, $"""
            security.protocol=SASL_SSL
            sasl.mechanism=SCRAM-SHA-512
            sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username="{_tenant.Credential.Username}" password="{_tenant.Credential.Password}";
            ssl.truststore.type=PEM
            ssl.truststore.location={Path.Combine(_federation.Certificates!, "authority.pem")}
            state.dir={Path.Combine(_folder, region)}
            {setting}
            """);
        return new([
            "java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", $"-Djava.io.tmpdir={_folder}", "-Dlog4j2.level=WARN", "-cp", libraries,
            Path.Combine(SourceTree.Root, "Samples", "CountOrders.java"), _federation[region].TenantBootstrap, settings]);
    }
}
