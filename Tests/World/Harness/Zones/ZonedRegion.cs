using System.Globalization;
using System.Text.Json;
using Protocol.Contracts.Control;

namespace Tests.World.Harness;

/// <summary>A region from `fed init`, with TLS and SASL. Each of its machines 1 to 3 has a network namespace, which is its zone.</summary>
internal sealed class ZonedRegion(BrokerNetwork network) : IAsyncDisposable
{
    /// <summary>A further machine in zone 1, which runs no broker.</summary>
    public const int LoneGateway = 4;

    public static readonly int[] Zones = [1, 2, 3];

    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false });
    private readonly Dictionary<int, ServerProcess> _machines = [];
    private readonly List<ServerProcess> _kafka = [];
    private int _tenants;

    /// <summary>Whether the machines are told their zones, az1 to az3.</summary>
    public bool HasZones { get; init; } = true;

    /// <summary>Whether the gateways are told the zones' networks.</summary>
    public bool HasTable { get; init; } = true;

    /// <summary>Whether each zone has a broker of Apache Kafka instead of ours.</summary>
    public bool IsOnKafka { get; init; }

    public bool HasLoneGateway { get; init; }

    /// <summary>Long by default: on a busy machine, brokers would be fenced, and records would be sent again after the elections.</summary>
    public int BrokerSessionMs { get; init; } = 60_000;

    public string Folder { get; } = Directory.CreateTempSubdirectory("federation-zones-").FullName;

    public BrokerNetwork Network => network;

    public string Output => string.Join('\n', _machines.Select(static machine => $"-- machine {machine.Key}\n{machine.Value}"));

    public async Task CreateAsync()
    {
        int[] machines = HasLoneGateway ? [.. Zones, LoneGateway] : Zones;
        var zones = machines.Where(_ => HasZones).SelectMany(IEnumerable<string> (machine) =>
            ["--zone", $"az{ZoneOf(machine)}={network.AddressOf(machine)}{(HasTable ? $",{network.AddressOf(machine)}/32" : "")}"]);
        string[] kafka = IsOnKafka ? ["--kafka", $"eu={Brokers()}"] : [];
        var hosts = string.Join(',', machines.Select(network.AddressOf));
        await FedAsync(["init", "--region", $"eu={hosts}", .. zones, .. kafka, "--out", Folder]);
        foreach (var file in machines.Select(machine => $"{FolderOf(machine)}/region.yaml"))
        {
            var broker = $"\nbroker:\n  properties: {{ offsets.topic.num.partitions: 3, broker.session.timeout.ms: {BrokerSessionMs} }}";
            await File.WriteAllTextAsync(file, (await File.ReadAllTextAsync(file)).Replace("\nbroker:", broker, StringComparison.Ordinal));
        }

        if (HasLoneGateway)
        {
            await PrepareLoneGatewayAsync();
        }

        if (IsOnKafka)
        {
            await StartKafkaAsync();
        }

        await StartAsync(machines);
    }

    /// <summary>Starts machines, and waits until all replicas are in sync.</summary>
    public async Task StartAsync(params int[] machines)
    {
        foreach (var machine in machines)
        {
            string[] within = [.. network.Enter(ZoneOf(machine)), "env", "-C", FolderOf(machine), $"FED_METRICS={MetricsOf(machine)}"];
            _machines.Add(machine, new("Federation.Standalone.dll", ["run"], within: within));
        }

        await Task.WhenAll(machines.Select(one => _machines[one].UntilReadyAsync(() => IsReadyAsync(one), $"machine {one}")));
        await UntilAsync<ClusterResource>(
            ["cluster", "status"], static cluster => cluster is { UnderReplicated.Count: 0, Brokers.Length: 3 });
    }

    /// <summary>SIGTERM, so that the broker hands its partitions over.</summary>
    public async Task StopAsync(int machine)
    {
        await _machines[machine].StopAsync();
        await KillAsync(machine);
    }

    public Task KillAsync(params int[] machines) => Task.WhenAll(machines.Select(machine =>
    {
        _machines.Remove(machine, out var process);
        return process!.DisposeAsync().AsTask();
    }));

    /// <summary>Creates a tenant whose topic `orders` has six partitions.</summary>
    public async Task<IssuedCredential> NewTenantAsync()
    {
        var tenant = $"tenant{++_tenants}";
        await UntilAsync<JsonElement>(["tenant", "create", tenant, "--topic", "orders:6"], static _ => true);
        var credential = await FedAsync("credential", "create", "load", "--tenant", tenant, "-o", "json");
        return JsonSerializer.Deserialize<IssuedCredential>(credential, JsonSerializerOptions.Web)!;
    }

    /// <summary>Runs the command line tool outside the zones; returns its output, fails on a non-zero exit.</summary>
    public Task<string> FedAsync(params string[] arguments) => Run.AsyncOk("env", CommandOf(arguments));

    /// <summary>Repeats a command until it succeeds and its JSON meets a condition.</summary>
    public async Task<T> UntilAsync<T>(string[] arguments, Func<T, bool> condition)
    {
        Run.Ended ended = null!;
        var command = CommandOf([.. arguments, "-o", "json"]);
        T Parse() => JsonSerializer.Deserialize<T>(ended.Output, JsonSerializerOptions.Web)!;
        await Wait.UntilAsync(
            async () => (ended = await Run.AsyncToEnd("env", command, Wait.Limit)).ExitCode == 0 && condition(Parse()),
            () => $"fed {string.Join(' ', arguments)}: {ended}\n{Output}");
        return Parse();
    }

    /// <summary>The sum of a metric's series that have all these labels, over some machines.</summary>
    public async Task<long> SumAsync(int[] machines, string metric, params string[] labels)
    {
        var pages = await Task.WhenAll(machines.Select(machine => _http.GetStringAsync($"http://{MetricsOf(machine)}/metrics")));
        return pages.SelectMany(static page => page.Split('\n'))
            .Where(line => line.StartsWith($"{metric}{{", StringComparison.Ordinal) && labels.All(line.Contains))
            .Sum(static line => (long)double.Parse(line.Split(' ')[^1], CultureInfo.InvariantCulture));
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_machines.Values.Concat(_kafka).Select(static process => process.DisposeAsync().AsTask()));
        await network.DisposeAsync();
        _http.Dispose();
        Directory.Delete(Folder, recursive: true);
    }

    private static int ZoneOf(int machine) => machine == LoneGateway ? 1 : machine;

    private string FolderOf(int machine) => Path.Combine(Folder, machine == 1 ? "eu" : $"eu-{machine}");

    private string MetricsOf(int machine) => $"{network.AddressOf(machine)}:9464";

    private string Brokers() => string.Join(',', Zones.Select(zone => $"{network.AddressOf(zone)}:19092"));

    private string[] CommandOf(string[] arguments) =>
    [
        $"FED_URL=https://{network.AddressOf(3)}:8443", $"no_proxy={network.AddressOf(3)}", $"FED_TOKEN_FILE={Folder}/operator.token",
        $"FED_AUTHORITY={Folder}/authority.pem", "dotnet", Run.Fed, .. arguments,
    ];

    private async Task<bool> IsReadyAsync(int machine)
    {
        try
        {
            using var answer = await _http.GetAsync($"http://{MetricsOf(machine)}/health/ready");
            return answer.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }

    private async Task PrepareLoneGatewayAsync()
    {
        await Run.AsyncOk("env", [.. network.Enter(1), "ip", "address", "add", $"{network.AddressOf(LoneGateway)}/24", "dev", "eth0"]);
        foreach (var machine in (int[])[1, LoneGateway])
        {
            // The two share a namespace, so each listens only on its own address.
            var file = $"{FolderOf(machine)}/region.yaml";
            var settings = (await File.ReadAllTextAsync(file)).Replace("\"*", $"\"{network.AddressOf(machine)}", StringComparison.Ordinal);
            await File.WriteAllTextAsync(file, settings.Replace("[broker, gateway", "[gateway", StringComparison.Ordinal));
        }

        await File.AppendAllTextAsync($"{FolderOf(LoneGateway)}/region.yaml", $"cluster: {{ bootstrap: [{Brokers()}], security: mtls }}\n");
    }

    private async Task StartKafkaAsync()
    {
        var bin = RealParts.SharedFile("peers/kafka/bin");
        var small = new Dictionary<string, string> { ["KAFKA_HEAP_OPTS"] = "-Xmx384m", ["KAFKA_OPTS"] = "-XX:TieredStopAtLevel=1" };
        foreach (var zone in Zones)
        {
            var file = $"{Folder}/kafka{zone}.properties";
            await File.WriteAllTextAsync(file, $"""
                process.roles=broker,controller
                node.id={zone}
                broker.rack=az{zone}
                controller.quorum.voters={string.Join(',', Zones.Select(other => $"{other}@{network.AddressOf(other)}:19093"))}
                listeners=PLAINTEXT://{network.AddressOf(zone)}:19092,CONTROLLER://{network.AddressOf(zone)}:19093
                controller.listener.names=CONTROLLER
                log.dirs={Folder}/kafka{zone}
                initial.broker.registration.timeout.ms=300000
                broker.session.timeout.ms={BrokerSessionMs}
                default.replication.factor=3
                min.insync.replicas=2
                offsets.topic.num.partitions=3
                """);
            await Run.AsyncOk($"{bin}/kafka-storage.sh", ["format", "-t", "zonesZONESzonesZONES0w", "-c", file], input: null, small);
            _kafka.Add(new([.. network.Enter(zone), $"{bin}/kafka-server-start.sh", file], small));
        }

        await Task.WhenAll(_kafka.Select(static broker => broker.UntilReadyAsync(
            () => Task.FromResult(broker.ToString().Contains("Kafka Server started", StringComparison.Ordinal)), "Apache Kafka")));
    }
}
