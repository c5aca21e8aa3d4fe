using System.Diagnostics;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Loadtests.Scenarios;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// One quota limits clients in three regions with two gateways each. The clients try to write three times as much as the quota allows. They can use the quota, and get
/// no error. The tests print which share of the quota the clients use, also while the stores are down. They assert an upper bound over the whole run, because times
/// depend on the machine. The simulation of quotas asserts how much of a quota clients can use.
/// If QUOTA_SECONDS is set, all clients run with both kinds of stores, and each test has another measurement of this length. QUOTA_DOWN_SECONDS sets how long the stores
/// are down (default 3).
/// </summary>
public sealed class GatewayQuotasTests(ITestOutputHelper output) : IAsyncDisposable
{
    private const long Quota = 3_000_000;
    private const int RecordBytes = 8_000;

    /// <summary>What each of the six clients tries to write per second. Together, this is three times the quota.</summary>
    private const long Wanted = Quota / 2;

    /// <summary>Clients write to the gateway that leads a partition. With so many partitions, each gateway leads some of them.</summary>
    private const int Partitions = 8;

    /// <summary>The length of a measurement if no variable sets it.</summary>
    private const int UsualSeconds = 3;

    private static readonly string[] Names = ["ap", "eu", "us"];

    // Each gateway has an instance of the quota service. The two of a region share a store.
    private readonly TestFederation _regions = new([.. Names.Select(static name => new RegionPlan(name, "broker gateway control link http quota", "gateway quota"))]) { HasTls = false };
    private readonly List<QuotaStore> _stores = [];

