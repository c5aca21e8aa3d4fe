using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Harness;

namespace Tests.Unit.Mirroring;

/// <summary>Three Apache Kafka brokers on loopback, from the shared folder. The first test of a class starts them, and all tests of the class share them.</summary>
public sealed class KafkaPeers : IAsyncLifetime
{
    private const int Brokers = 3;

    // The cluster tool uses a broker's first port for clients, and the next one for the controller.
    private const int PortsPerBroker = 10;
    private readonly string _folder = Directory.CreateTempSubdirectory("kafka-peers-").FullName;
    private readonly Dictionary<DnsEndPoint, FrameClient> _clients = [];
    private DnsEndPoint? _hanging;
    private string? _tool;
    private int _port;

    /// <summary>The brokers' client addresses, in the order of the broker ids.</summary>
    public IReadOnlyList<DnsEndPoint> EndPoints => [.. Enumerable.Range(0, Brokers).Select(n => new DnsEndPoint("127.0.0.1", _port + (n * PortsPerBroker)))];

    public ValueTask InitializeAsync() => default;

    /// <summary>Starts the brokers. Skips the test if Apache Kafka is missing.</summary>
    public async Task StartAsync()
    {
        RealParts.Program("java");
        var tool = RealParts.SharedFile("peers/kafka/bin/cluster");
        if (_tool is not null)
        {
            return;
        }

        _port = Ports.Block(Brokers * PortsPerBroker);
        _tool = tool;
        await KafkaScript.UpAsync(_folder, _port, Brokers, KafkaScript.Set(
            "broker.session.timeout.ms=3000", "broker.heartbeat.interval.ms=500", "default.replication.factor=3",
            "transaction.abort.timed.out.transaction.cleanup.interval.ms=200"));
    }

    public Task KillAsync(int broker) => RunAsync(_tool!, "kill", _folder, $"{broker}");

    public Task RestartAsync(int broker) => KafkaScript.StartAsync(_folder, broker);

    /// <summary>Stops the process with SIGSTOP: it keeps its port and its connections, but answers nothing.</summary>
    public Task HangAsync(int broker)
    {
        _hanging = EndPoints[broker - 1];
        return RunAsync("kill", "-STOP", PidOf(broker));
    }

    public Task WakeAsync(int broker)
    {
        _hanging = null;
        return RunAsync("kill", "-CONT", PidOf(broker));
    }

    /// <summary>Sets the read quota of a client id, as consumer_byte_rate=N. Null removes the quota.</summary>
    public Task SetQuotaAsync(string clientId, string? rate) => RunAsync(
        RealParts.SharedFile("peers/kafka/bin/kafka-configs.sh"), "--bootstrap-server", $"127.0.0.1:{_port}", "--alter", "--entity-type", "clients", "--entity-name", clientId,
        rate is null ? "--delete-config" : "--add-config", rate ?? "consumer_byte_rate");

    /// <summary>Sends a request to the partition's leader. Finds the leader again until it answers without an error.</summary>
    public async Task<(int Leader, TResponse Answer)> AskLeaderAsync<TRequest, TResponse>(
        string topic, TRequest request, Func<TResponse, ErrorCode> errorOf, CancellationToken limit, int partition = 0)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        for (var turn = 0; ; turn++)
        {
            limit.ThrowIfCancellationRequested();
            try
            {
                var metadata = await AskAsync<MetadataRequest, MetadataResponse>(EndPoints[turn % Brokers], new() { Topics = [new() { Name = topic }] }, limit);
                var leader = metadata.Topics[0].Partitions.Find(p => p.PartitionIndex == partition)?.LeaderId ?? -1;
                if (leader > 0)
                {
                    var answer = await AskAsync<TRequest, TResponse>(EndPoints[leader - 1], request, limit);
                    if (errorOf(answer) == ErrorCode.None)
                    {
                        return (leader, answer);
                    }
                }
            }
            catch (Exception e) when (e is IOException or SocketException)
            {
                // The broker hangs or has stopped. Another one will lead soon.
            }

            await Task.Delay(50, CancellationToken.None);
        }
    }

    /// <summary>Sends a request to one broker and keeps the connection. The reply is not disposed, because tests keep slices of its memory.</summary>
    public async Task<TResponse> AskAsync<TRequest, TResponse>(DnsEndPoint broker, TRequest request, CancellationToken limit)
        where TRequest : IWireMessage<TRequest>, new()
        where TResponse : IWireMessage<TResponse>, new()
    {
        // A time limit could not tell it from a slow broker, which would then get a record twice.
        if (broker.Equals(_hanging))
        {
            throw new IOException($"{broker} hangs");
        }

        if (!_clients.TryGetValue(broker, out var client) || !client.IsOpen)
        {
            _clients[broker] = client = await FrameClient.ConnectAsync(broker.Host, broker.Port, "test", limit);
        }

        try
        {
            return (await client.CallAsync<TRequest, TResponse>(request, TRequest.Versions.Max, limit)).Message;
        }
        catch
        {
            _clients.Remove(broker);
            await client.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var client in _clients.Values)
        {
            await client.DisposeAsync();
        }

        if (_tool is not null)
        {
            await RunAsync(_tool, "down", _folder);
        }

        Directory.Delete(_folder, recursive: true);
    }

    private string PidOf(int broker) => File.ReadAllText(Path.Combine(_folder, string.Create(CultureInfo.InvariantCulture, $"{broker}.pid"))).Trim();

    private static async Task RunAsync(string program, params string[] arguments)
    {
        var run = await Programs.RunAsync(new(program, arguments) { Environment = { ["KAFKA_HEAP_OPTS"] = "-Xmx512m -Xms128m" } });
        Assert.True(run.Code == 0, $"{program} {string.Join(' ', arguments)}: {run.Output}{run.Errors}");
    }
}
