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
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-open-files-").FullName;
    private readonly int _port = Ports.Block(6);
    private readonly List<TcpClient> _flood = [];

    public void Dispose()
    {
        _flood.ForEach(static client => client.Dispose());
        Directory.Delete(_folder, recursive: true);
    }

    [Fact]
    public async Task A_flood_of_connections_leaves_files_for_the_broker_and_for_clients_from_other_addresses()
    {
        var prlimit = RealParts.Program("prlimit");
        var cancel = TestContext.Current.CancellationToken;
        await using var region = await StartAsync();
        await Run.AsyncOk(prlimit, ["--pid", $"{region.Id}", $"--nofile={OpenFiles}"]);

        for (var i = 0; i < OpenFiles; i++)
        {
            _flood.Add(Overload.NewClient());
            await _flood[^1].ConnectAsync("127.0.0.1", _port, cancel);
        }

        // A connection is readable when the gateway has closed it.
        await Wait.UntilAsync(() => Task.FromResult(_flood.Count(static client => client.Client.Poll(0, SelectMode.SelectRead)) >= OpenFiles / 10), region.ToString);
        await Wait.UntilAsync(() => Task.FromResult(region.ToString().Contains("limit of open files", StringComparison.Ordinal)), region.ToString);

        // A new topic needs new files.
        var config = new ClientConfig { BootstrapServers = $"127.0.0.1:{_port}" };
        using var admin = new AdminClientBuilder(config).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = "t", NumPartitions = 1, ReplicationFactor = 1 }]);
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        var written = await producer.ProduceAsync("t", new() { Value = "x" }, cancel);
        Assert.Equal((PersistenceStatus.Persisted, 0), (written.Status, written.Offset.Value));
    }

    /// <summary>At this rate, 3,000 connections of one address may wait, which is more than the process can have.</summary>
    private async Task<ServerProcess> StartAsync()
    {
        var file = Path.Combine(_folder, "region.yaml");
        await File.WriteAllTextAsync(file, $$"""
            region: eu
            data: {{_folder}}/region
            roles: [gateway, broker, control, link, http]
            gateway: {max-connection-rate: 200, listeners: {clients: {bind: "127.0.0.1:{{_port}}"} } }
            broker: {listeners: {internal: {bind: "127.0.0.1:{{_port + 1}}"} } }
            control: {listeners: {peers: {bind: "127.0.0.1:{{_port + 2}}"}, api: {bind: "127.0.0.1:{{_port + 3}}"} } }
            link: {listeners: {link: {bind: "127.0.0.1:{{_port + 4}}"} } }
            http: {listeners: {http: {bind: "127.0.0.1:{{_port + 5}}"} } }
            control-nodes: {eu: "127.0.0.1:{{_port + 2}}"}
            """);
        return await RegionProcess.StartAsync(file, $"http://127.0.0.1:{_port + 5}");
    }
}
