using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Protocol.Transport;
using Protocol.Wire.Messages;
using Xunit;

namespace Tests.World.Harness;

/// <summary>
/// A region with two gateways, each in a process of its own, beside the process of its broker and control node. Gateways can be killed and started again. The
/// tests of a class share it.
/// </summary>
public class TwoGateways : IAsyncLifetime
{
    private const int Gateways = 2;
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-gateways-").FullName;
    private readonly int _port = Ports.Block((3 * Gateways) + 5);
    private readonly ServerProcess?[] _gateways = new ServerProcess?[Gateways];
    private ServerProcess? _region;
    private TlsCertificateFiles? _certificate;

    /// <summary>The addresses of both gateways.</summary>
    public string Bootstrap => string.Join(',', Enumerable.Range(0, Gateways).Select(i => $"127.0.0.1:{_port + i}"));

    /// <summary>The addresses of both gateways for clients with a credential and without TLS.</summary>
    public string SignInBootstrap => string.Join(',', Enumerable.Range(0, Gateways).Select(i => $"127.0.0.1:{_port + Gateways + i}"));

    /// <summary>The port of the first gateway for clients with TLS, if <see cref="HasTls"/>.</summary>
    public int TlsPort => _port + (2 * Gateways) + 5;

    /// <summary>Everything that the processes have printed.</summary>
    public string Output => string.Join('\n', _gateways.Append(_region).Select(process => $"--\n{process}"));

    /// <summary>Environment variables of the gateways' processes.</summary>
    protected virtual IReadOnlyDictionary<string, string>? Variables => null;

    /// <summary>Whether the gateways also have a listener with TLS.</summary>
    protected virtual bool HasTls => false;

    private int BrokerPort => _port + (2 * Gateways);

    private int PeersPort => BrokerPort + 1;

    private string Url => $"http://127.0.0.1:{PeersPort + 3}";

    public async ValueTask InitializeAsync()
    {
        var file = Path.Combine(_folder, "region.yaml");
        await File.WriteAllTextAsync(file, $$"""
            region: eu
            data: {{_folder}}/region
            roles: [broker, control, link, http]
            broker: {listeners: {internal: {bind: "127.0.0.1:{{BrokerPort}}"} } }
            control: {listeners: {peers: {bind: "127.0.0.1:{{PeersPort}}"}, api: {bind: "127.0.0.1:{{PeersPort + 1}}"} } }
            link: {listeners: {link: {bind: "127.0.0.1:{{PeersPort + 2}}"} } }
            http: {listeners: {http: {bind: "127.0.0.1:{{PeersPort + 3}}"} } }
            control-nodes: {eu: "127.0.0.1:{{PeersPort}}"}
            """);
        _region = await RegionProcess.StartAsync(file, Url);
        for (var i = 0; i < Gateways; i++)
        {
            await StartAsync(i);
        }

        await UntilSeenAsync(Gateways);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _gateways.Append(_region).OfType<ServerProcess>())
        {
            await process.DisposeAsync();
        }

        Directory.Delete(_folder, recursive: true);
    }

    /// <summary>Whether the processes of all gateways still run.</summary>
    public bool AreRunning => _gateways.All(static gateway => gateway is { HasExited: false });

    /// <summary>The ids of the gateways' processes. All gateways must run.</summary>
    public IReadOnlyList<int> ProcessIds => [.. _gateways.Select(static gateway => gateway!.Id)];

    /// <summary>Runs the command line tool; returns its output, fails on a non-zero exit.</summary>
    public Task<string> FedAsync(params string[] arguments) => Run.FedAsync(Url, arguments);

    /// <summary>Kills a gateway, and starts it again when the other gateway does not list it in metadata responses. Returns when both gateways list both.</summary>
    public async Task KillAndRestartAsync(int gateway)
    {
        await _gateways[gateway]!.DisposeAsync();
        _gateways[gateway] = null;
        await UntilSeenAsync(Gateways - 1);
        await StartAsync(gateway);
        await UntilSeenAsync(Gateways);
    }

    public async Task CreateTopicAsync(string name, int partitions)
    {
        using var admin = new AdminClientBuilder(new AdminClientConfig { BootstrapServers = Bootstrap }).Build();
        await admin.CreateTopicsAsync([new TopicSpecification { Name = name, NumPartitions = partitions, ReplicationFactor = 1 }]);
    }

    private async Task StartAsync(int gateway)
    {
        var file = Path.Combine(_folder, $"gateway-{gateway}.yaml");
        var encrypted = "";
        if (HasTls)
        {
            var (certificate, key) = _certificate ??= TenantGateway.Issue(_folder, "gateways", "localhost");
            encrypted = $"\n    encrypted: {{bind: \"127.0.0.1:{TlsPort + gateway}\", security: sasl, certificate: {certificate}, key: {key}, authority: {certificate}}}";
        }

        await File.WriteAllTextAsync(file, $$"""
            region: eu
            node: gateway-{{gateway}}
            data: {{_folder}}/gateway-{{gateway}}
            roles: [gateway]
            gateway:
              number: {{gateway}}
              listeners:
                clients: {bind: "127.0.0.1:{{_port + gateway}}"}
                tenants: {bind: "127.0.0.1:{{_port + Gateways + gateway}}", security: sasl-plaintext}{{encrypted}}
            cluster: {bootstrap: ["127.0.0.1:{{BrokerPort}}"]}
            control-nodes: {eu: "127.0.0.1:{{PeersPort}}"}
            """);
        _gateways[gateway] = await RegionProcess.StartAsync(file, url: null, Variables);
    }

    /// <summary>Waits until the metadata responses of every running gateway list this number of gateways.</summary>
    private Task UntilSeenAsync(int count) => Wait.UntilAsync(
        async () =>
        {
            for (var i = 0; i < Gateways; i++)
            {
                if (_gateways[i] is null)
                {
                    continue;
                }

                var answer = await Ask.OnceAsync<MetadataRequest, MetadataResponse>("127.0.0.1", _port + i, new() { Topics = [] }, 12);
                if (answer?.Brokers.Count != count)
                {
                    return false;
                }
            }

            return true;
        },
        () => $"clients do not see {count} gateways:\n{Output}");
}
