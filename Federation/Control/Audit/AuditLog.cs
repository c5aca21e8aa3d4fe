using Hosting;
using Kernel;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Control;

namespace Federation.Control.Audit;

/// <summary>
/// The audit log of the requests that this process has received. It needs no quorum, and has a limited size. What the federation's operators did is kept apart from
/// everything else, so that no other operator can displace it with requests of their own. Thread-safe.
/// </summary>
/// <param name="dataFolder">The data folder of the process.</param>
public sealed partial class AuditLog(string dataFolder, Clock clock, ILogger logger) : IDisposable
{
    /// <summary>The entries of each of the two parts that wait in memory while the disk refuses them.</summary>
    internal const int MaxWaiting = 10_000;

    // No region can have this name, and so no region's folder.
    private const string Folder = "audit_log";

    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    private readonly AuditQueue _federation = Open(dataFolder, "federation");
    private readonly AuditQueue _others = Open(dataFolder, "others");
    private readonly Lock _gate = new();
    private DateTimeOffset _last;
    private ITimer? _retry;
    private bool _isDisposed;
    private volatile string? _problem;

    /// <summary>Why entries are only in memory; null if all are stored.</summary>
    public string? Problem => _problem;

    /// <summary>
    /// Stores entries, with the present time. If the disk refuses them, they wait in memory: operators must be able to repair a federation whose disks are full.
    /// </summary>
    /// <param name="isOfFederation">Whether an operator of the whole federation was allowed to send the request.</param>
    public void Append(IEnumerable<AuditEntry> entries, bool isOfFederation)
    {
        lock (_gate)
        {
            foreach (var entry in entries)
            {
                (isOfFederation ? _federation : _others).Add(entry with { Time = NextTime(), Path = Cut(entry.Path), Details = Cut(entry.Details) });
            }

            Store();
        }
    }

    /// <summary>The newest entries that match. Throws <see cref="IOException"/>.</summary>
    public IReadOnlyList<AuditEntry> Read(AuditQuery query, CancellationToken cancel)
    {
        // An entry that is stored meanwhile is then found twice. In the other order, it would be missed.
        AuditEntry[] waiting;
        lock (_gate)
        {
            waiting = [.. _federation.Waiting, .. _others.Waiting];
        }

        try
        {
            return query.Newest(waiting.Where(query.Matches).Union([.. _federation.Files.Read(query, cancel), .. _others.Files.Read(query, cancel)]));
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    /// <summary>Tries a last time to store the entries that wait.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _retry?.Dispose();
            Store();
            if (_problem is not null)
            {
                LogLost(logger, _federation.Waiting.Count + _others.Waiting.Count);
            }
        }
    }

    private static AuditQueue Open(string dataFolder, string name) => new(new(Path.Combine(dataFolder, Folder, name), Limits.MaxAuditFiles, Limits.MaxAuditFileBytes), MaxWaiting);

    private static string Cut(string text) => text.Length <= Limits.MaxAuditTextChars ? text
        : text[..(Limits.MaxAuditTextChars - (char.IsHighSurrogate(text[Limits.MaxAuditTextChars - 2]) ? 2 : 1))] + "…";

    private void Store()
    {
        lock (_gate)
        {
            _retry?.Dispose();
            try
            {
                _federation.Store();
                _others.Store();
                _problem = null;
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                if (_problem is null)
                {
                    LogNotStored(logger, e.Message);
                }

                _problem = $"the disk refuses the audit log, whose new entries are only in memory: {e.Message}";
                _retry = _isDisposed ? null : clock.Provider.CreateTimer(_ => Store(), state: null, RetryAfter, Timeout.InfiniteTimeSpan);
            }
        }
    }

    /// <summary>A page ends at a time, so no two entries get the same one. If the clock is set back by more than a second, the log follows it.</summary>
    private DateTimeOffset NextTime()
    {
        var now = clock.Provider.GetUtcNow();
        return _last = now <= _last && _last - now < TimeSpan.FromSeconds(1) ? _last.AddTicks(1) : now;
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "the audit log cannot be stored, and its new entries wait in memory: {Reason}")]
    private static partial void LogNotStored(ILogger logger, string reason);

    [LoggerMessage(Level = LogLevel.Error, Message = "{Count} entries of the audit log are lost, because the process stops before it can store them")]
    private static partial void LogLost(ILogger logger, int count);
}
