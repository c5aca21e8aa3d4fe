namespace Loadtests.Bench;

/// <summary>
/// One region for a bench: `fed run` with all roles, and all listeners on loopback. Further brokers are processes of their own. It can start again, also with
/// other data. Dispose ends it and removes all its files.
/// </summary>
internal sealed class BenchRegion : IAsyncDisposable
{
    private const string Host = "127.0.0.1";
    private const int Ports = 11;
    private const int Registry = 8;

    private readonly int _port;
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-bench-").FullName;
    private readonly ServerProcess[] _servers;
    private Task _certificate = Task.CompletedTask;

    /// <param name="flush">See <see cref="Flush"/>.</param>
    public BenchRegion(string flush, int brokers = 1)
    {
        Flush = flush;
        _port = FreePorts.Block(Ports + (2 * (brokers - 1)));
        _servers = [.. Enumerable.Range(0, brokers).Select(i => new ServerProcess([$"{(i == 0 ? Url : $"http://{MetricsOf(i)}")}/health/ready"]))];
    }

    /// <summary>When a record counts as stored: batch or os. A change applies from the next start on.</summary>
    public string Flush { get; set; }

    /// <summary>The broker's own listener.</summary>
    public string Broker => Address(0);

    /// <summary>The gateway's listener without credentials, for the tenant demo.</summary>
    public string Open => Address(1);

    /// <summary>The gateway's listener with credentials and without TLS.</summary>
    public string Scram => Address(2);

    /// <summary>The gateway's listener with TLS and credentials.</summary>
    public string Tls => Address(3);

    /// <summary>The HTTP address.</summary>
    public string Url => $"http://{Address(4)}";

    /// <summary>The address of the gRPC service for records.</summary>
    public string GrpcUrl => $"http://{Address(10)}";

    /// <summary>The port of the schema registry.</summary>
    public int RegistryPort => _port + Registry;

    /// <summary>The CA certificate that clients need for <see cref="Tls"/>.</summary>
    public string AuthorityFile => Path.Combine(Certificates, "authority.pem");

    /// <summary>The folder with the certificate and the key of <see cref="Tls"/>.</summary>
    public string MachineCertificates => Path.Combine(Certificates, Host);

    /// <summary>The process with all roles.</summary>
    public int Pid => _servers[0].Pid;

    /// <summary>The processes of all brokers.</summary>
    public IEnumerable<int> Pids => _servers.Select(static server => server.Pid);

    private string Certificates => Path.Combine(_folder, "certificates");

    /// <summary>Starts the region. Returns how long it took until it was ready.</summary>
    /// <param name="data">The name of the data to start with. With a new name, the region begins empty.</param>
    public async Task<TimeSpan> StartAsync(string data)
    {
        if (!File.Exists(AuthorityFile))
        {
            await (_certificate = BuiltPrograms.RunAsync("Federation.Cli", "cert", "--out", Certificates, Host)).ConfigureAwait(false);
        }

        // Brokers wait for their controllers, so all start at the same time.
        var starts = _servers.Select(async (server, i) =>
        {
            var folder = Path.Combine(_folder, $"{data}-{i}");
            await File.WriteAllTextAsync($"{folder}.yaml", i == 0 ? Configuration(folder) : BrokerConfiguration(folder, i)).ConfigureAwait(false);
            return await server.StartAsync("Federation.Standalone", "run", "--config", $"{folder}.yaml").ConfigureAwait(false);
        }).ToList();

        // If one fails, the others would wait for it until their limit.
        var longest = TimeSpan.Zero;
        await foreach (var start in Task.WhenEach(starts).ConfigureAwait(false))
        {
            longest = await start.ConfigureAwait(false);
        }

        return longest;
    }

    /// <summary>Stops the region in order.</summary>
    public Task StopAsync() => Task.WhenAll(_servers.Select(static server => server.StopAsync()));

    /// <summary>Ends the region with kill -9.</summary>
    public Task KillAsync() => Task.WhenAll(_servers.Select(static server => server.KillAsync()));

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_servers.Select(static server => server.DisposeAsync().AsTask())).ConfigureAwait(false);
        await _certificate.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Directory.Delete(_folder, recursive: true);
    }

    private string Address(int listener) => $"{Host}:{_port + listener}";

    private string BrokerOf(int index) => index == 0 ? Broker : Address(Ports + (2 * index) - 2);

    private string MetricsOf(int index) => Address(Ports + (2 * index) - 1);

    private string BrokerSettings(int index)
    {
        var controllers = string.Join(", ", _servers.Select((_, i) => $"\"{i + 1}@{BrokerOf(i)}\""));
        var cluster = _servers.Length == 1 ? "" : $"id: {index + 1}, controllers: [{controllers}], ";
        return $$"""broker: { {{cluster}}flush: {{Flush}}, listeners: { internal: { bind: {{BrokerOf(index)}} } } }""";
    }

    private string BrokerConfiguration(string folder, int index) => $"""
        region: bench
        data: {folder}
        roles: [broker]
        control-nodes:
          bench: {Address(6)}
        metrics: {MetricsOf(index)}
        {BrokerSettings(index)}
        """;

    private string Configuration(string folder)
    {
        var machine = MachineCertificates;
        return $$"""
            region: bench
            data: {{folder}}
            {{BrokerSettings(0)}}
            gateway:
              listeners:
                clients: { bind: {{Open}} }
                scram: { bind: {{Scram}}, security: sasl-plaintext }
                tls:
                  bind: {{Tls}}
                  security: sasl
                  certificate: {{Path.Combine(machine, "certificate.pem")}}
                  key: {{Path.Combine(machine, "key.pem")}}
                  authority: {{Path.Combine(machine, "authority.pem")}}
            http: { listeners: { http: { bind: {{Address(4)}} }, grpc: { bind: {{Address(10)}} } } }
            control: { listeners: { api: { bind: {{Address(5)}} }, peers: { bind: {{Address(6)}} } } }
            link: { listeners: { link: { bind: {{Address(7)}} } } }
            registry: { listeners: { registry: { bind: {{Address(Registry)}} } } }
            quota: { listeners: { quota: { bind: {{Address(9)}} } } }
            """;
    }
}
