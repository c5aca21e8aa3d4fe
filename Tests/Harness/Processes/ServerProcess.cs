using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Tests.Harness;

/// <summary>A program, usually one of the product's, as a process that runs until it is ended. Dispose kills it.</summary>
internal sealed class ServerProcess : IAsyncDisposable
{
    /// <summary>
    /// An environment variable for .NET programs that run for seconds: compiling methods a second time would take a quarter of their processor time. .ci/long measures
    /// times, and sets it to 1.
    /// </summary>
    public static readonly KeyValuePair<string, string> ShortLived = new("DOTNET_TC_CallCounting", Environment.GetEnvironmentVariable("DOTNET_TC_CallCounting") ?? "0");

    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(60) };
    private readonly StringBuilder _output = new();
    private readonly Process _process;

    /// <param name="program">The program's file, such as Broker.Node.dll.</param>
    /// <param name="environment">Environment variables.</param>
    /// <param name="within">A command that starts the program and becomes its process, for example to enter a network namespace.</param>
    public ServerProcess(
        string program, IEnumerable<string> arguments, IReadOnlyDictionary<string, string>? environment = null, IReadOnlyList<string>? within = null)
        : this([.. within ?? [], "dotnet", Path.Combine(AppContext.BaseDirectory, program), .. arguments], environment)
    {
    }

    /// <param name="command">Any program, and its arguments.</param>
    /// <param name="environment">Environment variables.</param>
    public ServerProcess(string[] command, IReadOnlyDictionary<string, string>? environment = null)
    {
        var start = new ProcessStartInfo(command[0], command[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,

            // The runtime's diagnostic sockets stay behind when a process is killed.
            Environment = { ["DOTNET_EnableDiagnostics"] = "0", [ShortLived.Key] = ShortLived.Value },
        };
        if (command.Any(static word => word.EndsWith("Federation.Standalone.dll", StringComparison.Ordinal)))
        {
            // Servers read no profile, and those of earlier releases refuse a variable that they do not know.
            start.Environment.Remove("FED_PROFILE_FILE");
        }

        foreach (var (name, value) in environment ?? new Dictionary<string, string>())
        {
            start.Environment[name] = value;
        }

        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) => Note(line.Data);
        _process.ErrorDataReceived += (_, line) => Note(line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    public int ExitCode => _process.ExitCode;

    /// <summary>Everything that it has printed.</summary>
    public override string ToString()
    {
        lock (_output)
        {
            return _output.ToString();
        }
    }

    /// <summary>Waits until the program is ready. Throws if it ends.</summary>
    /// <param name="name">What is started, for the messages.</param>
    public Task UntilReadyAsync(Func<Task<bool>> isReady, string name) => Wait.UntilAsync(
        async () =>
        {
            if (!_process.HasExited)
            {
                return await isReady();
            }

            // This also waits for the rest of its output.
            await _process.WaitForExitAsync();
            throw new InvalidOperationException($"{name} ended with {_process.ExitCode}:\n{this}");
        },
        () => $"{name} is not ready:\n{this}");

    /// <summary>Waits until a region that the program runs is ready.</summary>
    /// <param name="url">The region's HTTP address.</param>
    public Task UntilReadyAsync(string url) => UntilReadyAsync(
        async () =>
        {
            try
            {
                using var answer = await Http.GetAsync($"{url}/health/ready");
                return answer.StatusCode == HttpStatusCode.OK;
            }
            catch (Exception e) when (e is HttpRequestException or SocketException or TaskCanceledException)
            {
                return false;
            }
        },
        $"the region at {url}");

    /// <summary>SIGSTOP: the process does nothing more. The next call must be <see cref="Thaw"/> or <see cref="DisposeAsync"/>.</summary>
    public void Freeze() => Signal.Freeze(_process);

    /// <summary>SIGCONT: the frozen process continues.</summary>
    public void Thaw() => Signal.Thaw(_process);

    /// <summary>SIGTERM, as Ctrl+C does. Returns the exit code.</summary>
    public async Task<int> StopAsync()
    {
        Signal.End(_process);
        await _process.WaitForExitAsync().WaitAsync(Wait.Limit);
        return _process.ExitCode;
    }

    /// <summary>kill -9, and waits until the process is gone.</summary>
    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            _process.Kill();
        }

        await _process.WaitForExitAsync();
        _process.Dispose();
    }

    private void Note(string? line)
    {
        if (line is not null)
        {
            lock (_output)
            {
                _output.AppendLine(line);
            }
        }
    }
}