    [Theory]
    [InlineData("redis", "librdkafka")]
    [InlineData("redis", "java")]
    [InlineData("redis", "kafkajs")]
    [InlineData("redis", "python")]
    [InlineData("garnet", "librdkafka")]
    [InlineData("garnet", "java")]
    [InlineData("garnet", "kafkajs")]
    [InlineData("garnet", "python")]
    public async Task Clients_that_ask_for_more_get_the_quota_and_no_error(string store, string client)
    {
        var isShort = Environment.GetEnvironmentVariable("QUOTA_SECONDS") is null;
        Assert.SkipWhen(isShort && (store, client) != ("redis", "librdkafka"), "runs when QUOTA_SECONDS is set; QuotasTests has Garnet in any case");
        var start = Launcher(client);
        foreach (var region in _regions.Regions)
        {
            _stores.Add(await QuotaStore.StartAsync(store));
            region[1].Settings["quota.store"] = _stores[^1].Connection;
            region[2].Settings["quota.store"] = _stores[^1].Connection;
        }

        await _regions.StartAsync();
        await _regions.FedAsync(Names[0], "quota", "set", "demo", $"produce={Quota}");
        var topic = $"{client}-{store}";
        foreach (var region in Names)
        {
            await CreateTopicAsync(region, topic);
        }

        using var counter = new RecordCounter([.. Names.Select(_regions.Gateway)], topic, Partitions);
        var clients = new List<IWriter>();
        var began = Stopwatch.GetTimestamp();
        try
        {
            foreach (var gateway in _regions.Machines)
            {
                clients.Add(start(gateway.Address(ListenerKind.Clients), topic));
            }

            await MeasureAsync("from the start", UsualSeconds);
            if (!isShort)
            {
                await MeasureAsync("after the start", TestSettings.Number("QUOTA_SECONDS", UsualSeconds));
            }

            await Task.WhenAll(_stores.Select(static each => each.StopAsync()));
            await MeasureAsync("without the stores", TestSettings.Number("QUOTA_DOWN_SECONDS", UsualSeconds));
            await Task.WhenAll(_stores.Select(static each => each.StartAgainAsync()));
            await MeasureAsync("with new stores", UsualSeconds);
            Assert.All(clients, static writer => Assert.Null(writer.Error));
        }
        finally
        {
            clients.ForEach(static writer => writer.Dispose());
        }

        // The clients must write what the quota allows in two seconds, however long that takes. Then their rate is measured once.
        async Task MeasureAsync(string when, int seconds)
        {
            var before = await counter.CountAsync(Wait.Limit, () => _regions.Output);
            var enough = before.Records + (2 * Quota / RecordBytes);
            await Wait.UntilAsync(
                async () => (before = await counter.CountAsync(Wait.Limit, () => _regions.Output)).Records >= enough, () => $"{when}: the clients cannot write:\n{_regions.Output}");
            await Task.Delay(TimeSpan.FromSeconds(seconds));
            var after = await counter.CountAsync(Wait.Limit, () => _regions.Output);
            var written = after.Records * RecordBytes;
            var measured = Stopwatch.GetElapsedTime(before.At, after.At);
            var share = (after.Records - before.Records) * RecordBytes / measured.TotalSeconds / Quota;
            output.WriteLine($"{store}, {client}, {when}: {share:P1} of the quota (± {(before.Error + after.Error) / measured:P1})");

            // The quota allows a burst of one second, and each connection may exceed it by one request. The 5 % are for the time while the stores are down.
            var allowed = Quota * ((Stopwatch.GetElapsedTime(began).TotalSeconds * 1.05) + 3);
            Assert.True(written <= allowed, $"{written} bytes were written, and the quota allows {allowed:F0}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _regions.DisposeAsync();
        foreach (var store in _stores)
        {
            await store.DisposeAsync();
        }
    }

    /// <summary>Returns a function that starts a client for a bootstrap address and a topic. Skips the test if this machine does not have the client.</summary>
    private static Func<string, string, IWriter> Launcher(string client)
    {
        switch (client)
        {
            case "java":
                RealParts.Program("java");
                var tool = Path.Combine(RealParts.SharedFile("peers/kafka/bin"), "kafka-producer-perf-test.sh");
                return (bootstrap, topic) => new Application(
                    tool, "--bootstrap-server", bootstrap, "--topic", topic, "--num-records", "100000000", "--record-size", $"{RecordBytes}", "--throughput", $"{(Wanted / RecordBytes) + 1}",
                    "--command-property", "linger.ms=5", "buffer.memory=1000000");
            case "kafkajs":
                return Script(KafkaClients.NodeWithKafkajs(), "kafkajs_client.mjs");
            case "python":
                return Script(RealParts.PythonWith("kafka"), "kafka_python_client.py");
            default:
                return static (bootstrap, topic) => new Librdkafka(new Flood(new ClientConfig { BootstrapServers = bootstrap }, topic, Wanted, Quota / 6));
        }
    }

    private static Func<string, string, IWriter> Script(string program, string script) =>
        (bootstrap, topic) => new Application(program, Path.Combine(ScriptClient.Folder, script), "flood", bootstrap, topic, $"{Wanted}");

    /// <summary>Creates a topic in a region. Returns when both gateways of the region lead partitions of it.</summary>
    private async Task CreateTopicAsync(string region, string topic)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = _regions.Gateway(region) }).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = topic, NumPartitions = Partitions, ReplicationFactor = 1 }]);
        await Wait.UntilClientSeesAsync(
            () => admin.GetMetadata(topic, TimeSpan.FromSeconds(30)).Topics[0].Partitions.Select(static p => p.Leader).Where(static leader => leader >= 0).Distinct().Count() == 2,
            () => $"one gateway of {region} leads all partitions of {topic}:\n{_regions.Output}");
    }

    /// <summary>An application that tries to write more than its quota allows, until it is disposed.</summary>
    private interface IWriter : IDisposable
    {
        /// <summary>What went wrong; null if nothing has.</summary>
        string? Error { get; }
    }

    private sealed class Librdkafka(Flood flood) : IWriter
    {
        public string? Error => flood.Error;

        public void Dispose() => flood.Dispose();
    }

    /// <summary>A program that ends or prints an exception when a record fails.</summary>
    private sealed class Application : IWriter
    {
        private readonly Process _process;
        private volatile string? _exception;
        private volatile string? _lastLine;

        public Application(string program, params string[] arguments)
        {
            var start = new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true, RedirectStandardError = true, Environment = { ["KAFKA_HEAP_OPTS"] = "-Xmx128m" } };
            _process = Process.Start(start)!;
            _process.OutputDataReceived += Read;
            _process.ErrorDataReceived += Read;
            _process.BeginOutputReadLine();
            _process.BeginErrorReadLine();
        }

        public string? Error => _exception ?? (_process.HasExited ? $"the client ended with {_process.ExitCode}: {_lastLine}" : null);

        public void Dispose()
        {
            if (!_process.HasExited)
            {
                _process.Kill(entireProcessTree: true);
            }

            _process.WaitForExit();
            _process.Dispose();
        }

        private void Read(object sender, DataReceivedEventArgs line)
        {
            _lastLine = line.Data ?? _lastLine;
            _exception ??= line.Data?.Contains("Exception", StringComparison.Ordinal) == true ? line.Data : null;
        }
    }
}
