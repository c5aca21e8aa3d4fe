using Broker.Core.Coordinators;
using Protocol.Wire;

namespace Broker.Core.Groups;

/// <summary>What can be asked of the group ledger. A closed hierarchy. Membership is checked before, by the <see cref="GroupMachine"/>.</summary>
public abstract record GroupCommand
{
    private GroupCommand()
    {
    }

    /// <summary>Stores a group's present generation. UNKNOWN_SERVER_ERROR when the record would be larger than a batch may be, as in Kafka.</summary>
    public sealed record StoreGroup(string GroupId, GroupImage Image) : GroupCommand;

    /// <summary>Stores positions. One error each, in order: NONE, OFFSET_METADATA_TOO_LARGE, or INVALID_COMMIT_OFFSET_SIZE if the transaction has too many.</summary>
    /// <param name="RetentionMs">How long the positions live, as requests before version 5 could say; -1: by the group's rules.</param>
    /// <param name="Producer">The producer in whose transaction they are committed, if any.</param>
    public sealed record CommitOffsets(
        string GroupId, IReadOnlyList<OffsetToCommit> Offsets, long RetentionMs, TransactionalProducer? Producer = null) : GroupCommand
    {
        /// <inheritdoc cref="Group.RefusedMs"/>
        internal long AfterMs { get; init; }
    }

    /// <summary>
    /// Stores offsets that the group committed in another region, if they are newer than the stored ones. The reply has an error for each offset, in order: NONE,
    /// or GROUP_ID_NOT_FOUND for an offset that was stored before and has been deleted since.
    /// </summary>
    public sealed record ImportOffsets(string GroupId, IReadOnlyList<ImportedOffset> Offsets) : GroupCommand;

    /// <summary>Stores the offsets of a bundle's commit log, also instead of newer ones. See <see cref="Protocol.Wire.Messages.ImportOffsetsRequest.Replaces"/>.</summary>
    public sealed record ReplaceOffsets(string GroupId, IReadOnlyList<ImportedOffset> Offsets) : GroupCommand;

    /// <summary>Removes positions; those that are not there are passed over.</summary>
    public sealed record DeleteOffsets(string GroupId, IReadOnlyList<OffsetKey> Offsets) : GroupCommand;

    /// <summary>Removes a group with all of its positions.</summary>
    public sealed record DeleteGroup(string GroupId) : GroupCommand;

    /// <summary>Removes a group's expired offsets.</summary>
    /// <param name="EmptySinceMs">
    /// If the group is empty: the time from which the retention of all its offsets counts. Null: the retention of each offset counts from its
    /// commit.
    /// </param>
    /// <param name="Subscribed">Topics that the members of the group subscribe to: their offsets do not expire. Null: none.</param>
    public sealed record ExpireOffsets(string GroupId, long? EmptySinceMs, IReadOnlySet<string>? Subscribed) : GroupCommand;

    /// <summary>Removes the offsets of all groups in deleted topics.</summary>
    public sealed record RemoveTopics(IReadOnlyCollection<TopicKey> Topics) : GroupCommand;

    /// <summary>Lowers the offsets of all groups that are beyond the new end of a partition.</summary>
    /// <param name="Ends">The new end offsets by partition.</param>
    public sealed record LowerOffsets(TopicKey Topic, IReadOnlyDictionary<int, long> Ends) : GroupCommand;
}

/// <summary>A partition of a topic, as a position's key within its group.</summary>
public readonly record struct OffsetKey(string Topic, int Partition);

/// <summary>A topic of which positions are kept; the id is zero where the record did not say it.</summary>
public readonly record struct TopicKey(string Name, Guid Id);

/// <summary>An offset that was committed in another region.</summary>
/// <param name="CommitTimestampMs">The time of the commit, by the other region's clock.</param>
/// <param name="IsStored">A lower offset was stored for this commit before, because the log was shorter.</param>
public readonly record struct ImportedOffset(OffsetToCommit Offset, long CommitTimestampMs, bool IsStored = false)
{
    /// <inheritdoc cref="Protocol.Wire.Messages.ImportOffsetsRequest.ImportedOffset.IsShare"/>
    public bool IsShare { get; init; }

    /// <inheritdoc cref="Protocol.Wire.Messages.OffsetCommitValue.FencingEpoch"/>
    public long FencingEpoch { get; init; }
}

/// <summary>A position to be stored.</summary>
/// <param name="Metadata">The client's own text; null is stored as "".</param>
public readonly record struct OffsetToCommit(string Topic, Guid TopicId, int Partition, long Offset, int LeaderEpoch, string? Metadata);

/// <summary>The ledger's reply.</summary>
/// <param name="Error">If this is an error, the command changes nothing.</param>
/// <param name="Partitions">One error per position of the command, in order; empty for commands without any.</param>
public sealed record LedgerReply(ErrorCode Error, IReadOnlyList<ErrorCode> Partitions)
{
    /// <summary>The command succeeded.</summary>
    public static readonly LedgerReply Done = new(ErrorCode.None, []);
}
