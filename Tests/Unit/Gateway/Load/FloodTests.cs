using Confluent.Kafka;
using Loadtests.Scenarios;

namespace Tests.Unit.Load;

public sealed class FloodTests
{
    /// <summary>An unhandled exception on the thread that writes would end the process.</summary>
    [Fact]
    public async Task A_record_that_the_producer_refuses_is_counted_and_does_not_end_the_process()
    {
        // The producer refuses the records because of their size, so it needs no broker.
        var clients = new ClientConfig { BootstrapServers = $"127.0.0.1:{Ports.Free()}", MessageMaxBytes = 1_000 };
        using var flood = new Flood(clients, "topic", bytesPerSecond: 1_000_000, allowed: 1_000_000);
        await Wait.UntilAsync(() => flood.Failed > 0);
        Assert.Equal("MsgSizeTooLarge", flood.Error);
    }
}
