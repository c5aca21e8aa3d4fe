using System.Diagnostics;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Transport;
using Protocol.Wire.Messages;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// A region with three brokers, each in a `fed run` process of its own, as on three machines. The first process also has the region's gateway and control node.
/// Applications write and read through the gateway with acks=all while each process restarts, while the machine of a broker is replaced, and while controllers that
/// are no brokers are killed. BROKER_FAULTS sets how many controllers are killed (default 1), and RECORDS_PER_SECOND the load in that test.
/// </summary>
public sealed class RegionBrokersTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const string Topic = "kept";
    private const int Partitions = 3;
    private const int BrokerCount = 3;
    private static readonly string[] WithBrokers = ["broker gateway control link http", "broker", "broker"];
    private TestFederation _federation = null!;

    private TestRegion Region => _federation["eu"];

    private string Gateway => Region.Bootstrap;

    private string Output => _federation.Output;

    /// <summary>If EARLIER_RELEASE names a folder with the Federation.Standalone.dll of an earlier release, this is a rolling upgrade from that release.</summary>
    [Fact(Explicit = true)]
    public async Task A_rolling_restart_and_a_new_machine_cost_applications_no_error()
    {
        await StartAllAsync(WithBrokers, prepare: static machine => machine.Programs = Environment.GetEnvironmentVariable("EARLIER_RELEASE"));
        await using var load = new CheckedLoad(Gateway, Topic, Partitions, perSecond: 200);
        foreach (var machine in Region.Machines)
        {
            await UntilInSyncAsync();
            await load.ContinuesAsync(() => Output);
            await machine.StopAsync();
            machine.Programs = null;
            await machine.StartAsync();
        }

        await UntilInSyncAsync();
        await load.GroupCommitsAsync(() => Output);
        await Region[3].KillAsync();
        await load.ContinuesAsync(() => Output);
        Region[3].Wipe();
        await Region[3].StartAsync();
        await UntilInSyncAsync();
        await load.GroupCommitsAsync(() => Output);
        await load.CheckAsync();
    }

    /// <summary>
    /// The killed process has no replica, so producers and consumers do not even wait. The test prints the times, for
    /// docs/internals/benchmarks.md.
    /// </summary>
    [Fact(Explicit = true)]
    public async Task Applications_get_no_error_when_a_controller_that_is_no_broker_is_killed()
    {
        await StartAllAsync([.. WithBrokers, "controller", "controller", "controller"]);
        await using var load = new CheckedLoad(Gateway, Topic, Partitions, TestSettings.Number("RECORDS_PER_SECOND", 200));
        await using var reader = new TopicReader(Gateway, [Topic], Partitions);
        await load.GroupCommitsAsync(() => Output);
        var before = load.ConsumerErrors.Count;
        int[] partitions = [.. Enumerable.Range(0, Partitions)];
        List<TimeSpan> changes = [], writes = [], reads = [];
        for (var i = 0; i < TestSettings.Number("BROKER_FAULTS", 1); i++)
        {
            var controller = await ControllerAsync();
            var since = Stopwatch.GetTimestamp();
            await controller.KillAsync();
            await TopicCreation.UntilItSucceedsAsync(Region.Brokers, $"after-{i}", () => Output);
            changes.Add(Stopwatch.GetElapsedTime(since));
            writes.Add(await load.LongestGapAsync(partitions, since, () => Output));
            reads.Add(await reader.LongestGapAsync(Topic, partitions, since, () => Output));
            await controller.StartAsync();
        }

        await load.GroupCommitsAsync(() => Output);
        Assert.True(load.ConsumerErrors.Count == before, $"the group got errors: {string.Join("; ", load.ConsumerErrors.Skip(before))}\n{Output}");
        await load.CheckAsync();
        reader.Check();
        output.WriteLine($"{load.Acknowledged} records acknowledged");
        output.WriteLine($"controller without a broker killed, time until a topic is created: {Durations.Describe(changes)}");
        output.WriteLine($"controller without a broker killed, longest time without an acknowledgement: {Durations.Describe(writes)}");
        output.WriteLine($"controller without a broker killed, longest time without a record read: {Durations.Describe(reads)}");
    }

    [Fact]
    public async Task Brokers_that_require_certificates_replicate_and_serve_only_the_regions_own_processes()
    {
        await StartAllAsync(WithBrokers, hasTls: true, static machine => machine.Settings["broker.listeners.internal.security"] = "mtls");
        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig(CheckedLoad.Client(Gateway)) { EnableIdempotence = true }).Build();
        Assert.Equal(0, (await producer.ProduceAsync(Topic, new() { Value = "one" }).WaitAsync(Wait.Limit)).Offset.Value);
        await UntilInSyncAsync();
        await Assert.ThrowsAnyAsync<IOException>(async () =>
        {
            await using var other = await FrameClient.ConnectAsync("127.0.0.1", Region[1].Port(ListenerKind.Broker), "other");
            using var answer = await other.CallAsync<MetadataRequest, MetadataResponse>(new() { Topics = [] }, 12);
        });
    }

    public ValueTask DisposeAsync() => _federation?.DisposeAsync() ?? ValueTask.CompletedTask;

    /// <summary>Starts all processes, and creates the topic.</summary>
    private async Task StartAllAsync(string[] machines, bool hasTls = false, Action<Machine>? prepare = null)
    {
        _federation = new(new RegionPlan("eu", machines)) { HasTls = hasTls };
        foreach (var machine in Region.Machines)
        {
            prepare?.Invoke(machine);
        }

        await _federation.StartAsync();
        using (var brokers = NewAdmin())
        {
            await Wait.UntilClientSeesAsync(() => brokers.GetMetadata(TimeSpan.FromSeconds(2)).Brokers.Count == BrokerCount, () => $"a broker is not in service:\n{Output}");
        }

        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = Gateway }).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = Topic, NumPartitions = Partitions }]);
    }

    /// <summary>The active controller. Waits until all controllers vote, so that the others are a majority without it.</summary>
    private async Task<Machine> ControllerAsync()
    {
        var id = 0;
        var request = new DescribeQuorumRequest { Topics = [new() { TopicName = "__cluster_metadata", Partitions = [new() { PartitionIndex = 0 }] }] };
        await Wait.UntilAsync(
            async () =>
            {
                var answer = await Ask.OnceAsync<DescribeQuorumRequest, DescribeQuorumResponse>("127.0.0.1", Region[1].Port(ListenerKind.Broker), request, 2);
                var quorum = answer?.Topics.FirstOrDefault()?.Partitions.FirstOrDefault();
                id = quorum is not null && quorum.CurrentVoters.Count == Region.With("controller").Count ? quorum.LeaderId : 0;
                return id > 0;
            },
            () => $"the controllers do not all vote:\n{Output}");
        return Region[id];
    }

    private IAdminClient NewAdmin()
    {
        var config = CheckedLoad.Client(Region.Brokers);
        if (_federation.Certificates is { } folder)
        {
            config.SecurityProtocol = SecurityProtocol.Ssl;
            config.SslCaLocation = Path.Combine(folder, "authority.pem");
            config.SslCertificateLocation = Path.Combine(folder, "certificate.pem");
            config.SslKeyLocation = Path.Combine(folder, "key.pem");
        }

        return new AdminClientBuilder(config).SetLogHandler((_, _) => { }).SetErrorHandler((_, _) => { }).Build();
    }

    /// <summary>Waits until all brokers are in the ISR of every partition. New topics have three replicas by default.</summary>
    private async Task UntilInSyncAsync()
    {
        using var admin = NewAdmin();
        await Wait.UntilClientSeesAsync(
            () =>
            {
                var partitions = admin.GetMetadata($"demo.{Topic}", TimeSpan.FromSeconds(2)).Topics[0].Partitions;
                return partitions.Count == Partitions && partitions.TrueForAll(static p => p.Leader > 0 && p.InSyncReplicas.Length == BrokerCount);
            },
            () => $"a replica is not in sync:\n{Output}");
    }
}
