namespace Tests.World.Harness;

/// <summary>A federation as `fed init` writes it, with one process for each machine, and its operator's shell.</summary>
internal sealed class InitFederation : IAsyncDisposable
{
    private const int MetricsPort = 9464;
    private const int HttpPort = 8080;

    private static readonly HttpClient Http = new();

    private readonly Dictionary<string, ServerProcess> _running = [];
    private readonly List<(string Machine, ServerProcess Process)> _started = [];
    private string[] _machines = [];

    public string Folder { get; } = Directory.CreateTempSubdirectory("init-").FullName;

    public int PortOffset { get; } = Ports.Offset([HttpPort, 8081, 8082, 8083, 8084, 8443, 9093, MetricsPort, 18080, 18082, 19092]);

    /// <summary>Runs `fed init`, and returns when all machines are ready.</summary>
    /// <param name="machines">Their hosts are 127.0.0.1, 127.0.0.2 and so on.</param>
    public async Task InitAsync(string options, params string[] machines)
    {
        _machines = machines;
        await ShellAsync($"fed init {options} --port-offset {PortOffset}");
        await Task.WhenAll(Array.ConvertAll(machines, StartAsync));
    }

    /// <summary>Returns when the machine is ready.</summary>
    public Task StartAsync(string machine)
    {
        var process = _running[machine] =
            new("Federation.Standalone.dll", ["run"], within: ["env", "-C", Path.Combine(Folder, "machines", machine)]);
        _started.Add((machine, process));
        return process.UntilReadyAsync(UrlOf(machine, MetricsPort));
    }

    /// <summary>kill -9.</summary>
    public Task KillAsync(string machine) =>
        _running.Remove(machine, out var process) ? process.DisposeAsync().AsTask() : Task.CompletedTask;

    /// <summary>Runs a script with `fed` as the operator, and returns its output. Fails on a non-zero exit.</summary>
    public Task<string> OperateAsync(string script) => ShellAsync($". machines/operator.env; {script}");

    /// <summary>Reads from a machine's control API as the operator. For tests that ask often: `fed` takes long to start.</summary>
    public async Task<string> GetAsync(string machine, string path)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, UrlOf(machine, HttpPort) + path);
        request.Headers.Authorization =
            new("Bearer", (await File.ReadAllTextAsync(Path.Combine(Folder, "machines", "operator.token"))).Trim());
        using var answer = await Http.SendAsync(request);
        return await answer.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    /// <summary>What the machines have printed.</summary>
    public override string ToString() => string.Concat(_started.Select(static one => $"-- {one.Machine}\n{one.Process}"));

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_machines.Select(KillAsync));
        Directory.Delete(Folder, recursive: true);
    }

    private string UrlOf(string machine, int port) => $"http://127.0.0.{Array.IndexOf(_machines, machine) + 1}:{port + PortOffset}";

    private Task<string> ShellAsync(string script) =>
        Run.AsyncOk("sh", ["-c", $$"""cli=$1; fed() { dotnet "$cli" "$@"; }; cd "$2"; {{script}}""", "sh", Run.Fed, Folder]);
}
