using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using Loadtests.Bench;
using Loadtests.Load;
using Loadtests.Scenarios;
using Protocol.Contracts.Control;
using static Loadtests.Distance.DistantNetwork;

namespace Loadtests.Distance;

/// <summary>Two regions and a witness as `fed init` writes them, in a <see cref="DistantNetwork"/>, and a tenant with TLS.</summary>
internal sealed class DistantRegions(string folder) : IAsyncDisposable
{
    private const string Tenant = "bench";
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(2);

    private readonly string _machines = Path.Combine(folder, "machines");
    private readonly Dictionary<string, ServerProcess> _servers = new[] { Home, Mirror, Witness }.ToDictionary(
        static place => place, place => new ServerProcess([]) { CommandOf = arguments => ServerIn(folder, place, arguments) });

    private IssuedCredential _user = null!;

    private string Authority => Path.Combine(_machines, "authority.pem");

    public async Task StartAsync()
    {
        var regions = $"--region {Home}={AddressOf(Home)} --region {Mirror}={AddressOf(Mirror)}";
        await FedAsync($"init {regions} --witness {AddressOf(Witness)} --out machines").ConfigureAwait(false);
        await Task.WhenAll(_servers.Keys.Select(StartAsync)).ConfigureAwait(false);
        var since = Stopwatch.StartNew();
        while (await WhyNotReadyAsync().ConfigureAwait(false) is { } why)
        {
            if (since.Elapsed > Timeout)
            {
                throw new LoadException($"the regions are not ready: {why}\n{_servers[Home].LastLines()}");
            }

            await Task.Delay(1000).ConfigureAwait(false);
        }

        await FedAsync($"tenant create {Tenant}").ConfigureAwait(false);
        var issued = await AsTenantAsync("credential create app -o json").ConfigureAwait(false);
        _user = JsonSerializer.Deserialize<IssuedCredential>(issued, JsonSerializerOptions.Web)!;
    }

    public Listener GatewayOf(string region) => new(_user.Bootstrap[region], _user.Username, _user.Password, Authority);

    /// <summary>Runs a command of `fed` for the tenant.</summary>
    public Task<string> AsTenantAsync(string command) => FedAsync($"{command} --tenant {Tenant}");

    /// <summary>The size of all IP packets that a region has received.</summary>
    public long ReceivedBytes(string region) => File.ReadLines($"/proc/{_servers[region].Pid}/net/dev")
        .Select(static line => line.Split([' ', ':'], StringSplitOptions.RemoveEmptyEntries))
        .Where(static fields => fields[0] == PacketDelay.Device)
        .Sum(static fields => long.Parse(fields[1], CultureInfo.InvariantCulture));

    /// <summary>Kills a region's machine, and starts it with an empty disk.</summary>
    public async Task WipeAsync(string region)
    {
        await _servers[region].KillAsync().ConfigureAwait(false);
        Directory.Delete(Path.Combine(_machines, region, ".federation"), recursive: true);
        await StartAsync(region).ConfigureAwait(false);

        // The process has to be in its namespace before its counters are read.
        for (var since = Stopwatch.StartNew(); !Directory.Exists(Path.Combine(_machines, region, ".federation"));)
        {
            if (since.Elapsed > Timeout)
            {
                throw new LoadException($"{region} does not start:\n{_servers[region].LastLines()}");
            }

            await Task.Delay(20).ConfigureAwait(false);
        }
    }

    public async ValueTask DisposeAsync() =>
        await Task.WhenAll(_servers.Values.Select(static server => server.DisposeAsync().AsTask())).ConfigureAwait(false);

    private static ProcessStartInfo ServerIn(string folder, string place, string[] arguments)
    {
        var start = DotnetIn(folder, place, arguments);
        start.WorkingDirectory = Path.Combine(folder, "machines", place);
        return start;
    }

    private Task StartAsync(string place) => _servers[place].StartAsync("Federation.Standalone", "run");

    private async Task<string?> WhyNotReadyAsync()
    {
        try
        {
            var status = await FedAsync("status").ConfigureAwait(false);
            var rows = status.Split('\n').Select(static line => line.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries));
            return rows.Count(static row => row is [Home or Mirror, "ready", ..]) >= 2 ? null : status;
        }
        catch (LoadException e)
        {
            return e.Message;
        }
    }

    private async Task<string> FedAsync(string command)
    {
        var start = new ProcessStartInfo("dotnet", [BuiltPrograms.Find("Federation.Cli"), .. command.Split(' ')])
        {
            WorkingDirectory = folder,
            Environment =
            {
                ["FED_URL"] = $"https://{AddressOf(Home)}:8443",
                ["FED_TOKEN_FILE"] = Path.Combine(_machines, "operator.token"),
                ["FED_AUTHORITY"] = Authority,
            },
        };
        await using var running = new Command($"`fed {command}`", start);
        return await running.EndAsync(Timeout).ConfigureAwait(false);
    }
}
