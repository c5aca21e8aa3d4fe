using System.Text.Json;
using Protocol.Contracts.Control;
using Xunit;

namespace Tests.World.Harness;

/// <summary>
/// A federation from `fed init` in network namespaces, with 100 ms of round trip between regions: eu has three machines, us and ap one
/// each. Clients run beside eu, and keep their way to the other regions when eu is cut off. Needs root. The first test starts it.
/// </summary>
public sealed class DistantRegions : IAsyncDisposable
{
    private const string FewPartitions = "offsets.topic.num.partitions: 3, transaction.state.log.num.partitions: 3";

    // The last number of an address tells `wan` the region.
    private const string ClientHost = "10.77.9.1";
    private static readonly Dictionary<string, string> Hosts = new()
    {
        ["eu"] = "10.77.0.1", ["eu-2"] = "10.77.1.1", ["eu-3"] = "10.77.2.1", ["us"] = "10.77.0.2", ["ap"] = "10.77.0.3",
    };

    private readonly Dictionary<string, ServerProcess> _machines = [];
    private Task? _start;
    private string? _folder;
    private int _tenants;

    internal string Output => string.Join('\n', _machines.Select(static machine => $"-- {machine.Key}\n{machine.Value}"));

    private static string Wan => RealParts.SharedFile("peers/wan/wan");

    private static string[] Spaces => [SpaceOf("eu"), SpaceOf("us"), SpaceOf("ap")];

    /// <summary>Where a tenant's clients run, if they know only the gateways of one region.</summary>
    internal static ClientPlace PlaceOf(IssuedCredential credential, string region) => new(credential, region, Enter("clients"));

    /// <summary>No packet enters or leaves eu. Its machines still reach each other.</summary>
    /// <param name="verdict">What nftables does with TCP packets for them.</param>
    internal static Task CutOffAsync(string verdict) => FilterAsync($$"""
        table ip faults {
          chain incoming {
            type filter hook input priority 0
            iifname != lo meta l4proto tcp {{verdict}}
          }
          chain outgoing {
            type filter hook output priority 0
            oifname != lo tcp flags & rst == 0 drop
            oifname != lo {{(verdict == "drop" ? "drop" : "accept")}}
          }
        }
        """);

    internal static Task HealAsync() => FilterAsync("flush ruleset");

    /// <summary>Creates a tenant in a healthy federation.</summary>
    /// <param name="contents">Its topics and bundles, as in a file for `fed apply`.</param>
    internal async Task<IssuedCredential> NewTenantAsync(string contents)
    {
        await (_start ??= StartAsync());
        await HealAsync();
        await UntilReadyAsync();
        var tenant = $"tenant{++_tenants}";
        var file = Path.Combine(_folder!, $"{tenant}.yaml");
        await File.WriteAllTextAsync(file, $"tenant: {tenant}\nregions: [eu, us, ap]\nstandbys: []\n{contents}");
        await FedAsync("apply", "--file", file);
        var credential = await FedAsync("credential", "create", "app", "--tenant", tenant, "--no-standby", "-o", "json");
        return JsonSerializer.Deserialize<IssuedCredential>(credential, JsonSerializerOptions.Web)!;
    }

    /// <summary>Runs the command line tool in us; returns its output, fails on a non-zero exit.</summary>
    internal Task<string> FedAsync(params string[] arguments) => Run.AsyncOk(
        "env",
        [
            $"FED_URL=https://{Hosts["us"]}:8443", $"FED_TOKEN_FILE={_folder}/operator.token", $"FED_AUTHORITY={_folder}/authority.pem",
            .. Enter("us"), "dotnet", Run.Fed, .. arguments,
        ]);

    /// <summary>Waits until an answer of the control API in us meets a condition, and returns it.</summary>
    internal async Task<T> UntilAsync<T>(string path, Func<T, bool> condition)
    {
        var token = (await File.ReadAllTextAsync($"{_folder}/operator.token")).Trim();
        Run.Ended answer = null!;
        T Parse() => JsonSerializer.Deserialize<T>(answer.Output, JsonSerializerOptions.Web)!;
        await Wait.UntilAsync(
            async () => (answer = await GetAsync("us", 8080, path, "--oauth2-bearer", token)).ExitCode == 0 && condition(Parse()),
            FollowingApplications.Limit,
            () => $"{path} still answers {answer}");
        return Parse();
    }

    internal async Task RestartAsync(string machine)
    {
        await _machines[machine].StopAsync();
        await _machines[machine].DisposeAsync();
        Launch(machine);
        await UntilReadyAsync();
    }

