using System.Collections.Concurrent;
using Microsoft.Extensions.Logging;

namespace Tests.Unit.HttpDoor;

public sealed class ProbeLogTests : ILoggerFactory, ILogger
{
    private readonly ConcurrentQueue<string> _lines = new();
    private volatile bool _isStarted;

    [Fact]
    public async Task A_registry_that_does_not_listen_is_logged_once_and_only_after_the_start()
    {
        await using var world = await DoorWorld.OpenAsync(options => options with { Loggers = this, IsStarted = () => _isStarted });
        await world.Eu.StopAsync();
        foreach (var warnings in new[] { 0, 1, 1 })
        {
            await world.Door.ProbeAsync();
            await world.Door.ProbeAsync();
            Assert.Equal(warnings, _lines.Count(static line => line.StartsWith("the schema registry of eu is out", StringComparison.Ordinal)));
            _isStarted = true;
        }
    }

    public void Dispose() => _lines.Clear();

    void ILoggerFactory.AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

    ILogger ILoggerFactory.CreateLogger(string categoryName) => this;

    IDisposable? ILogger.BeginScope<TState>(TState state) => null;

    bool ILogger.IsEnabled(LogLevel logLevel) => true;

    void ILogger.Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) => _lines.Enqueue(formatter(state, exception));
}
