namespace Loadtests.Bench;

/// <summary>
/// One region for a bench: `fed run` with all roles, and all listeners on loopback. It can start again, also with other data. Dispose ends it and removes all its
/// files.
/// </summary>
internal sealed class BenchRegion : IAsyncDisposable
{
    private const string Host = "127.0.0.1";
    private const int Ports = 11;
    private const int Registry = 8;

    private readonly int _port = FreePorts.Block(Ports);
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-bench-").FullName;
    private readonly ServerProcess _server;
    private Task _certificate = Task.CompletedTask;

    /// <param name="flush">See <see cref="Flush"/>.</param>
    public BenchRegion(string flush)
    {
        Flush = flush;
        _server = new ServerProcess([$"{Url}/health/ready"]);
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

    public int Pid => _server.Pid;

    private string Certificates => Path.Combine(_folder, "certificates");

    /// <summary>Starts the region. Returns how long it took until it was ready.</summary>
    /// <param name="data">The name of the data to start with. With a new name, the region begins empty.</param>
    public async Task<TimeSpan> StartAsync(string data)
    {
        if (!File.Exists(AuthorityFile))
        {
            await (_certificate = BuiltPrograms.RunAsync("Federation.Cli", "cert", "--out", Certificates, Host)).ConfigureAwait(false);
        }

        var file = Path.Combine(_folder, $"{data}.yaml");
        await File.WriteAllTextAsync(file, Configuration(Path.Combine(_folder, data))).ConfigureAwait(false);
        return await _server.StartAsync("Federation.Standalone", "run", "--config", file).ConfigureAwait(false);
    }

    /// <summary>Stops the region in order.</summary>
    public Task StopAsync() => _server.StopAsync();

    /// <summary>Ends the region with kill -9.</summary>
    public Task KillAsync() => _server.KillAsync();

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync().ConfigureAwait(false);
        await _certificate.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        Directory.Delete(_folder, recursive: true);
    }

    private string Address(int listener) => $"{Host}:{_port + listener}";

    private string Configuration(string folder)
    {
        var machine = Path.Combine(Certificates, Host);
        return $$"""
            region: bench
            data: {{folder}}
            broker: { flush: {{Flush}}, listeners: { internal: { bind: {{Broker}} } } }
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
