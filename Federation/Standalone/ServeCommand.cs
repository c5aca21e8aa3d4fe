using System.Runtime;
using System.Runtime.InteropServices;
using Broker.Node;
using Federation.Standalone.Telemetry;
using Hosting;
using Microsoft.Extensions.Logging;

namespace Federation.Standalone;

/// <summary>Runs a federation's parts in this process until Ctrl+C or SIGTERM, or until a broker stops by itself.</summary>
internal static class ServeCommand
{
    private const int StartThreadsPerRegion = 2;

    /// <param name="name">The command, for messages.</param>
    /// <param name="describe">Returns the message to print when everything is running. Its argument is the duration of the start.</param>
    /// <param name="heading">Printed before the log lines of the start; null for nothing.</param>
    /// <returns>The exit code: 0 stopped, 1 cannot start or a broker has stopped by itself, 2 wrong options.</returns>
    public static async Task<int> RunAsync(string name, FederationOptions options, bool isVerbose, Func<TimeSpan, string> describe, string? heading, CancellationToken cancel)
    {
        var usual = isVerbose ? LogLevel.Debug : LogLevel.Information;
        var lowest = options is { IsDemo: true, LogFormat: LogFormat.Text } && !isVerbose ? LogLevel.Warning : usual;
        using var loggers = LogLines.CreateLoggers(options.LogFormat, () => lowest);

        // A log collector reads standard output too, and expects JSON in every line.
        void Print(LogLevel level, string text)
        {
            if (options.LogFormat == LogFormat.Json)
            {
                loggers.CreateLogger("process").Log(level, "{Text}", text);
            }
            else
            {
                (level == LogLevel.Information ? Console.Out : Console.Error).WriteLine(text);
            }
        }

        if (heading is not null)
        {
            Print(LogLevel.Information, heading);
        }

        // A broker logs the size itself, because the settings in its cluster's metadata count too.
        if (options.Regions.All(static region => region.Brokers.Count == 0))
        {
            loggers.CreateLogger("process").LogInformation("Sized for {Size}", options.Size);
        }

        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        using var onTerm = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);
        using var onInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);

        // The first signal stops everything in order, even during the start. A second signal kills the process at once.
        void Stop(PosixSignalContext context)
        {
            context.Cancel = !stop.IsCancellationRequested;
            stop.Cancel();
        }

        void PrintAfterStart(string text)
        {
            Print(LogLevel.Information, text);
            lowest = usual;
        }

        try
        {
            if (await ServeAsync(options, loggers, describe, PrintAfterStart, stop.Token).ConfigureAwait(false) is { } failure)
            {
                // The exit code makes systemd or the container runtime start the process again.
                Print(LogLevel.Critical, $"{name}: this process has stopped, because {failure}");
                return 1;
            }
        }
        catch (Exception e) when (e is BrokerStartException or FederationStartException)
        {
            Print(LogLevel.Critical, $"{name}: {e.Message}");
            return e is FederationStartException { IsWrongOption: true } ? Up.UpCommand.UsageError : 1;
        }
        catch (OperationCanceledException)
        {
            // Stopped while starting.
        }

        return 0;
    }

    /// <summary>Starts all parts, and stops them in order when the caller cancels or a broker has stopped by itself. Returns why it has; null if the caller cancelled.</summary>
    private static async Task<string?> ServeAsync(FederationOptions options, ILoggerFactory loggers, Func<TimeSpan, string> describe, Action<string> print, CancellationToken cancel)
    {
        var since = Clock.System.Monotonic;
        await using var federation = await StartAsync(options, loggers, cancel).ConfigureAwait(false);

        // From now on, the whole heap is collected in the background unless memory is short. Otherwise one collection can stop all clients for 70 ms.
        GCSettings.LatencyMode = GCLatencyMode.SustainedLowLatency;
        print(describe(Clock.System.Monotonic - since));
        var failure = await federation.UntilBrokerStopsAsync(cancel).ConfigureAwait(false);
        print("stopping");
        return failure;
    }

    /// <summary>
    /// The start of each HTTP server occupies a thread of the pool for some hundred milliseconds, and the pool begins with one thread per processor. With more
    /// threads, brokers and gateways already serve clients during that time.
    /// </summary>
    private static async Task<FederationHost> StartAsync(FederationOptions options, ILoggerFactory loggers, CancellationToken cancel)
    {
        ThreadPool.GetMinThreads(out var workers, out var completions);
        ThreadPool.SetMinThreads(workers + (StartThreadsPerRegion * options.Regions.Count), completions);
        try
        {
            return await FederationHost.StartAsync(options, loggers, cancel).ConfigureAwait(false);
        }
        finally
        {
            ThreadPool.SetMinThreads(workers, completions);
        }
    }
}
