using System.Text;
using Microsoft.Extensions.Logging;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated;

/// <summary>
/// What has happened in a run. With VERBOSE=1, each line is printed at once, among the logs of all processes and clients.
/// </summary>
internal sealed class Story : TextWriter, ILoggerProvider
{
    private static readonly TextWriter? Live =
        Environment.GetEnvironmentVariable("VERBOSE") == "1" ? new StreamWriter(Console.OpenStandardError()) { AutoFlush = true } : null;

    private readonly StringBuilder _lines = new();
    private readonly StringBuilder _printed = new();

    public override Encoding Encoding => Encoding.UTF8;

    public Dictionary<string, int> Counts { get; } = [];

    /// <summary>What the processes have logged as warnings.</summary>
    public List<string> Warnings { get; } = [];

    public static void Detail(string text) => Live?.WriteLine($"{Scheduler.Current.NowMs,7} {Scheduler.Current.Process.Name}: {text}");

    public void Tell(string text)
    {
        _lines.AppendLine($"{Scheduler.Current.NowMs,7} {text}");
        Detail(text);
    }

    public void Count(string what, int times = 1) => Counts[what] = Counts.GetValueOrDefault(what) + times;

    /// <summary>Takes the output of `fed`.</summary>
    public override void Write(char value)
    {
        if (value != '\n')
        {
            _printed.Append(value);
            return;
        }

        Tell($"    {_printed}");
        _printed.Clear();
    }

    public ILogger CreateLogger(string categoryName) => new ProcessLog(this, categoryName);

    public override string ToString() => _lines.ToString();

    private sealed class ProcessLog(Story story, string category) : ILogger
    {
        private readonly LogLevel _lowest = category.Split('.')[0] switch
        {
            "Yarp" => LogLevel.Error,
            "Microsoft" => LogLevel.Warning,
            _ => LogLevel.Information,
        };

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel level) => level >= _lowest;

        public void Log<TState>(LogLevel level, EventId id, TState state, Exception? failure, Func<TState, Exception?, string> format)
        {
            if (IsEnabled(level))
            {
                var text = format(state, failure);
                Detail($"{category}: {text} {failure}");
                story.Warnings.AddRange(level == LogLevel.Warning ? [text] : []);
            }

            // Hosts log such a bug, and continue.
            if (failure is Kernel.InvariantBrokenException or NullReferenceException or IndexOutOfRangeException or KeyNotFoundException)
            {
                Scheduler.Current.Fail(failure);
            }
        }
    }
}
