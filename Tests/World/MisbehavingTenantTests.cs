using System.Diagnostics;
using System.Text.Json;
using System.Text.Json.Nodes;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>
/// One tenant tries to overload a gateway, which may use 512 MB of memory. Another tenant gets no error, and no process ends. The test prints how long the second
/// tenant's records take, how much the gateways allowed the first one, and how much memory they used. CONNECTIONS sets how many idle connections the first tenant opens,
/// and how many members its group has (default 1,000).
/// </summary>
public sealed class MisbehavingTenantTests(MisbehavingTenantTests.SmallGateways region, ITestOutputHelper output) : IClassFixture<MisbehavingTenantTests.SmallGateways>
{
    private const long MaxMemoryBytes = 512 * 1024 * 1024;
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(10);

    // In the longer run, long enough for thousands of records, so that the 99th percentile does not depend on a few of them.
    private static readonly TimeSpan Measured = TimeSpan.FromSeconds(TestSettings.Number("MEASURED_SECONDS", 3));
    private static readonly bool IsLongRun = Environment.GetEnvironmentVariable("CONNECTIONS") is not null;
    private readonly int _connections = TestSettings.Number("CONNECTIONS", 1000);

    [Fact(Explicit = true)]
    public async Task Another_tenant_goes_on_and_no_process_ends()
    {
        var good = await NewTenantAsync("good");
        var bad = await NewTenantAsync("bad");

        // With this rule, gateways decompress the tenant's batches.
        await region.Federation.FedAsync("eu", "policy", "set", "bad", "max-record=2MB");
        await using var client = new LatencyClient(good, "t");

        // Processes that have just started compile code and create the topic for offsets when they first need them. In production, they did that long before.
        // The runtime optimizes a method after 500 calls, and waits in between, so the longer run has three smaller loads.
        foreach (var connections in IsLongRun ? (int[])[400, 1000, 1200] : [200])
        {
            await using var usual = new Overload(bad, region.TlsPort, new(connections, names: 2000, megabytesPerBatch: 1, frames: 0));
            await client.MeasureAsync(usual.Attempts.WaitAsync(Limit));
        }

        var plan = new OverloadPlan(_connections);

        // The misbehaving clients would run on other machines. In the longer run, which has the process for itself, they take no processor from the others.
        using var priority = IsLongRun ? new IdlePriority() : null;

        // The gateway still closes the connections of those loads. That must not be part of the baseline, or the overload would look harmless beside it.
        await client.MeasureAsync(Task.Delay(Measured / 6));
        var alone = await client.MeasureAsync(Task.Delay(Measured / 3));
        RecordTimes beside;
        await using (var overload = new Overload(bad, region.TlsPort, plan))
        {
            beside = await client.MeasureAsync(Task.WhenAll(overload.Attempts, Task.Delay(Measured)).WaitAsync(Limit));
            (await overload.ResultsAsync()).ForEach(output.WriteLine);
        }

        output.WriteLine($"records of the other tenant, in ms: {alone} before; {beside} during the overload");
        Assert.True(region.Region.Machines.All(static machine => machine.IsRunning), region.Output);

        // Afterwards, the misbehaving tenant is served again.
        using var again = new ProducerBuilder<Null, string>(bad).Build();
        await again.ProduceAsync("t", new() { Value = "x" }).WaitAsync(Limit);

        var memory = region.Gateways.Select(static gateway => PeakMemory(gateway.ProcessId)).ToList();
        output.WriteLine($"most resident memory of each gateway, in MB: {string.Join(", ", memory.Select(static bytes => bytes / (1024 * 1024)))}");
        Assert.All(memory, static bytes => Assert.InRange(bytes, 1, MaxMemoryBytes));
    }

    /// <summary>The most memory that a process has had at one time, in bytes. This includes the files of programs that it has mapped.</summary>
    private static long PeakMemory(int id)
    {
        using var process = Process.GetProcessById(id);
        return process.PeakWorkingSet64;
    }

    /// <summary>Creates a tenant with the topic "t". Returns the configuration of its clients.</summary>
    private async Task<ClientConfig> NewTenantAsync(string name)
    {
        await region.Federation.FedAsync("eu", "tenant", "create", name);
        using var credential = JsonDocument.Parse(await region.Federation.FedAsync("eu", "credential", "create", "app", "--tenant", name, "-o", "json"));
        var config = new ClientConfig
        {
            BootstrapServers = region.Region.TenantBootstrap,
            SecurityProtocol = SecurityProtocol.SaslPlaintext,
            SaslMechanism = SaslMechanism.Plain,
            SaslUsername = $"{name}.app",
            SaslPassword = credential.RootElement.GetProperty("password").GetString(),
        };
        using var admin = new AdminClientBuilder(config).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = "t", NumPartitions = 1 }]);
        return config;
    }

    /// <summary>Gateways with the heap that the runtime takes in a container with 512 MB, which is three quarters of that. The number is hexadecimal.</summary>
    public sealed class SmallGateways : TwoGateways
    {
        public SmallGateways()
        {
            foreach (var gateway in Gateways)
            {
                var (certificate, key) = TenantGateway.Issue(Path.GetDirectoryName(gateway.ConfigFile)!, "gateway", "localhost");
                gateway.Variables["DOTNET_GCHeapHardLimit"] = "18000000";
                gateway.Settings["gateway.listeners.encrypted"] = new JsonObject
                {
                    ["bind"] = $"127.0.0.1:{(gateway == Gateways[0] ? TlsPort : Ports.Free())}",
                    ["security"] = "sasl",
                    ["certificate"] = certificate,
                    ["key"] = key,
                    ["authority"] = certificate,
                };
            }
        }

        /// <summary>The port of the first gateway for clients with TLS.</summary>
        public int TlsPort { get; } = Ports.Free();
    }
}