    internal async Task UntilReadyAsync()
    {
        foreach (var (name, process) in _machines)
        {
            await process.UntilReadyAsync(async () => (await GetAsync(name, 9464, "/health/ready")).ExitCode == 0, name);
        }

        await UntilAsync<QuorumResource>("/v1/control", static quorum => quorum.Nodes.Count(static node => node.Role != "observer") == 3);
        await UntilAsync<RegionList>("/v1/regions", static list => list.Regions.Count(static region => region.Ready) == 3);
    }

    public async ValueTask DisposeAsync()
    {
        if (_folder is not null)
        {
            await Task.WhenAll(_machines.Values.Select(static machine => machine.DisposeAsync().AsTask()));
            await Run.AsyncOk(Wan, ["down", .. Spaces, SpaceOf("clients")]);
            Directory.Delete(_folder, recursive: true);
        }
    }

    private static string RegionOf(string machine) => machine.Split('-')[0];

    private static string LoopbackOf(string machine) => Hosts[machine].Replace("10.77.", "127.0.", StringComparison.Ordinal);

    private static string SpaceOf(string machine) => $"distant{Environment.ProcessId}-{RegionOf(machine)}";

    private static string[] Enter(string machine) => ["nsenter", $"--net=/var/run/netns/{SpaceOf(machine)}"];

    private static Task<string> FilterAsync(string rules) => Run.AsyncOk("env", [.. Enter("eu"), "nft", "-f", "-"], $"{rules}\n", null);

    private static Task<Run.Ended> GetAsync(string machine, int port, string path, params string[] options) => Run.AsyncToEnd(
        "env", [.. Enter(machine), "curl", "-fsS", .. options, $"http://{LoopbackOf(machine)}:{port}{path}"], Wait.Limit);

    private void Launch(string machine) =>
        _machines[machine] = new("Federation.Standalone.dll", ["run"], within: [.. Enter(machine), "env", "-C", $"{_folder}/{machine}"]);

    private async Task StartAsync()
    {
        RealParts.Need(OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess, "root on Linux");
        Array.ForEach(["ip", "nft", "nsenter", "curl", "cc"], static program => RealParts.Program(program));
        await Run.AsyncOk("env", ["RTT=100", Wan, "up", .. Spaces]);
        _folder = Directory.CreateTempSubdirectory("federation-distant-").FullName;
        var (eu, clients) = (SpaceOf("eu"), SpaceOf("clients"));
        await Run.AsyncOk("sh", ["-ec", $"""
            ip netns add {clients}
            ip -n {eu} address add {Hosts["eu-2"]} dev wan
            ip -n {eu} address add {Hosts["eu-3"]} dev wan
            ip -n {eu} link add clients type veth peer name eth0 netns {clients}
            ip -n {eu} link set clients up
            ip -n {eu} route add {ClientHost} dev clients
            ip netns exec {eu} sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
            ip -n {clients} address add {ClientHost} dev eth0
            ip -n {clients} link set eth0 up
            ip -n {clients} link set lo up
            ip -n {clients} route add 10.77.0.0/16 via {Hosts["eu"]} dev eth0 onlink
            ip -n {SpaceOf("us")} route add 10.77.0.0/16 dev wan
            ip -n {SpaceOf("ap")} route add 10.77.0.0/16 dev wan
            """]);
        var regions = Hosts.GroupBy(static host => RegionOf(host.Key), static host => host.Value)
            .SelectMany(static hosts => (string[])["--region", $"{hosts.Key}={string.Join(',', hosts)}"]);
        await FedAsync(["init", .. regions, "--out", _folder]);
        foreach (var (machine, host) in Hosts)
        {
            // The machines of eu share a namespace, so each listens only on its own addresses.
            var file = $"{_folder}/{machine}/region.yaml";
            var settings = (await File.ReadAllTextAsync(file)).Replace("\"*", $"\"{host}", StringComparison.Ordinal);

            // Roles and partitions that these tests do not use would take processor time from the others.
            var unused = machine == RegionOf(machine) ? ", registry" : ", control, link, registry, http, quota";
            settings = settings.Replace(unused, "", StringComparison.Ordinal).Replace("standby: true", "", StringComparison.Ordinal);
            settings = settings.Replace("\nbroker:", $"\nbroker:\n  properties: {{ {FewPartitions} }}", StringComparison.Ordinal);
            await File.WriteAllTextAsync(file, settings.Replace("127.0.0.1", LoopbackOf(machine), StringComparison.Ordinal));
            Launch(machine);
        }
    }
}
