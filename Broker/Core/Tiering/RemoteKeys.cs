using System.Globalization;

namespace Broker.Core.Tiering;

/// <summary>The records of one partition in the object store.</summary>
/// <param name="Generation">See <see cref="RemoteGenerations"/>.</param>
public readonly record struct RemoteLogId(Guid TopicId, int Generation, int Partition);

/// <summary>One leadership of a partition. Of two leaders, the one with the higher term may write the manifest.</summary>
/// <param name="FencingEpoch">That of the topic's home, at least 1.</param>
public readonly record struct RemoteTerm(long FencingEpoch, int LeaderEpoch)
{
    /// <summary>Whether this leadership began after the other one.</summary>
    public bool IsAfter(RemoteTerm other) => FencingEpoch != other.FencingEpoch ? FencingEpoch > other.FencingEpoch : LeaderEpoch > other.LeaderEpoch;
}

/// <summary>Names the two objects of a remote segment. Each attempt to upload has its own name, so a request that arrives late cannot hit a later attempt.</summary>
/// <param name="Term">That of the leader which uploaded it.</param>
public readonly record struct SegmentName(long BaseOffset, RemoteTerm Term, ulong Attempt)
{
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{BaseOffset:D20}-{Term.FencingEpoch}-{Term.LeaderEpoch}-{Attempt:x16}");
}

/// <summary>The keys of objects: <c>topics/ID/GENERATION/PARTITION/</c> has a manifest, and the records and the index of each segment.</summary>
public static class RemoteKeys
{
    /// <summary>The prefix of all keys.</summary>
    public const string Topics = "topics/";

    private const string RecordsSuffix = ".log";
    private const string IndexSuffix = ".index";
    private const string PageSuffix = ".page";

    /// <summary>The prefix of a topic's generations.</summary>
    public static string Folder(Guid topicId) => $"{Topics}{topicId:N}/";

    /// <summary>The prefix of a partition's objects.</summary>
    public static string Folder(RemoteLogId log) => string.Create(CultureInfo.InvariantCulture, $"{Folder(log.TopicId)}{log.Generation}/{log.Partition}/");

    /// <summary>The key of a <see cref="RemoteManifest"/>.</summary>
    public static string Manifest(RemoteLogId log) => Folder(log) + "manifest";

    /// <summary>The key of a segment's record batches, which are stored as in a local segment.</summary>
    public static string Records(RemoteLogId log, SegmentName name) => $"{Folder(log)}{name}{RecordsSuffix}";

    /// <summary>The key of a <see cref="RemoteIndex"/>.</summary>
    public static string Index(RemoteLogId log, SegmentName name) => $"{Folder(log)}{name}{IndexSuffix}";

    /// <summary>The id in the prefix of a topic; null for another prefix.</summary>
    public static Guid? TopicOf(string folder) => Guid.TryParseExact(LastPart(folder), "N", out var id) ? id : null;

    /// <summary>The number in the prefix of a generation or a partition; null for another prefix.</summary>
    public static int? NumberOf(string folder) => int.TryParse(LastPart(folder), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>The segment that a key of a partition belongs to; null for other keys.</summary>
    public static SegmentName? SegmentOf(RemoteLogId log, string key) =>
        NameIn(key) is { } name && (key == Records(log, name) || key == Index(log, name)) ? name : null;

    /// <summary>The key of a <see cref="ManifestPage"/>.</summary>
    internal static string Page(RemoteLogId log, SegmentName name) => $"{Folder(log)}{name}{PageSuffix}";

    /// <summary>The page that has a key; null for other keys.</summary>
    internal static SegmentName? PageOf(RemoteLogId log, string key) =>
        key.EndsWith(PageSuffix, StringComparison.Ordinal) && NameIn(key) is { } name && key == Page(log, name) ? name : null;

    private static SegmentName? NameIn(string key)
    {
        if (LastPart(key).Split('-', '.') is not [var offset, var fencing, var leader, var attempt, _]
            || !long.TryParse(offset, NumberStyles.None, CultureInfo.InvariantCulture, out var baseOffset)
            || !long.TryParse(fencing, NumberStyles.None, CultureInfo.InvariantCulture, out var fencingEpoch)
            || !int.TryParse(leader, NumberStyles.None, CultureInfo.InvariantCulture, out var leaderEpoch)
            || !ulong.TryParse(attempt, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number))
        {
            return null;
        }

        return new(baseOffset, new(fencingEpoch, leaderEpoch), number);
    }

    private static string LastPart(string key) => key.TrimEnd('/') is var path ? path[(path.LastIndexOf('/') + 1)..] : "";
}
