using Microsoft.Extensions.Logging;

namespace Tests.Unit.Cluster;

/// <summary>Keeps a broker's log lines, for the output of a failed test.</summary>
internal sealed class LinesLogger(string name, List<string> lines) : ILogger
{
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        lock (lines)
        {
            lines.Add($"{TimeProvider.System.GetUtcNow():mm:ss.fff} {name} {formatter(state, exception)} {exception}");
        }
    }
}
