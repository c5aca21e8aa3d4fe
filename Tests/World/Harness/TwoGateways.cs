using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Xunit;

namespace Tests.World.Harness;

/// <summary>A region with three brokers and two gateways, each in a process of its own. The tests of a class share it.</summary>
public class TwoGateways : IAsyncLifetime
{
    internal TestFederation Federation { get; } = new(new RegionPlan("eu", "broker control link http", "broker", "broker", "gateway", "gateway")) { HasTls = false };

    internal TestRegion Region => Federation["eu"];

    internal IReadOnlyList<Machine> Gateways => Region.With("gateway");

    /// <summary>The addresses of both gateways.</summary>
    public string Bootstrap => Region.Bootstrap;

    /// <summary>Everything that the processes have printed.</summary>
    public string Output => Federation.Output;

    public async ValueTask InitializeAsync() => await Federation.StartAsync();

    public ValueTask DisposeAsync() => Federation.DisposeAsync();

    /// <summary>Kills a gateway, and starts it again when the other gateway does not list it in metadata responses. Returns when both gateways list both.</summary>
    public async Task KillAndRestartAsync(int gateway)
    {
        await Gateways[gateway].KillAsync();
        await Region.UntilGatewaysAgreeAsync();
        await Region.StartAsync();
    }

    public async Task CreateTopicAsync(string name, int partitions)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = Bootstrap }).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = name, NumPartitions = partitions }]);
    }
}
