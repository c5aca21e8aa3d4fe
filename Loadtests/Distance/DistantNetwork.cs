using System.Diagnostics;
using Loadtests.Bench;

namespace Loadtests.Distance;

/// <summary>
/// Network namespaces for three machines that are far apart, and one for clients that is next to each of them, so that writers and readers
/// have one clock. No packet leaves them. Dispose ends the clients with all that they have started, and removes namespaces and files.
/// </summary>
internal sealed class DistantNetwork : IAsyncDisposable
{
    public const string Home = "eu";
    public const string Mirror = "us";
    public const string Witness = "witness";

    private const string Clients = "clients";
    private const string Subnet = "10.77.0";
    private static readonly string[] Places = [Home, Mirror, Witness, Clients];

    private readonly string _folder = Directory.CreateTempSubdirectory("federation-bench-").FullName;
    private readonly List<string> _created = [];

    // Dispose takes it for good, so that an interrupted start creates nothing afterwards.
    private readonly SemaphoreSlim _changing = new(1);
    private PacketDelay? _packets;
    private Command? _clients;

    public static string AddressOf(string place) => $"{Subnet}.{Array.IndexOf(Places, place) + 1}";

    /// <summary>The command that runs `dotnet` in a place of the network with this folder.</summary>
    public static ProcessStartInfo DotnetIn(string folder, string place, IEnumerable<string> arguments) =>
        new("ip", ["netns", "exec", NamespaceOf(folder, place), "dotnet", .. arguments]);

    /// <summary>Creates the network, and starts <see cref="DistanceColumn"/> in the clients' namespace.</summary>
    public async Task<Command> StartAsync(double roundTripMs, double lossPercent, string[] arguments)
    {
        await _changing.WaitAsync().ConfigureAwait(false);
        try
        {
            foreach (var place in Places)
            {
                await CreateAsync(NamespaceOf(_folder, place), AddressOf(place)).ConfigureAwait(false);
            }

            _packets = new(_created, TimeSpan.FromMilliseconds(roundTripMs / 2), lossPercent / 100);
            var start = DotnetIn(_folder, Clients, [BuiltPrograms.Find("Loadtests"), DistanceColumn.Verb, _folder, .. arguments]);

            // The user's settings are for another federation, and no proxy can be reached.
            start.Environment.Keys
                .Where(static name => name.StartsWith("FED_", StringComparison.Ordinal)
                    || name.EndsWith("_proxy", StringComparison.OrdinalIgnoreCase))
                .ToList().ForEach(name => start.Environment.Remove(name));
            start.Environment["DOTNET_EnableDiagnostics"] = "0";
            return _clients = new($"the measurement at {roundTripMs} ms", start);
        }
        finally
        {
            _changing.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _changing.WaitAsync().ConfigureAwait(false);
        await (_clients?.DisposeAsync() ?? default).ConfigureAwait(false);
        _packets?.Dispose();
        foreach (var name in _created)
        {
            await IpAsync($"netns delete {name}").ConfigureAwait(false);
        }

        Directory.Delete(_folder, recursive: true);
    }

    private static string NamespaceOf(string folder, string place) => $"{Path.GetFileName(folder)}-{place}";

    private static async Task IpAsync(string arguments)
    {
        await using var command = new Command($"`ip {arguments}`", new("ip", arguments));
        await command.EndAsync(TimeSpan.FromMinutes(1)).ConfigureAwait(false);
    }

    private async Task CreateAsync(string name, string address)
    {
        const string device = PacketDelay.Device;
        await IpAsync($"netns add {name}").ConfigureAwait(false);
        _created.Add(name);
        string[] steps =
        [
            "link set lo up", $"tuntap add {device} mode tun", $"address add {address}/24 dev {device}",
            $"link set {device} mtu {PacketDelay.Mtu} txqueuelen 20000 up", $"route replace {Subnet}.0/24 dev {device} congctl cubic",
        ];
        foreach (var step in steps)
        {
            await IpAsync($"-n {name} {step}").ConfigureAwait(false);
        }
    }
}
