using System.Net;
using System.Net.Http.Json;
using Xunit;

namespace Tests.World.Harness;

/// <summary>
/// The main job as a process of its own, as a user runs it: N regions on free ports and a data folder. It can be killed and started
/// again on the same folder and ports. Dispose ends it and removes the folder.
/// </summary>
internal sealed class FederationProcess : IAsyncDisposable
{
    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(60) };
    private readonly string[] _extra;
    private string _before = "";
    private ServerProcess? _process;

    public FederationProcess(string[] regions, params string[] extra)
    {
        Regions = regions;
        _extra = extra;
        DataFolder = Directory.CreateTempSubdirectory("federation-world-").FullName;
        int[] ports = [9092, 9093, 19092, 19093, 19094, 19102, 19103, 19104, 8080, 8081, 8082, 8083, 8084, 18080];
        PortOffset = Ports.Offset([.. regions.SelectMany((_, i) => ports.Select(port => port + (100 * i)))]);
    }

    public string[] Regions { get; }

    public string DataFolder { get; }

    public int PortOffset { get; }

    /// <summary>Everything that it has printed, also before it was killed or stopped.</summary>
    public string Output => _before + _process;

    /// <summary>Where a region's tenants connect.</summary>
    public string Gateway(string region) => $"127.0.0.1:{9092 + Port(region)}";

    /// <summary>Where clients of all tenants connect, with credentials.</summary>
    public string SignIn(string region) => $"127.0.0.1:{9093 + Port(region)}";

    /// <summary>Where a region's broker itself listens.</summary>
    public string Broker(string region) => $"127.0.0.1:{19092 + Port(region)}";

    /// <summary>A region's HTTP address.</summary>
    public string Url(string region) => $"http://127.0.0.1:{8080 + Port(region)}";

    /// <summary>A region's address for gRPC.</summary>
    public string Grpc(string region) => $"127.0.0.1:{8084 + Port(region)}";

    /// <summary>A region's control API, behind its HTTP address.</summary>
    public string Control(string region) => $"http://127.0.0.1:{8082 + Port(region)}";

    /// <summary>A region's schema registry.</summary>
    public string Registry(string region) => $"http://127.0.0.1:{8081 + Port(region)}";

    /// <summary>Starts and returns when every region is ready.</summary>
    /// <param name="regions">The regions to start, in the order of <see cref="Regions"/> and without gaps; none: all. Regions that are left out must have run before.</param>
    public async Task StartAsync(params string[] regions)
    {
        var running = regions.Length > 0 ? regions : Regions;
        _process = new ServerProcess(
            "Federation.Standalone.dll", ["up", "--regions", string.Join(',', running), "--data", DataFolder, "--port-offset", $"{Port(running[0])}", .. _extra]);
        foreach (var region in running)
        {
            await _process.UntilReadyAsync(Url(region));
        }
    }

    /// <summary>kill -9, and waits until the process is gone.</summary>
    public async Task KillAsync()
    {
        await _process!.DisposeAsync();
        (_before, _process) = (Output, null);
    }

    /// <summary>SIGTERM, as Ctrl+C does; returns the exit code.</summary>
    public async Task<int> StopAsync()
    {
        var code = await _process!.StopAsync();
        await KillAsync();
        return code;
    }

    /// <summary>Runs the command line tool against the first region; returns its output, fails on a non-zero exit.</summary>
    public Task<string> FedAsync(params string[] arguments) => Run.FedAsync(Url(Regions[0]), arguments);

    /// <summary>Makes a federated topic of one partition whose home is the first region, with a copy in all others.</summary>
    public async Task CreateTopicAsync(string name)
    {
        var body = new { name, partitions = 1, home = Regions[0], mirrors = Regions[1..] };
        using var answer = await Http.PostAsJsonAsync($"{Url(Regions[0])}/v1/topics", body);
        Assert.True(answer.StatusCode is HttpStatusCode.Created or HttpStatusCode.Accepted, $"topic {name}: {(int)answer.StatusCode} {await answer.Content.ReadAsStringAsync()}");
        if (answer.StatusCode == HttpStatusCode.Accepted)
        {
            await Run.UntilTopicsReadyAsync(Url(Regions[0]));
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
        {
            await KillAsync();
        }

        Directory.Delete(DataFolder, recursive: true);
    }

    private int Port(string region) => (100 * Array.IndexOf(Regions, region)) + PortOffset;
}
