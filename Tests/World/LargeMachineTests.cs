using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>`fed run` with the sizes of a larger machine than this one.</summary>
public sealed class LargeMachineTests
{
    [Fact]
    public async Task A_process_gets_several_heaps_logs_its_size_and_serves_clients()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux() && Environment.ProcessorCount > 1, "several heaps need Linux and several processors");
        await using var federation = TestFederation.OfSingleMachines("eu");
        var region = federation["eu"][1];
        region.Variables["FED_SIZE_PROCESSORS"] = "8";
        region.Variables["DOTNET_gcServer"] = "";

        // The runtime applies a container's limit in the same way.
        region.Variables["DOTNET_GCHeapHardLimit"] = "80000000";
        await federation.StartAsync();

        var config = new ClientConfig { BootstrapServers = federation.Gateway("eu") };
        using var admin = new AdminClientBuilder(config).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = "t", NumPartitions = 1, ReplicationFactor = 1 }]);
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        Assert.Equal(0, (await producer.ProduceAsync("t", new() { Value = "x" }, TestContext.Current.CancellationToken)).Offset.Value);

        Assert.Equal(0, await region.StopAsync());
        Assert.Matches("Sized for 8 processors, 2048 MiB.* event-loops=8,.* heaps=2, num.replica.fetchers=2,", region.Output);
    }
}
