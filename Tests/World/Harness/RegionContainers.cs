using System.Globalization;
using System.Text.Json;
using Protocol.Contracts.Control;
using Xunit;

namespace Tests.World.Harness;

/// <summary>The three regions of compose.regions.yml as containers on free ports. Dispose removes containers, networks and volumes.</summary>
internal sealed class RegionContainers : RegionTrio
{
    private const string Certs = "certs";
    private static readonly string ComposeFile = Path.Combine(SourceTree.Root, "compose.regions.yml");
    private static int _count;

    // Another test process, or an earlier test of this one, has another name.
    private readonly string _project = $"federation-test-{Environment.ProcessId}-{Interlocked.Increment(ref _count)}";
    private readonly Podman _podman = new();
    private readonly Dictionary<string, (int Kafka, int Http)> _ports = [];

    // The services that have a container, with their regions.
    private readonly Dictionary<string, string> _services = [];
    private readonly HashSet<string> _ended = [];
    private readonly HashSet<string> _cutOff = [];

    private RegionContainers(string image)
    {
        _podman.Variables["COMPOSE_PROJECT_NAME"] = _project;
        _podman.Variables["FED_TOKEN"] = Token;
        _podman.Variables["FEDERATION_IMAGE"] = image;
        _podman.Variables["EARLIER_RELEASE"] = Environment.GetEnvironmentVariable("EARLIER_RELEASE") ?? AppContext.BaseDirectory;
        foreach (var machine in Names.SelectMany(AllMachinesOf))
        {
            var ports = (Kafka: Ports.Free(), Http: Ports.Free());
            _ports[machine] = ports;
            var variable = machine.Replace('-', '_').ToUpperInvariant();
            _podman.Variables[$"{variable}_KAFKA"] = ports.Kafka.ToString(CultureInfo.InvariantCulture);
            _podman.Variables[$"{variable}_TENANTS"] = Ports.Free().ToString(CultureInfo.InvariantCulture);
            _podman.Variables[$"{variable}_GRPC"] = Ports.Free().ToString(CultureInfo.InvariantCulture);
            _podman.Variables[$"{variable}_HTTP"] = ports.Http.ToString(CultureInfo.InvariantCulture);
        }
    }

    protected override int Voters => Names.Sum(region => MachinesOf(region).Length);

    /// <summary>Returns when every machine is ready and votes in the control quorum. Skips the test without CONTAINERS=1, or if containers cannot run here.</summary>
    /// <param name="isEarlier">Whether each region has one machine, as in release 0.2.0, until <see cref="UpgradeAsync"/>.</param>
    public static async Task<RegionContainers> StartAsync(RegionImage image, bool isEarlier = false)
    {
        Assert.SkipUnless(TestSettings.Number("CONTAINERS", 0) == 1, "nine servers in containers take minutes: .ci/long runs this test, with CONTAINERS=1");
        Assert.SkipWhen(Environment.GetEnvironmentVariable("NO_CONTAINERS") == "1", "containers cannot run on this machine (NO_CONTAINERS=1)");
        var containers = new RegionContainers(await image.NameAsync());
        try
        {
            await containers.UpAsync(isEarlier);
            return containers;
        }
        catch
        {
            await containers.DisposeAsync();
            throw;
        }
    }

    /// <summary>The service with a region's Redis.</summary>
    public static string RedisOf(string region) => $"{region}-redis";

    /// <summary>The gateways of the region's machines that run. When librdkafka loses all its connections, it forgets the gateways that it has only learned.</summary>
    public override string Gateway(string region) =>
        string.Join(',', MachinesOf(region).Except(_ended).DefaultIfEmpty(region).Select(machine => $"127.0.0.1:{_ports[machine].Kafka}"));

    public override string Url(string region) => UrlOf(FirstOf(region));

