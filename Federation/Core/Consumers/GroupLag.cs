using Kernel.Ids;

namespace Federation.Core.Consumers;

/// <summary>How a group gets on in a partition. The status of a group is the worst of its partitions.</summary>
public enum LagStatus
{
    /// <summary>None of the others.</summary>
    Ok,

    /// <summary>The offset was lowered within the last minutes, and has not reached its former value again.</summary>
    Rewound,

    /// <summary>The lag in seconds is above the group's limit, and records are written faster than they are read.</summary>
    FallingBehind,

    /// <summary>The group has members and records wait, but the offset does not move.</summary>
    Stalled,

    /// <summary>Records wait, no member reads the topic, and no other client commits for it.</summary>
    Stopped,

    /// <summary>The group has read all records before an open transaction, and waits for its end.</summary>
    Blocked,
}

/// <summary>How far a group is behind in one partition, or in several.</summary>
/// <param name="Records">The offsets from the first unread record to the end of the log.</param>
/// <param name="Seconds">How long the first unread record has been in the log.</param>
/// <param name="CatchUpSeconds">When the lag will be 0 at the present rates; null if it does not shrink.</param>
/// <param name="RetentionSeconds">When retention may delete the first unread record if the group reads nothing more; null if it will not.</param>
/// <param name="DeletedRecords">The offsets that were deleted before the group had committed them.</param>
public sealed record Lag(LagStatus Status, long Records, double Seconds, double? CatchUpSeconds, double? RetentionSeconds, long DeletedRecords)
{
    /// <summary>Nothing is unread.</summary>
    public static readonly Lag None = new(LagStatus.Ok, 0, 0, 0, null, 0);

    private static readonly LagStatus[] BestFirst =
        [LagStatus.Ok, LagStatus.Rewound, LagStatus.FallingBehind, LagStatus.Blocked, LagStatus.Stalled, LagStatus.Stopped];

    /// <summary>The lag of several partitions: the sum of their records, and the worst of everything else.</summary>
    public static Lag Of(IEnumerable<Lag> partitions) => partitions.Aggregate(None, static (all, one) => new(
        RankOf(one.Status) > RankOf(all.Status) ? one.Status : all.Status,
        all.Records + one.Records,
        Math.Max(all.Seconds, one.Seconds),
        all.CatchUpSeconds is { } first && one.CatchUpSeconds is { } second ? Math.Max(first, second) : null,
        all.RetentionSeconds is null || one.RetentionSeconds < all.RetentionSeconds ? one.RetentionSeconds : all.RetentionSeconds,
        all.DeletedRecords + one.DeletedRecords));

    private static int RankOf(LagStatus status) => Array.IndexOf(BestFirst, status);
}

/// <summary>A group's offset in a partition, with its lag.</summary>
/// <param name="End">The end of the log; -1 if its leader does not say.</param>
/// <param name="Lag">Null if the end is unknown.</param>
public sealed record PartitionLag(TopicPartition Partition, SampledOffset Committed, long End, Lag? Lag)
{
    /// <summary>The group's members read only other topics now, so this lag is not in the group's total.</summary>
    public bool IsUnsubscribed { get; init; }

    /// <summary>The open transaction that begins at the first unread record; null if there is none.</summary>
    public BlockingTransaction? Transaction { get; init; }
}

/// <summary>What is known about a group in one cluster. Names are the cluster's. Immutable.</summary>
/// <param name="Partitions">Those with a committed offset, and the others in which records may wait. Sorted.</param>
/// <param name="Topics">The topics that it has offsets for, or that were recently assigned to a member.</param>
public sealed record GroupLag(
    string Name, GroupType Type, string State, int Members, IReadOnlyList<PartitionLag> Partitions, IReadOnlyList<string> Topics, IReadOnlyList<CrashLoop> CrashLoops)
{
    /// <summary>The members that have no partition although the group is stable.</summary>
    public int IdleMembers { get; init; }

    /// <summary>The topics of which members have partitions; null if it has no members, or their assignments are unknown.</summary>
    public IReadOnlySet<string>? AssignedTopics { get; init; }

    /// <summary>The topics that its members read. A rebalance does not interrupt that.</summary>
    internal IReadOnlyList<GroupReading> Readings { get; init; } = [];

    /// <summary>The tenant's names for the shared topics among <see cref="Topics"/>.</summary>
    internal IReadOnlyDictionary<string, string>? Aliases { get; init; }

    /// <summary>The lag in all partitions whose ends are known. A group in a crash loop is stalled, also between two restarts, and also if it has never committed.</summary>
    public Lag Total { get; } =
        Lag.Of(Partitions.Where(static at => !at.IsUnsubscribed).Select(static at => at.Lag).OfType<Lag>()) is var lag
        && CrashLoops.Count > 0
        ? lag with { Status = LagStatus.Stalled }
        : lag;

    /// <summary>The tenant's name for one of <see cref="Topics"/>.</summary>
    internal string NameOf(string topic) => Aliases?.GetValueOrDefault(topic) ?? QualifiedName.Parse(topic).Name;
}
