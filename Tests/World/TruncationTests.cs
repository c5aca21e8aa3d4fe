using System.Net.Http.Json;
using Confluent.Kafka;
using Protocol.Contracts.Control;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// Consumers in eu have read records that no mirror has when the topic fails over. They are busy until eu has followed the new home, and
/// has more records than before. So nothing but the product tells them that other records have taken these offsets.
/// </summary>
public sealed class TruncationTests(ITestOutputHelper output)
{
    private const string Topic = "orders";

    private static readonly int[] Shared = [.. Enumerable.Range(0, 10)];
    private static readonly int[] Lost = [.. Enumerable.Range(100, 20)];
    private static readonly int[] Later = [.. Enumerable.Range(200, 30)];

    /// <summary>Debian's kafka-python and librdkafka check no leader epochs.</summary>
    [Fact]
    public Task Members_that_check_no_leader_epochs_skip_no_record()
    {
        RealParts.PythonWith("kafka");
        return RunAsync(kafka: null, [new("kafka-python", "kafka-python"), new("librdkafka", "librdkafka")]);
    }

    [Theory(Explicit = true)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task No_library_skips_a_record(bool isOnKafka)
    {
        var libraries = FollowingLibrary.All();
        await using var kafka = isOnKafka ? new KafkaBroker() : null;
        await (kafka?.StartAsync() ?? Task.CompletedTask);
        await RunAsync(kafka, libraries);
    }

    /// <summary>The old disk still has the member, so nothing else makes it join again.</summary>
    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(true, true, Explicit = true)]
    public async Task A_member_skips_no_record_after_an_old_disk_under_a_topic_without_a_mirror(bool isFederated, bool isOnKafka)
    {
        RealParts.PythonWith("kafka");
        await using var kafka = isOnKafka ? new KafkaBroker { Restarts = true } : null;
        await (kafka?.StartAsync() ?? Task.CompletedTask);
        await using var federation = new TestFederation(RegionPlan.Single("us"), PlanOfEu(kafka)) { HasTls = false };
        await federation.StartAsync();
        var (tenant, eu) = (await federation.NewTenantAsync(), federation["eu"][1]);
        if (isFederated)
        {
            await tenant.FedAsync("us", "topic", "create", Topic, "--home", "eu", "--partitions", "1");
        }

        await tenant.FedAsync("us", "topic", "create", "busy", "--home", "eu", "--partitions", "1");
        await WriteAsync(tenant, "eu", Shared);
        var folder = Directory.CreateTempSubdirectory("federation-truncation-").FullName;
        try
        {
            var command = await FollowingLibrary.BuildAsync("kafka-python", folder);
            await using var consumer = await StartAsync(new("kafka-python", "kafka-python"), command, new(tenant.Credential, "eu"), folder);
            var rollBack = await (kafka is null ? SaveDiskAsync(eu) : SaveDiskAsync(kafka));
            await WriteAsync(tenant, "eu", Lost);
            await UntilReadAsync([consumer], Lost);
            await UntilStampedAsync(federation, tenant, kafka?.Bootstrap ?? federation["eu"].Brokers);

            consumer.Freeze();
            await rollBack();
            await WriteAsync(tenant, "eu", Later);
            consumer.Thaw();
            await UntilReadAsync([consumer], Later);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static RegionPlan PlanOfEu(KafkaBroker? kafka) =>
        kafka is null ? RegionPlan.Single("eu") : RegionPlan.On("eu", kafka.Bootstrap);

    /// <summary>Returns the step that starts the machine with the saved disk.</summary>
    private static async Task<Func<Task>> SaveDiskAsync(Machine machine)
    {
        await machine.KillAsync();
        var old = machine.SaveDisk();
        await machine.StartAsync();
        return async () =>
        {
            await machine.KillAsync();
            machine.RestoreDisk(old);
            await machine.StartAsync();
        };
    }

    private static async Task<Func<Task>> SaveDiskAsync(KafkaBroker kafka)
    {
        await kafka.SaveDiskAsync();
        return async () =>
        {
            await kafka.KillAsync();
            await kafka.RestoreDiskAsync();
            await kafka.StartAsync();
        };
    }

    /// <summary>Region eu appends a stamp only after it has told the ledger of the one before.</summary>
    private static Task UntilStampedAsync(TestFederation federation, TestTenant tenant, string brokers)
    {
        long Count()
        {
            var config = new ConsumerConfig { BootstrapServers = brokers, GroupId = "probe" };
            using var probe = new ConsumerBuilder<Ignore, Ignore>(config).SetLogHandler(static (_, _) => { }).Build();
            return probe.QueryWatermarkOffsets(new("__federation_stamps", 0), Wait.Limit).High.Value;
        }

        var before = Count();
        return Wait.UntilAsync(
            async () =>
            {
                await WriteAsync(tenant, "eu", [0], "busy");
                return Count() > before + 1;
            },
            () => federation.Output);
    }

    private static async Task WriteAsync(TestTenant tenant, string region, int[] numbers, string topic = Topic)
    {
        var config = new ProducerConfig(tenant.Client(region)) { EnableIdempotence = true };
        using var producer = new ProducerBuilder<string, string>(config).SetLogHandler(static (_, _) => { }).Build();
        await Task.WhenAll(numbers.Select(number => producer.ProduceAsync(topic, new() { Key = $"{number}", Value = "" })));
    }

    private static async Task<ServerProcess> StartAsync(FollowingLibrary library, string[] command, ClientPlace place, string folder)
    {
        // The members have to outlast the test's pause. With the consumer protocol, the cluster decides that.
        string[] session = library.Settings.Contains("group.protocol=consumer") ? [] : ["session.timeout.ms=280000"];
        string[] more = [$"group.id={library.Name}", "auto.offset.reset=earliest", "reads.only=true", .. library.Settings, .. session];
        var process =
            new ServerProcess([.. command, place.WriteSettings(folder, library.Program == "java" ? "java" : "librdkafka", more), Topic]);
        await UntilReadAsync([process], Shared);
        return process;
    }

    private static Task UntilReadAsync(IEnumerable<ServerProcess> consumers, int[] numbers)
    {
        List<int> Unread(ServerProcess consumer) => [.. numbers.Where(number => !$"{consumer}".Split('\n').Any(
            line => line.StartsWith("read ", StringComparison.Ordinal) && line.EndsWith($" {number}", StringComparison.Ordinal)))];

        return Wait.UntilAsync(
            () => Task.FromResult(consumers.All(consumer => Unread(consumer).Count == 0)),
            () => string.Concat(consumers.Where(one => Unread(one).Count > 0)
                .Select(one => $"has not read {string.Join(' ', Unread(one))}:\n{one}")));
    }

    /// <summary>Waits until a region serves the last of some records at an offset.</summary>
    private static Task UntilServedAsync(TestTenant tenant, string region, int[] numbers, int end) => Wait.UntilAsync(
        () => Task.Run(() =>
        {
            var config = new ConsumerConfig(tenant.Client(region)) { GroupId = "probe", EnableAutoCommit = false };
            using var probe = new ConsumerBuilder<string, string>(config).SetLogHandler(static (_, _) => { }).Build();
            probe.Assign(new TopicPartitionOffset(Topic, 0, end - 1));
            return probe.Consume(TimeSpan.FromSeconds(3))?.Message.Key == $"{numbers[^1]}";
        }),
        () => $"{region} does not serve record {numbers[^1]}");

    private static async Task DiscardForkAsync(TestFederation federation, TestTenant tenant)
    {
        using var http = new HttpClient();
        ForkResource? fork = null;
        var url = $"{federation.Url("us")}/v1/moves?evidence=true";
        await Wait.UntilAsync(
            async () => (fork = (await http.GetFromJsonAsync<MoveList>(url))!.Forks
                ?.FirstOrDefault(one => one.Tenant == tenant.Name)) is not null,
            () => federation.Output);
        await tenant.FedAsync("us", "moves", "discard", fork!.Fork, "--yes");
    }

    private async Task RunAsync(KafkaBroker? kafka, FollowingLibrary[] libraries)
    {
        await using var federation = new TestFederation(RegionPlan.Single("us"), PlanOfEu(kafka));
        await federation.StartAsync();
        var tenant = await federation.NewTenantAsync();
        await tenant.FedAsync("us", "topic", "create", Topic, "--home", "eu", "--mirror", "us", "--partitions", "1");
        await WriteAsync(tenant, "eu", Shared);
        var (folder, consumers) = (Directory.CreateTempSubdirectory("federation-truncation-").FullName, new List<ServerProcess>());
        try
        {
            foreach (var same in libraries.GroupBy(static library => library.Program))
            {
                var command = await FollowingLibrary.BuildAsync(same.Key, folder);
                consumers.AddRange(await Task.WhenAll(same.Select(one => StartAsync(one, command, new(tenant.Credential, "eu"), folder))));
            }

            await UntilServedAsync(tenant, "us", Shared, Shared.Length);
            await federation["us"].KillAsync();
            await WriteAsync(tenant, "eu", Lost);
            await UntilReadAsync(consumers, Lost);
            consumers.ForEach(static consumer => consumer.Freeze());
            await federation["eu"].KillAsync();

            await federation["us"].StartAsync();
            output.WriteLine(await tenant.FedAsync("us", "failover", "--no-clients", "--region", "eu", "--to", "us", "--accept-loss"));
            await WriteAsync(tenant, "us", Later);
            await federation["eu"].StartAsync();
            await (kafka is null ? Task.CompletedTask : DiscardForkAsync(federation, tenant));
            await UntilServedAsync(tenant, "eu", Later, Shared.Length + Later.Length);

            consumers.ForEach(static consumer => consumer.Thaw());
            await UntilReadAsync(consumers, Later);
        }
        finally
        {
            await Task.WhenAll(consumers.Select(static consumer => consumer.DisposeAsync().AsTask()));
            Directory.Delete(folder, recursive: true);
        }
    }
}
