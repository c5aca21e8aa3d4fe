using System.Net.Sockets;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>A gateway and a broker in one process share its limit of open files.</summary>
public sealed class OpenFilesTests : IDisposable
{
    private const int OpenFiles = 2000;
    private readonly List<TcpClient> _flood = [];

    public void Dispose() => _flood.ForEach(static client => client.Dispose());

    [Fact]
    public async Task A_flood_of_connections_leaves_files_for_the_broker_and_for_clients_from_other_addresses()
    {
        var prlimit = RealParts.Program("prlimit");
        var cancel = TestContext.Current.CancellationToken;
        await using var federation = TestFederation.OfSingleMachines("eu");
        var region = federation["eu"][1];
        await federation.StartAsync();
        await Run.AsyncOk(prlimit, ["--pid", $"{region.ProcessId}", $"--nofile={OpenFiles}"]);

        for (var i = 0; i < OpenFiles; i++)
        {
            _flood.Add(Overload.NewClient());
            await _flood[^1].ConnectAsync("127.0.0.1", region.Port(ListenerKind.Clients), cancel);
        }

        // A connection is readable when the gateway has closed it.
        await Wait.UntilAsync(() => Task.FromResult(_flood.Count(static client => client.Client.Poll(0, SelectMode.SelectRead)) >= OpenFiles / 10), () => region.Output);
        await Wait.UntilAsync(() => Task.FromResult(region.Output.Contains("limit of open files", StringComparison.Ordinal)), () => region.Output);

        // A new topic needs new files.
        var config = new ClientConfig { BootstrapServers = federation.Gateway("eu") };
        using var admin = new AdminClientBuilder(config).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = "t", NumPartitions = 1, ReplicationFactor = 1 }]);
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        var written = await producer.ProduceAsync("t", new() { Value = "x" }, cancel);
        Assert.Equal((PersistenceStatus.Persisted, 0), (written.Status, written.Offset.Value));
    }
}
