namespace Consensus;

/// <summary>The state, besides the log, that must survive a restart of the replica.</summary>
/// <param name="VotedFor">The candidate that got this replica's vote in the epoch.</param>
public readonly record struct VoteState(int Epoch, ReplicaKey? VotedFor);

/// <summary>What a replica asks its host to do. The host performs effects in order. No other types derive from this.</summary>
public abstract record RaftEffect
{
    private RaftEffect()
    {
    }

    /// <summary>Make the epoch and the vote durable before performing any later effect.</summary>
    public sealed record SaveVote(VoteState State) : RaftEffect;

    /// <summary>
    /// Write to the log: remove the entries from <c>Offset</c> on and append the new ones there. Send <see cref="RaftInput.Written"/> once they are durable.
    /// Several writes may share one sync. Later effects do not wait for this one.
    /// </summary>
    public sealed record WriteLog(long Number, long Offset, LogEntry[] Entries) : RaftEffect;

    /// <summary>Send a request to a node. <c>Endpoint</c> is the node's address from the voter set or the settings.</summary>
    public sealed record Send(int To, string Endpoint, RaftMessage Message) : RaftEffect;

    /// <summary>Answer a request. <c>To</c> is the sender from <see cref="RaftInput.Received"/>.</summary>
    public sealed record Respond(int To, RaftMessage Message) : RaftEffect;

    /// <summary>Every entry before this offset is committed: apply it.</summary>
    public sealed record Commit(long HighWatermark) : RaftEffect;

    /// <summary>Read a part of this replica's snapshot and send it. The response lacks only the size and the bytes.</summary>
    public sealed record SendSnapshot(int To, RaftMessage.FetchSnapshotResponse Response) : RaftEffect;

    /// <summary>Store a part of the snapshot that is being fetched. Position 0 starts a new snapshot.</summary>
    public sealed record KeepSnapshot(LogPosition Snapshot, long Position, ReadOnlyMemory<byte> Bytes) : RaftEffect;

    /// <summary>The snapshot is complete: replace the log and the image with it, then send <see cref="RaftInput.SnapshotInstalled"/>.</summary>
    public sealed record InstallSnapshot(LogPosition Snapshot) : RaftEffect;

    /// <summary>
    /// The answer to a change of voters: refused with a reason, or written to the log. In the second case the change is done once <c>Offset</c> is committed.
    /// </summary>
    public sealed record VotersAnswered(long Token, long Offset, string? Refusal) : RaftEffect;

    /// <summary>The log has records of a feature level that this version cannot read. The replica does nothing until a newer version starts.</summary>
    public sealed record LevelTooNew : RaftEffect;

    /// <summary>The leader writes at a feature level below <see cref="RaftSettings.OldestLevel"/>. The replica does nothing more.</summary>
    public sealed record LevelTooOld : RaftEffect;
}
