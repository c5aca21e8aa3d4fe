using System.Diagnostics;
using System.Net.Sockets;
using Loadtests.Scenarios;

namespace Loadtests.Bench;

/// <summary>A server that a bench starts and stops, as often as it likes. Dispose kills it; nothing can start it after that, also not another thread.</summary>
/// <param name="ready">Addresses that answer with success when the server is ready.</param>
internal sealed class ServerProcess(IReadOnlyList<string> ready) : IAsyncDisposable
{
    private const int LinesKept = 10;
    private static readonly TimeSpan StartLimit = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan StopLimit = TimeSpan.FromSeconds(30);
    private static readonly HttpClient Http = new() { Timeout = TimeSpan.FromSeconds(5) };
    private readonly Lock _gate = new();
    private readonly Queue<string> _lines = new();
    private Process? _process;
    private bool _isDisposed;

    /// <summary>Returns the command that runs `dotnet` with some arguments.</summary>
    public Func<string[], ProcessStartInfo> CommandOf { get; init; } = static arguments => new("dotnet", arguments);

    /// <summary>The process that was started last.</summary>
    public int Pid => _process!.Id;

    public bool HasEnded => _process!.HasExited;

    /// <summary>Starts a program of this tree. Returns how long it took until it was ready. Throws <see cref="LoadException"/> with its last lines if it does not get ready.</summary>
    public async Task<TimeSpan> StartAsync(string program, params string[] arguments)
    {
        var assembly = BuiltPrograms.Find(program);
        var since = Stopwatch.GetTimestamp();
        var process = Launch(CommandOf([assembly, .. arguments]));
        foreach (var url in ready)
        {
            while (!await IsReadyAsync(url).ConfigureAwait(false))
            {
                if (process.HasExited || Stopwatch.GetElapsedTime(since) > StartLimit)
                {
                    var what = process.HasExited ? $"ended with {process.ExitCode}" : $"is not ready after {StartLimit.TotalSeconds:0} s";
                    throw new LoadException($"{program} {what}:\n{LastLines()}");
                }

                await Task.Delay(10).ConfigureAwait(false);
            }
        }

        return Stopwatch.GetElapsedTime(since);
    }

    /// <summary>Ends the process with SIGTERM, or with kill -9 if it does not end in time.</summary>
    public async Task StopAsync()
    {
        // Every shell has this command, but not every machine has it as a program.
        using var term = Process.Start("sh", ["-c", $"kill -TERM {Pid}"]);
        await term.WaitForExitAsync().ConfigureAwait(false);
        await _process!.WaitForExitAsync().WaitAsync(StopLimit).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await KillAsync().ConfigureAwait(false);
    }

    /// <summary>kill -9, if the process still runs.</summary>
    public async Task KillAsync()
    {
        if (_process is { } process)
        {
            process.Kill();
            await process.WaitForExitAsync().ConfigureAwait(false);
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isDisposed = true;
        }

        await KillAsync().ConfigureAwait(false);
        _process?.Dispose();
    }

    private static async Task<bool> IsReadyAsync(string url)
    {
        try
        {
            using var answer = await Http.GetAsync(url).ConfigureAwait(false);
            return answer.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or TaskCanceledException)
        {
            return false;
        }
    }

    /// <summary>Starts any program, and does not wait until it is ready.</summary>
    public Process Launch(ProcessStartInfo start)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            _process?.Dispose();
            (start.RedirectStandardOutput, start.RedirectStandardError) = (true, true);

            // The runtime's diagnostic sockets stay behind when a process is killed.
            start.Environment["DOTNET_EnableDiagnostics"] = "0";
            _process = Process.Start(start)!;
            _process.OutputDataReceived += (_, line) => Keep(line.Data);
            _process.ErrorDataReceived += (_, line) => Keep(line.Data);
            _process.BeginOutputReadLine();
            _process.BeginErrorReadLine();
            return _process;
        }
    }

    private void Keep(string? line)
    {
        if (line is null)
        {
            return;
        }

        lock (_lines)
        {
            _lines.Enqueue(line);
            if (_lines.Count > LinesKept)
            {
                _lines.Dequeue();
            }
        }
    }

    public string LastLines()
    {
        lock (_lines)
        {
            return string.Join('\n', _lines);
        }
    }
}
