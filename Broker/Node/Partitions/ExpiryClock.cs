using Broker.Core.Expiry;
using Broker.Node.Storage;
using Hosting;
using Microsoft.Extensions.Logging;

namespace Broker.Node.Partitions;

/// <summary>
/// The clock by which all records, committed offsets and producers of a broker expire. Logs when it differs from the wall clock, see <see cref="ExpiryTime"/>.
/// Thread-safe.
/// </summary>
internal sealed partial class ExpiryClock
{
    private readonly Lock _reading = new();
    private readonly Clock _clock;
    private readonly ILogger _logger;
    private readonly ExpiryTimeFile? _file;
    private readonly ExpiryTime _time;

    /// <param name="file">Keeps the time over restarts. Reading it throws <see cref="IOException"/>.</param>
    public ExpiryClock(Clock clock, ILogger logger, ExpiryTimeFile? file = null)
    {
        (_clock, _logger, _file) = (clock, logger, file);
        var start = clock.Now;
        _time = new(start, file?.Read());
        _time.At(start);
        if (_time.Jump is { } jump)
        {
            var wall = DateTimeOffset.FromUnixTimeMilliseconds(start.WallMs);
            LogLateStart(logger, TimeSpan.FromSeconds(jump.ForwardMs / 1000), wall, wall + (jump.Until - start.Monotonic));
        }
    }

    /// <summary>Milliseconds since the Unix epoch.</summary>
    public long NowMs
    {
        get
        {
            lock (_reading)
            {
                var now = _clock.Now;
                var before = _time.Jump;
                var expiryMs = _time.At(now);
                if (_time.Jump != before)
                {
                    if (_time.Jump is { } jump)
                    {
                        var wall = DateTimeOffset.FromUnixTimeMilliseconds(now.WallMs);
                        LogJump(_logger, TimeSpan.FromSeconds(jump.ForwardMs / 1000), wall, wall + (jump.Until - now.Monotonic));
                    }
                    else
                    {
                        LogRight(_logger, DateTimeOffset.FromUnixTimeMilliseconds(now.WallMs));
                    }
                }

                return expiryMs;
            }
        }
    }

    /// <summary>Stores the time for the next start, if the stored one is old. One thread calls it.</summary>
    public void Store()
    {
        try
        {
            _file?.WriteIfDue(NowMs);
        }
        catch (Exception refused) when (refused is IOException or UnauthorizedAccessException)
        {
            // With an older time, the next start only waits before it deletes.
            _logger.LogDebug(refused, "The time by which records expire could not be stored");
        }
    }

    [LoggerMessage(
        LogLevel.Information,
        "The machine's clock shows {Now:u}, which is {Jump} after this broker last ran. In case this time is wrong, records, committed "
        + "offsets and producers do not expire by it before {Until:u}")]
    private static partial void LogLateStart(ILogger logger, TimeSpan jump, DateTimeOffset now, DateTimeOffset until);

    [LoggerMessage(
        LogLevel.Warning,
        "The machine's clock jumped forward by {Jump}, to {Now:u}. If this time is wrong, correct it before the clock shows {Until:u}. Until then, records, committed "
        + "offsets and producers expire as if the clock had not jumped; after that, they expire by the new time.")]
    private static partial void LogJump(ILogger logger, TimeSpan jump, DateTimeOffset now, DateTimeOffset until);

    [LoggerMessage(LogLevel.Information, "Records, committed offsets and producers expire by the machine's clock again, which shows {Now:u}")]
    private static partial void LogRight(ILogger logger, DateTimeOffset now);
}