    /// <summary>Replaces the containers of the earlier release by those of compose.regions.yml, with the same volumes.</summary>
    public async Task UpgradeAsync()
    {
        foreach (var region in Names)
        {
            await StopAsync(region);
        }

        await _podman.OkAsync(["rm", .. _services.Keys.Append(Certs).Select(NameOf)]);
        _ended.Clear();
        await UpAsync(isEarlier: false);
    }

    /// <summary>The machine that is the region's active control node.</summary>
    public async Task<string> ActiveAsync(string region)
    {
        string? active = null;
        await UntilAsync(
            region,
            "/v1/nodes",
            text => (active = JsonSerializer.Deserialize(text, ControlJson.Default.NodeList)!.Nodes
                .SingleOrDefault(node => node.Region == region && node.Active?.Contains("control") == true)?.Name) is not null,
            "had an active control node");
        return active!;
    }

    public override Task KillAsync(string region) => KillServicesAsync([.. MachinesOf(region).Except(_ended)]);

    /// <summary>kill -9 of single machines or Redis servers.</summary>
    public async Task KillServicesAsync(params string[] services)
    {
        await _podman.OkAsync(["kill", .. services.Select(NameOf)]);
        _ended.UnionWith(services);
        await TellAddressesAsync();
    }

    /// <summary>SIGTERM. The region's machines have to end by themselves, in the time that compose.regions.yml gives them.</summary>
    public async Task StopAsync(string region)
    {
        await _podman.OkAsync(["stop", "-t", "30", .. MachinesOf(region).Select(NameOf)]);
        _ended.UnionWith(MachinesOf(region));
        foreach (var machine in MachinesOf(region))
        {
            var code = (await _podman.RunAsync("inspect", NameOf(machine), "--format", "{{.State.ExitCode}}")).Output.Trim();
            if (code != "0")
            {
                Assert.Fail($"{machine} did not stop by itself: exit code {code}\n{await LogAsync(machine)}");
            }
        }
    }

    /// <summary>Starts those of the region's machines that were killed or stopped.</summary>
    public override async Task StartAsync(string region)
    {
        string[] machines = [.. MachinesOf(region).Intersect(_ended)];
        await _podman.OkAsync(["start", .. machines.Select(NameOf)]);
        _ended.ExceptWith(machines);
        await TellAddressesAsync();
        await ReadyAsync(machines);
    }

    /// <summary>Takes a region's machines off the network that joins the regions.</summary>
    public override async Task CutOffAsync(string region)
    {
        // Podman forwards packets between its networks. So before the connections end, the machines' names must resolve to an address that no container has.
        _cutOff.Add(region);
        await TellAddressesAsync();
        foreach (var machine in MachinesOf(region))
        {
            await _podman.OkAsync("network", "disconnect", $"{_project}_wan", NameOf(machine));
        }
    }

    public override async Task JoinAsync(string region)
    {
        foreach (var machine in MachinesOf(region))
        {
            await _podman.OkAsync("network", "connect", "--alias", machine, $"{_project}_wan", NameOf(machine));
        }

        _cutOff.Remove(region);
        await TellAddressesAsync();
    }

    /// <summary>The last lines of all containers' logs.</summary>
    public override string Logs() => string.Join('\n', Task.Run(() => Task.WhenAll(_services.Keys.Select(LogAsync))).GetAwaiter().GetResult());

    public override async ValueTask DisposeAsync()
    {
        await _podman.RunAsync(["rm", "-f", "-v", "-t", "0", .. _services.Keys.Append(Certs).Select(NameOf)]);
        await _podman.RunAsync(["volume", "rm", "-f", .. _ports.Keys.Append(Certs).Select(volume => $"{_project}_{volume}")]);
        await _podman.RunAsync(["network", "rm", "-f", .. Names.Append("wan").Select(network => $"{_project}_{network}")]);
    }

    private static string[] AllMachinesOf(string region) => [region, $"{region}-2", $"{region}-3"];

    private string[] MachinesOf(string region) => [.. AllMachinesOf(region).Where(_services.ContainsKey)];

    private string FirstOf(string region) => MachinesOf(region).Except(_ended).FirstOrDefault() ?? region;

