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
public sealed partial class AuditLog(string dataFolder, Clock clock, ILogger logger)
{
    // No region can have this name, and so no region's folder.
    private const string Folder = "audit_log";

    private readonly AuditFiles _federation = new(Path.Combine(dataFolder, Folder, "federation"), Limits.MaxAuditFiles, Limits.MaxAuditFileBytes);
    private readonly AuditFiles _others = new(Path.Combine(dataFolder, Folder, "others"), Limits.MaxAuditFiles, Limits.MaxAuditFileBytes);
    private readonly Lock _gate = new();
    private DateTimeOffset _last;

    /// <summary>
    /// Stores entries, with the present time. If the disk fails, it only logs that: operators must be able to repair a federation whose disks are full.
    /// </summary>
    /// <param name="isOfFederation">Whether an operator of the whole federation was allowed to send the request.</param>
    public void Append(IEnumerable<AuditEntry> entries, bool isOfFederation)
    {
        lock (_gate)
        {
            try
            {
                (isOfFederation ? _federation : _others).Append(entries.Select(entry => entry with { Time = NextTime(), Path = Cut(entry.Path), Details = Cut(entry.Details) }));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                LogNotStored(logger, e.Message);
            }
        }
    }

    /// <summary>The newest entries that match. Throws <see cref="IOException"/>.</summary>
    public IReadOnlyList<AuditEntry> Read(AuditQuery query, CancellationToken cancel)
    {
        try
        {
            return query.Newest([.. _federation.Read(query, cancel), .. _others.Read(query, cancel)]);
        }
        catch (UnauthorizedAccessException e)
        {
            throw new IOException(e.Message, e);
        }
    }

    private static string Cut(string text) => text.Length <= Limits.MaxAuditTextChars ? text
        : text[..(Limits.MaxAuditTextChars - (char.IsHighSurrogate(text[Limits.MaxAuditTextChars - 2]) ? 2 : 1))] + "…";

    /// <summary>A page ends at a time, so no two entries get the same one. If the clock is set back by more than a second, the log follows it.</summary>
    private DateTimeOffset NextTime()
    {
        var now = clock.Provider.GetUtcNow();
        return _last = now <= _last && _last - now < TimeSpan.FromSeconds(1) ? _last.AddTicks(1) : now;
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "an entry of the audit log cannot be stored: {Reason}")]
    private static partial void LogNotStored(ILogger logger, string reason);
}
