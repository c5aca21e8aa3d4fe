using Microsoft.Extensions.Logging;

namespace Hosting.Ledgers;

/// <summary>The log messages of a ledger host.</summary>
internal static partial class LedgerLog
{
    [LoggerMessage(Level = LogLevel.Warning, Message = "{Ledger}: {Bytes} bytes of an unfinished write were removed from the end of the log; they were never acknowledged.")]
    public static partial void Cut(ILogger logger, string ledger, long bytes);

    [LoggerMessage(
        Level = LogLevel.Error,
        Message = "{Ledger}: the log in {Folder} ends at offset {End}, but this node has acknowledged all entries before {Acknowledged}: the end of the file was damaged or "
            + "removed. The node fetches the entries from the leader, and does not vote until it has them. If so many voters have lost entries that no leader can be elected, "
            + "delete the files `applied` and `acknowledged` in their folders and start them again: they then go on without entries that none of them has.")]
    public static partial void Lost(ILogger logger, string ledger, string folder, long end, long acknowledged);

    [LoggerMessage(Level = LogLevel.Information, Message = "{Ledger}: node {Leader} leads in epoch {Epoch}; this node is {Role}.")]
    public static partial void Led(ILogger logger, string ledger, int leader, int epoch, string role);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Ledger}: no leader is known since epoch {Epoch}. Changes wait until a majority of the voters is connected.")]
    public static partial void Leaderless(ILogger logger, string ledger, int epoch);

    [LoggerMessage(Level = LogLevel.Error, Message = "{Ledger}: the disk refuses writes, so changes fail: {Reason}")]
    public static partial void Refused(ILogger logger, string ledger, string reason);

    [LoggerMessage(Level = LogLevel.Information, Message = "{Ledger}: the disk accepts changes again.")]
    public static partial void Taken(ILogger logger, string ledger);

    [LoggerMessage(Level = LogLevel.Warning, Message = "{Ledger}: the log could not be shortened with a snapshot and keeps growing: {Reason}")]
    public static partial void NotCompacted(ILogger logger, string ledger, string reason);

    [LoggerMessage(Level = LogLevel.Critical, Message = "{Ledger}: this replica has stopped. No change is accepted here until the node is started again.")]
    public static partial void Stopped(ILogger logger, Exception failure, string ledger);

    [LoggerMessage(Level = LogLevel.Error, Message = "{Ledger}: a handler failed on the change at offset {Offset}. The change is in the log and stays valid.")]
    public static partial void HandlerFailed(ILogger logger, Exception failure, string ledger, long offset);

    [LoggerMessage(Level = LogLevel.Error, Message = "{Ledger}: node {Node} is refused, because it " + Kernel.Releases.TooOld + ".")]
    public static partial void TooOld(ILogger logger, string ledger, string node);
}