    private string UrlOf(string machine) => $"http://127.0.0.1:{_ports[machine].Http}";

    private string NameOf(string service) => $"{_project}-{service}";

    /// <summary>
    /// Names the services, because Debian's podman-compose ignores profiles. It also pauses after each container, so the regions are started at the same time.
    /// </summary>
    private async Task UpAsync(bool isEarlier)
    {
        Task ComposeAsync(string file, IEnumerable<string> services) => _podman.ComposeAsync(["-p", _project, "-f", file, "up", "-d", "--no-build", .. services]);

        await ComposeAsync(ComposeFile, [Certs]);
        await _podman.OkAsync("wait", NameOf(Certs));
        var file = isEarlier ? Path.Combine(SourceTree.Root, "Tests", "World", "earlier-compose", "compose.yml") : ComposeFile;
        await Task.WhenAll(Names.Select(region =>
        {
            string[] services = isEarlier ? [region] : [RedisOf(region), .. AllMachinesOf(region)];
            Array.ForEach(services, service => _services[service] = region);
            return ComposeAsync(file, services);
        }));
        await TellAddressesAsync();
        await ReadyAsync(Names.SelectMany(MachinesOf));
        await WithAllVotersAsync(Names[0]);
    }

    /// <summary>Waits until machines serve clients.</summary>
    private async Task ReadyAsync(IEnumerable<string> machines)
    {
        foreach (var machine in machines)
        {
            await UntilAtAsync(UrlOf(machine), "/health/ready", static _ => true, $"{machine} was never ready");
        }
    }

    private async Task<string> LogAsync(string service)
    {
        var log = await _podman.RunAsync("logs", "--tail", "40", NameOf(service));
        return $"{service}:\n{log.Output}{log.Errors}";
    }

    /// <summary>
    /// Writes the present addresses of the containers into the hosts file of each one. The name server of Debian's podman can stop answering for a minute when a
    /// container leaves a network.
    /// </summary>
    private async Task TellAddressesAsync()
    {
        const string mark = "# by the test";
        var files = new Dictionary<string, string>();
        var addresses = new Dictionary<(string Container, string Network), string>();
        var about = await _podman.RunAsync(
            ["inspect", "--format", "{{.Name}} {{.HostsPath}}{{range $name, $net := .NetworkSettings.Networks}} {{$name}}={{$net.IPAddress}}{{end}}", .. _services.Keys.Select(NameOf)]);
        foreach (var words in about.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => line.Split(' ')))
        {
            files[words[0]] = words[1];
            foreach (var network in words.Skip(2).Select(static word => word.Split('=')).Where(static network => network is [_, { Length: > 0 }]))
            {
                addresses[(words[0], network[0])] = network[1];
            }
        }

        // No container has the last address of a region's own network: connections to it fail.
        string? On(string network, string service) => addresses.GetValueOrDefault((NameOf(service), $"{_project}_{network}"));
        string? AddressOf(string other, string seenFrom)
        {
            var (there, here) = (_services[other], _services[seenFrom]);
            var address = _ended.Contains(other) ? null : there == here ? On(here, other) : _cutOff.Contains(there) || _cutOff.Contains(here) ? null : On("wan", other);
            return address ?? (On(here, seenFrom) is { } own ? $"{own[..own.LastIndexOf('.')]}.254" : null);
        }

        foreach (var machine in Names.SelectMany(MachinesOf).Except(_ended))
        {
            if (files.GetValueOrDefault(NameOf(machine)) is { } file && File.Exists(file))
            {
                var others = _services.Keys.Where(other => other != machine && AddressOf(other, machine) is not null).Select(other => $"{AddressOf(other, machine)} {other} {mark}");
                var lines = (await File.ReadAllLinesAsync(file)).Where(static line => !line.EndsWith(mark, StringComparison.Ordinal));
                await File.WriteAllLinesAsync(file, [.. others, .. lines]);
            }
        }
    }
}
