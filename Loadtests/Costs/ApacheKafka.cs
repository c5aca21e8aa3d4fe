using System.Diagnostics;
using System.Globalization;
using Confluent.Kafka;
using Confluent.Kafka.Admin;
using Loadtests.Bench;
using Loadtests.Load;

namespace Loadtests.Costs;

/// <summary>A cluster of Apache Kafka on loopback, which the script of the race tool starts. Dispose ends it and removes all its files.</summary>
internal sealed class ApacheKafka(string peers, int brokers) : IAsyncDisposable
{
    public const string Name = "Apache Kafka";
    private const string User = "bench";
    private const string Password = "bench-password";

    // The script gives each broker ten ports, and uses the first two of them.
    private const int PortsOfBroker = 10;
    private static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(3);

    private readonly int _port = FreePorts.Block(PortsOfBroker * brokers);
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-bench-").FullName;
    private readonly Started _script = new();

    /// <summary>The listeners without TLS and credentials.</summary>
    public Place Open => new(Name, new Listener(string.Join(',', Enumerable.Range(0, brokers).Select(i => $"127.0.0.1:{_port + (PortsOfBroker * i)}"))), IsKafka: true);

    /// <summary>The listener with TLS and SASL; null if it has none.</summary>
    public Place? Tls { get; private set; }

    public IEnumerable<int> Pids => Directory.GetFiles(_folder, "*.pid").Select(File.ReadAllText).Where(static text => text.Length > 0)
        .Select(static text => int.Parse(text, CultureInfo.InvariantCulture));

    /// <summary>Returns when all brokers serve. Throws <see cref="Scenarios.LoadException"/>.</summary>
    /// <param name="certificates">For a single broker with a TLS listener: the folder with the files of `fed cert`. Otherwise null.</param>
    public async Task StartAsync(string? certificates)
    {
        // Deleted topics would otherwise stay on the disk for a minute.
        string[] settings = ["log.segment.delete.delay.ms=0", .. certificates is null ? [] : TlsSettings(certificates)];
        await RunScriptAsync(settings).ConfigureAwait(false);
        if (certificates is not null)
        {
            using var admin = new AdminClientBuilder(Open.Listener.Clients).Build();
            var scram = new ScramCredentialInfo { Mechanism = ScramMechanism.ScramSha512, Iterations = 4096 };
            var credential = new UserScramCredentialUpsertion { User = User, Password = System.Text.Encoding.UTF8.GetBytes(Password), ScramCredentialInfo = scram };
            await admin.AlterUserScramCredentialsAsync([credential]).ConfigureAwait(false);
            Tls = new($"{Name}, TLS", new Listener($"127.0.0.1:{_port + 2}", User, Password, Path.Combine(certificates, "authority.pem")), IsKafka: true);
        }
    }

    /// <summary>Starts brokers that need TLS and SASL/PLAIN from clients and from each other. Returns where clients connect.</summary>
    public async Task<Place> StartEncryptedAsync(string certificates, string[] settings)
    {
        // The script calls the brokers' listener PLAINTEXT.
        var authority = Path.Combine(certificates, "authority.pem");
        await RunScriptAsync(
        [
            .. settings,
            .. KeySettings(certificates),
            "ssl.truststore.type=PEM",
            $"ssl.truststore.location={authority}",
            "listener.security.protocol.map=PLAINTEXT:SASL_SSL,CONTROLLER:PLAINTEXT",
            "inter.broker.listener.name=PLAINTEXT",
            "sasl.enabled.mechanisms=PLAIN",
            "sasl.mechanism.inter.broker.protocol=PLAIN",
            "listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required " +
                $"username=\"{User}\" password=\"{Password}\" user_{User}=\"{Password}\";",
        ]).ConfigureAwait(false);
        return Open with { Listener = new(Open.Listener.Clients.BootstrapServers, User, Password, authority) };
    }

    public async ValueTask DisposeAsync()
    {
        await _script.DisposeAsync().ConfigureAwait(false);
        foreach (var pid in Pids)
        {
            await KillAsync(pid).ConfigureAwait(false);
        }

        Directory.Delete(_folder, recursive: true);
    }

    private static async Task KillAsync(int pid)
    {
        try
        {
            using var broker = Process.GetProcessById(pid);
            broker.Kill();

            // The broker is no child of this process. In a container without an init process, it stays in the list of processes after it has ended.
            await broker.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(1)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        catch (ArgumentException)
        {
            // It has ended already.
        }
    }

    private async Task RunScriptAsync(string[] settings)
    {
        var sets = settings.SelectMany(static setting => (string[])["--set", setting]);
        var start = new ProcessStartInfo(
            Path.GetFullPath(Path.Combine(peers, "kafka", "bin", "cluster")),
            ["up", _folder, "--brokers", $"{brokers}", "--port", $"{_port}", .. sets]);

        // These could switch off Java's optimizing compiler.
        start.Environment.Remove("KAFKA_OPTS");
        start.Environment.Remove("KAFKA_HEAP_OPTS");
        await _script.Add(() => new Command(Name, start)).EndAsync(StartLimit).ConfigureAwait(false);
    }

    private string[] KeySettings(string certificates)
    {
        var keys = Path.Combine(_folder, "keys.pem");
        string[] parts = ["key.pem", "certificate.pem"];
        File.WriteAllLines(keys, parts.Select(part => File.ReadAllText(Path.Combine(certificates, part))));
        return ["ssl.keystore.type=PEM", $"ssl.keystore.location={keys}"];
    }

    private string[] TlsSettings(string certificates)
    {
        var listeners = $"PLAINTEXT://127.0.0.1:{_port},SASL_SSL://127.0.0.1:{_port + 2}";
        return
        [
            $"listeners={listeners},CONTROLLER://127.0.0.1:{_port + 1}",
            $"advertised.listeners={listeners}",
            "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT",
            .. KeySettings(certificates),
            "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512",
            $"listener.name.sasl_ssl.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required user_{User}=\"{Password}\";",
            "listener.name.sasl_ssl.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
        ];
    }
}
