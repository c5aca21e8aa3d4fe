using System.Runtime.InteropServices;

namespace Loadtests.Scenarios;

/// <summary>`fed load SCENARIO`: runs a scenario without NBomber. Exits with 0 if all promises hold, with 1 if one is broken, and with 2 if the load cannot be run.</summary>
internal static class LoadCommand
{
    /// <summary>The exit code if the load cannot be run.</summary>
    public const int CannotRun = 2;

    private const int Broken = 1;

    internal static readonly string HelpText = $"""
        fed load SCENARIO [options]   repeats what users do at a fixed rate, and compares it with what is promised

        {ScenarioList.Help}

        {LoadOptions.Help}

        Example, while `fed up` runs in another terminal: fed load read --seconds 60 --report read.html

        Exit codes: 0 every promise holds, 1 one is broken, 2 usage, or the load cannot be run.
        """;

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (arguments.Length == 0 || arguments.Any(static argument => argument is "--help" or "-h" or "-?"))
        {
            Console.WriteLine(HelpText);
            return arguments.Length == 0 ? CannotRun : 0;
        }

        using var stop = new CancellationTokenSource();
        using var onInterrupt = PosixSignalRegistration.Create(PosixSignal.SIGINT, Stop);
        using var onTerm = PosixSignalRegistration.Create(PosixSignal.SIGTERM, Stop);

        // The first signal stops the load and deletes the topics. The second one ends the process at once.
        void Stop(PosixSignalContext signal)
        {
            signal.Cancel = !stop.IsCancellationRequested;
            stop.Cancel();
        }

        try
        {
            var make = ScenarioList.Find(arguments[0]);
            var (options, rest) = LoadOptions.Parse(arguments[1..]);
            if (rest is [var unknown, ..])
            {
                throw new LoadException($"{unknown} is not an option; `fed load --help` lists them");
            }

            using var target = await LoadTarget.FindAsync(options, stop.Token).ConfigureAwait(false);
            await using var scenario = make(target, options);
            await scenario.StartAsync(stop.Token).ConfigureAwait(false);
            Console.Error.WriteLine($"load: {options.Rate}/s in region {target.Region}, {options.WarmUpSeconds} s to warm up and {options.Seconds} s measured");
            var run = await LoadRun.RunAsync(
                scenario, options.Rate, TimeSpan.FromSeconds(options.WarmUpSeconds), TimeSpan.FromSeconds(options.Seconds), stop.Token).ConfigureAwait(false);
            Console.Write(LoadReport.Text(arguments[0], run, isNarrow: !Console.IsOutputRedirected));
            if (options.ReportFile is { } file)
            {
                await File.WriteAllTextAsync(file, LoadReport.Html(arguments[0], run), stop.Token).ConfigureAwait(false);
                Console.Error.WriteLine($"load: the report is in {Path.GetFullPath(file)}");
            }

            return run.IsKept || (options.IgnoresTiming && run.HasNoFailure) ? 0 : Broken;
        }
        catch (Exception e) when (e is LoadException or IOException or UnauthorizedAccessException or HttpRequestException or Confluent.Kafka.KafkaException
            or TaskCanceledException { InnerException: TimeoutException })
        {
            Console.Error.WriteLine($"load: {e.Message}");
            return CannotRun;
        }
        catch (DllNotFoundException e)
        {
            Console.Error.WriteLine($"load: this installation has no Kafka client for {RuntimeInformation.RuntimeIdentifier}. Build it on this machine. {e.Message}");
            return CannotRun;
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            Console.Error.WriteLine("load: stopped");
            return Broken;
        }
    }
}
