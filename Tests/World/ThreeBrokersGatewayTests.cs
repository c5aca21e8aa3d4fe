using System.Net;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>A gateway that splits requests among three brokers answers as one Kafka broker does.</summary>
public sealed class ThreeBrokersGatewayTests(ThreeBrokersGatewayTests.Region region, ITestOutputHelper output) : IClassFixture<ThreeBrokersGatewayTests.Region>
{
    /// <summary>The scenarios of the APIs that the gateway splits by leader, of the consumer protocol, of share groups and of transactions.</summary>
    private const string Scenarios = "^(05|06|07|09|12|13|14)";

    [Fact]
    public async Task The_gateway_answers_as_Apache_Kafka_does()
    {
        // Before its first scenario, the differ waits a minute for the coordinator of share groups, which a gateway does not have.
        Assert.SkipUnless(Environment.GetEnvironmentVariable("GATEWAY_DIFFER") == "1", "the differ takes minutes; run this test with GATEWAY_DIFFER=1");
        await DifferTests.CompareAsync(region.Gateway.Open, Scenarios, [DifferTests.Allowed, Path.Combine(AppContext.BaseDirectory, "differ-allow-gateway.txt")], output);
    }

    /// <summary>sarama reads only one entry for each topic in an answer.</summary>
    [Fact]
    public async Task Sarama_writes_and_reads_a_topic_with_several_leaders()
    {
        const int Count = 300;
        var program = await Sarama.BuildAsync("sarama_client.go", region.Brokers.Folder);
        await region.Brokers.CreateAsync("acme.sarama", partitions: 6, minInSync: 2);
        await region.Brokers.UntilInSyncAsync("acme.sarama", 3);

        await Run.AsyncOk(program, ["produce", region.Gateway.Open, "sarama", $"{Count}"]);
        var read = (await Run.AsyncOk(program, ["consume", region.Gateway.Open, "sarama", $"{Count}"])).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(static line => line.Split('\t')).ToList();
        Assert.Equal(Enumerable.Range(0, Count).Select(static i => $"{i}").ToHashSet(), read.Select(static fields => fields[1]).ToHashSet());
        Assert.Equal(6, read.DistinctBy(static fields => fields[0]).Count());
    }

    [Fact]
    public async Task Kafkas_tool_sees_three_replicas_in_sync()
    {
        RealParts.Program("java");
        RealParts.SharedFile("peers/kafka/bin/kafka-topics.sh");
        await region.Brokers.CreateAsync("acme.replicas", partitions: 1, minInSync: 2);
        await region.Brokers.UntilInSyncAsync("acme.replicas", 3);
        string[] describe = ["--bootstrap-server", region.Gateway.Open, "--describe", "--topic", "replicas"];
        Assert.Matches(@"(?s)ReplicationFactor: 3\s.*Isr: \d+,\d+,\d+\s", await ApacheKafka.ToolAsync("kafka-topics.sh", describe));
        Assert.Empty((await ApacheKafka.ToolAsync("kafka-topics.sh", [.. describe, "--under-min-isr-partitions"])).Trim());
    }

    /// <summary>The brokers and the gateway, which the tests of the class share.</summary>
    public sealed class Region : IAsyncLifetime
    {
        internal BrokerTrio Brokers { get; } = new("trio", "--flush", "os");

        internal TenantGateway Gateway { get; private set; } = null!;

        public async ValueTask InitializeAsync()
        {
            await Brokers.StartAsync();
            Gateway = await TenantGateway.StartAsync([.. Enumerable.Range(1, 3).Select(id => new DnsEndPoint(Brokers[id].Host, Brokers[id].Port))]);
        }

        public async ValueTask DisposeAsync()
        {
            if (Gateway is not null)
            {
                await Gateway.DisposeAsync();
            }

            await Brokers.DisposeAsync();
        }
    }
}
