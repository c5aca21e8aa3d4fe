using System.Globalization;

namespace Broker.Node.Storage;

/// <summary>
/// The names of files and folders in a log directory. All but those of the journal, <see cref="AbortedFiles"/> and
/// <see cref="RemoteHistory"/> are Kafka's.
/// </summary>
internal static class LogNames
{
    public const string LogSuffix = ".log";
    public const string OffsetIndexSuffix = ".index";
    public const string TimeIndexSuffix = ".timeindex";
    public const string SnapshotSuffix = ".snapshot";
    public const string AbortedSuffix = ".aborted";
    public const string AbortedStartSuffix = ".aborted-start";
    public const string RemoteHistorySuffix = ".remote";
    public const string RemotePageSuffix = ".remote-page";
    public const string JournalSuffix = ".journal";
    public const string DeletedSuffix = ".deleted";
    public const string TemporarySuffix = ".tmp";
    public const string CleanedSuffix = ".cleaned";
    public const string SwapSuffix = ".swap";
    public const string DeletedFolderSuffix = "-delete";
    public const string StrayFolderSuffix = "-stray";
    public const string PartitionMetadata = "partition.metadata";
    public const string LeaderEpochs = "leader-epoch-checkpoint";
    public const string RecoveryPoints = "recovery-point-offset-checkpoint";
    public const string LogStartOffsets = "log-start-offset-checkpoint";
    public const string HighWatermarks = "replication-offset-checkpoint";
    public const string CleanShutdown = ".kafka_cleanshutdown";

    /// <summary>An empty file in the folder of a log that failed. Kafka has no such file, and ignores it.</summary>
    public const string Failed = "log-failed";

    /// <summary>How far a log is compacted. Kafka has one such file for all logs; this one is in the log's folder, and so is deleted with it.</summary>
    public const string CleanerCheckpoint = "cleaner-checkpoint";

    /// <summary>What truncations have removed from a tiered log. Kafka has no such file, and ignores it.</summary>
    public const string RemovedRecords = "removed-records";

    /// <summary>See <see cref="ExpiryTimeFile"/>. Kafka has no such file, and ignores it.</summary>
    public const string ExpiryTime = "expiry-time";

    private const int OffsetDigits = 20;
    private const int MaxFileNameBytes = 255;

    /// <summary>The file of a base offset, as 00000000000000000042.log.</summary>
    public static string File(string folder, long baseOffset, string suffix) =>
        Path.Combine(folder, baseOffset.ToString("D20", CultureInfo.InvariantCulture) + suffix);

    /// <summary>The base offset that a file name begins with, if it has the suffix.</summary>
    public static bool TryParse(string name, string suffix, out long baseOffset)
    {
        baseOffset = -1;
        return name.Length == OffsetDigits + suffix.Length && name.EndsWith(suffix, StringComparison.Ordinal) &&
            long.TryParse(name.AsSpan(0, OffsetDigits), NumberStyles.None, CultureInfo.InvariantCulture, out baseOffset);
    }

    /// <summary>The file of a compacted segment that replaces the segments from one offset to before another.</summary>
    public static string Swap(string folder, long from, long to) => File(folder, from, "-" + to.ToString("D20", CultureInfo.InvariantCulture) + SwapSuffix);

    /// <summary>The offsets in the name of a <see cref="Swap"/> file.</summary>
    public static bool TryParseSwap(string name, out long from, out long to)
    {
        (from, to) = (-1, -1);
        return name.Length > OffsetDigits && TryParse(name[..(OffsetDigits + 1)], "-", out from) && TryParse(name[(OffsetDigits + 1)..], SwapSuffix, out to);
    }

    /// <summary>A partition's folder.</summary>
    public static string Folder(string topic, int index) => string.Create(CultureInfo.InvariantCulture, $"{topic}-{index}");

    /// <summary>
    /// The new name for a folder that will be deleted or belongs to no topic, such as topic-N.uniqueid-delete. Long names are shortened, because file
    /// systems limit them.
    /// </summary>
    public static string Retired(string folder, string suffix)
    {
        var tail = $".{Guid.NewGuid():N}{suffix}";
        return folder[..Math.Min(folder.Length, MaxFileNameBytes - tail.Length)] + tail;
    }

    /// <summary>Splits a folder's name into topic and index. Returns false if it is no partition's folder.</summary>
    public static bool TryParseFolder(string name, out string topic, out int index)
    {
        var dash = name.LastIndexOf('-');
        topic = dash > 0 ? name[..dash] : "";
        index = -1;
        return dash > 0 && int.TryParse(name.AsSpan(dash + 1), NumberStyles.None, CultureInfo.InvariantCulture, out index);
    }
}
