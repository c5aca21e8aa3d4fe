using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Transport;

namespace SchemaRegistry.Service.Tenants;

/// <summary>
/// A tenants' file that is read again when it changed, so that a token that is taken out stops to count within <see cref="Interval"/>.
/// Entries with mistakes admit no request. Nor does a file that stays unusable as a whole. Thread-safe; requests never wait for the file.
/// </summary>
public sealed partial class WatchedTenantDirectory : ITenantDirectory, IDisposable
{
    /// <summary>How often the directory checks whether the file has changed.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly string _path;
    private readonly ILogger _logger;
    private readonly ITimer _timer;
    private readonly Lock _reading = new();
    private volatile FileTenantDirectory _current;

    // The file's state when it was read last, and the problem that was logged since then.
    private string _seen;
    private string? _problem;
    private TimeSpan _unusableFor;

    private WatchedTenantDirectory(string path, Clock clock, ILogger logger)
    {
        _path = path;
        _logger = logger;
        _seen = FileState.Of(path);
        _current = FileTenantDirectory.Load(path);
        _timer = clock.Provider.CreateTimer(static state => ((WatchedTenantDirectory)state!).Refresh(), this, Interval, Interval);
    }

    /// <summary>The file was read again. Called on the thread that read it; handlers must not wait or throw.</summary>
    public event Action? Changed;

    /// <inheritdoc />
    public IReadOnlyCollection<string> Names => _current.Names;

    /// <summary>What is wrong with the file; null if all of it is in use.</summary>
    public string? Problem { get; private set; }

    /// <summary>Reads the file. Throws <see cref="InvalidDataException"/> saying what is wrong, or <see cref="IOException"/>.</summary>
    public static WatchedTenantDirectory Open(string path, Clock clock, ILogger logger) => new(path, clock, logger);

    /// <inheritdoc />
    public TenantAnswer Find(TenantQuestion question) => _current.Find(question);

    public void Dispose() => _timer.Dispose();

    private void Refresh()
    {
        lock (_reading)
        {
            var now = FileState.Of(_path);
            try
            {
                if (now != _seen || _problem is not null)
                {
                    var mistakes = new List<string>();
                    var read = FileTenantDirectory.Parse(File.ReadAllBytes(_path), mistakes);
                    _current = mistakes.Count == 0 ? read : read.KeepNamesOf(_current);
                    Problem = mistakes is [var first, ..] ? $"{_path} has {mistakes.Count} mistake(s); the first: {first}" : null;
                    mistakes.ForEach(mistake => LogMistake(_logger, _path, mistake));
                    _seen = now;
                    LogRead(_logger, _path, _current.Names.Count);
                    Changed?.Invoke();
                }

                (_problem, _unusableFor) = (null, TimeSpan.Zero);
            }
            catch (Exception failure) when (failure is IOException or InvalidDataException or UnauthorizedAccessException)
            {
                (Problem, _unusableFor) = ($"{_path} cannot be read: {failure.Message}", _unusableFor + Interval);
                if (_unusableFor.TotalMilliseconds >= Kernel.Limits.UnusableFileGraceMs)
                {
                    _current = _current.Closed();
                }

                // Missing permissions can be corrected without a change of the file's state. So try again each time, but log each problem once.
                var problem = $"{now} {failure.Message}";
                if (problem != _problem)
                {
                    _problem = problem;
                    LogBad(_logger, _path, failure.Message);
                }
            }
        }
    }

    [LoggerMessage(1, LogLevel.Information, "{File} was read again: {Tenants} tenants")]
    private static partial void LogRead(ILogger logger, string file, int tenants);

    [LoggerMessage(2, LogLevel.Error, "{File} cannot be read, so its credentials are refused until it is corrected: {Reason}")]
    private static partial void LogBad(ILogger logger, string file, string reason);

    [LoggerMessage(3, LogLevel.Error, "{File} has an entry that admits no request until it is corrected: {Mistake}")]
    private static partial void LogMistake(ILogger logger, string file, string mistake);
}
