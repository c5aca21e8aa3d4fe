using System.Globalization;
using Federation.Core.Groups;
using Kernel.Machines;

namespace Federation.Core.ApacheKafka;

/// <summary>
/// Decides which commits of other regions are stored on Apache Kafka. Kafka gives each commit the present time, so a copied one would return to its region as the newest.
/// Therefore its metadata begins with its original time, which readers of the log and gateways take out again. Pure; not thread-safe.
/// </summary>
public sealed class ImportedCommits
{
    private const string Mark = "federation@";

    // Kafka's default for offset.metadata.max.bytes.
    private const int MaxMetadataChars = 4096;

    // The cluster's last commit of each group and partition. A client has made its commit after ReceivedAt.
    private readonly Dictionary<string, Dictionary<(string Topic, int Partition), GroupCommit>> _stored = new(StringComparer.Ordinal);

    // For a client's commit that copies are to replace: when the first of them has arrived.
    private readonly Dictionary<(string Group, string Topic, int Partition), Instant> _firstCopies = [];

    /// <summary>All commits that the cluster's log had at this time are noted.</summary>
    internal Instant NotedUntil { get; set; }

    /// <summary>The metadata with which a commit is stored. If the client's own leaves no room, it is left out: without the time, groups could go back.</summary>
    public static string MetadataOf(GroupCommit commit) =>
        string.Create(CultureInfo.InvariantCulture, $"{Mark}{commit.CommittedMs};") is var mark && mark.Length + commit.Metadata.Length > MaxMetadataChars ? mark : mark + commit.Metadata;

    /// <summary>The metadata for an offset that is stored once more, and must not replace another region's commit.</summary>
    internal static string AsOldest(string metadata)
    {
        var mark = Read(metadata).CommittedMs is null ? $"{Mark}1;" : "";
        return mark.Length + metadata.Length > MaxMetadataChars ? mark : mark + metadata;
    }

    /// <summary>The metadata as the client has committed it, and the original time if it is that of a copied commit.</summary>
    public static (string Metadata, long? CommittedMs) Read(string metadata) =>
        metadata.StartsWith(Mark, StringComparison.Ordinal) && metadata.IndexOf(';', StringComparison.Ordinal) is > 0 and var end
        && long.TryParse(metadata.AsSpan(Mark.Length..end), NumberStyles.None, CultureInfo.InvariantCulture, out var time) ? (metadata[(end + 1)..], time) : (metadata, null);

    /// <summary>Takes a commit or a removal that the cluster has stored.</summary>
    public void Note(GroupCommit commit) => Note(commit, madeAfter: default);

    /// <param name="madeAfter">A time at which the cluster did not have it yet; zero if none is known.</param>
    internal void Note(GroupCommit commit, Instant madeAfter)
    {
        _firstCopies.Remove((commit.Group, commit.Topic, commit.Partition));
        if (!commit.IsRemoval)
        {
            _stored.TryAdd(commit.Group, []);
            _stored[commit.Group][(commit.Topic, commit.Partition)] = commit with { ReceivedAt = madeAfter };
        }
        else if (_stored.TryGetValue(commit.Group, out var group) && group.Remove((commit.Topic, commit.Partition)) && group.Count == 0)
        {
            _stored.Remove(commit.Group);
        }
    }

    /// <summary>The stored commits of a group.</summary>
    public IEnumerable<GroupCommit> Of(string group) => _stored.GetValueOrDefault(group)?.Values ?? Enumerable.Empty<GroupCommit>();

    /// <summary>Whether a later commit has been noted since this one was decided.</summary>
    internal bool IsReplaced(GroupCommit decided) => StoredFor(decided)?.Order.IsAfter(decided.Order) == true;

    /// <summary>Whether the group lacks something until a decision is stored. A later time for the same offset can wait.</summary>
    internal bool ChangesOffset(GroupCommit? decided) => decided is not null && StoredFor(decided)?.Offset != decided.Offset;

    /// <summary>Whether a commit is from before a change of the home, and the group has read further since.</summary>
    /// <param name="highest">See <see cref="CommitRules.HighestReplaced"/>.</param>
    internal bool IsOvertaken(GroupCommit commit, long highest) => StoredFor(commit)?.Offset > highest;

    /// <summary>Whether a decision still holds. It does not if a client may have a commit that the log has not shown before.</summary>
    /// <param name="offset">What the coordinator has now; -1 for no commit.</param>
    internal bool MayStore(GroupCommit decided, long offset, string? metadata)
    {
        if (offset < 0 || Read(metadata ?? "").CommittedMs is not null)
        {
            return true;
        }

        if (StoredFor(decided) is not { } stored || stored.Offset != offset || IsReplaced(decided))
        {
            return false;
        }

        if (!decided.Order.IsAfter(stored.Order))
        {
            return true;
        }

        // The client may have committed the same offset again. A region with a shorter replica returns that commit with a lower offset,
        // maybe before the log shows it. Only the first copy waits, because a group that runs elsewhere always has a newer one.
        var key = (decided.Group, decided.Topic, decided.Partition);
        _firstCopies.TryAdd(key, decided.ReceivedAt);
        return _firstCopies[key] <= NotedUntil;
    }

    /// <summary>What to do with another region's commit.</summary>
    /// <param name="end">The end of the local replica; -1 if it is not known.</param>
    /// <returns>The commit to store now, or null; and whether to ask again later, because the replica is still shorter.</returns>
    public (GroupCommit? Store, bool IsPending) Decide(GroupCommit commit, long end)
    {
        var stored = StoredFor(commit);
        if (stored is null ? commit.IsStored : !commit.Order.IsAfter(stored.Order))
        {
            // The group was deleted here after a lower offset had been stored, or it has a later commit.
            return (null, false);
        }

        if (stored is { IsImported: false } && commit.CommittedMs > 0 && commit.ReceivedAt < stored.ReceivedAt)
        {
            // The group has committed here while this copy waited, so the other region's clock is ahead. The new time tells all regions.
            return (stored with { CommittedMs = commit.CommittedMs + 1 }, false);
        }

        var lowered = commit with { Offset = Math.Min(commit.Offset, end), CommittedMs = commit.Order.LatestMs };
        var isSame = stored is not null && (stored.CommittedMs, stored.Offset) == (lowered.CommittedMs, lowered.Offset);
        return (end < 0 || isSame ? null : lowered, end < commit.Offset);
    }

    private GroupCommit? StoredFor(GroupCommit commit) =>
        _stored.GetValueOrDefault(commit.Group)?.GetValueOrDefault((commit.Topic, commit.Partition));
}
