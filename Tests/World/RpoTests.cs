using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>With rpo.max=0, a producer gets its acknowledgement only when the other region has the record.</summary>
public sealed class RpoTests
{
    private const string Topic = "payments";

    [Fact]
    public async Task A_producer_waits_while_the_link_is_cut_and_fed_status_says_why()
    {
        await using var regions = TestFederation.OfSingleMachines("eu", "us");
        var toEurope = regions["eu"][1].Network = new LinkNetwork();
        await regions.StartAsync();
        await regions.FedAsync("eu", "topic", "create", Topic, "--home", "eu", "--mirror", "us", "--config", "rpo.max=0");

        using var producer = new ProducerBuilder<Null, string>(new ProducerConfig { BootstrapServers = regions.Gateway("eu"), EnableIdempotence = true }).Build();
        await producer.ProduceAsync(Topic, new Message<Null, string> { Value = "before" });
        toEurope.Cut();
        var waiting = producer.ProduceAsync(Topic, new Message<Null, string> { Value = "during" });
        var status = "";
        await Wait.UntilAsync(
            async () => (status = await regions.FedAsync("eu", "status")).Contains("rpo.max is 0 s", StringComparison.Ordinal),
            TimeSpan.FromSeconds(60),
            () => $"fed status does not say that producers wait:\n{status}\n{regions.Output}");
        Assert.False(waiting.IsCompleted, "acknowledged although the other region cannot have the record");

        toEurope.Join();
        await waiting;
        Assert.Equal(["before", "during"], Replicas.ReadAll(regions.Gateway("us"), Topic, partitions: 1).Select(static record => record.Value));
    }
}
