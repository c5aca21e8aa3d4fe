using Consensus;

namespace Hosting.Ledgers;

/// <summary>The result of a command.</summary>
public enum LedgerError
{
    /// <summary>The command was decided, and its changes are committed. The reply is the ledger's own, which may be a refusal.</summary>
    None,

    /// <summary>This node does not lead, and nothing was changed. Send the command to the leader; if there is none, try again.</summary>
    NotLeader,

    /// <summary>The disk refuses writes, or another node could not read the records. Nothing was changed.</summary>
    Refused,

    /// <summary>Leadership or the majority was lost while the command waited. The command may still take effect.</summary>
    Unknown,
}

/// <summary>The outcome of a command.</summary>
/// <param name="Reply">For <see cref="LedgerError.None"/>.</param>
/// <param name="Leader">For <see cref="LedgerError.NotLeader"/>: the leader, if this node knows it.</param>
/// <param name="Message">A readable message if there is an error.</param>
public readonly record struct LedgerOutcome<TReply>(LedgerError Error, TReply? Reply, Voter? Leader = null, string? Message = null)
{
    /// <summary>The reply of a command that was decided. Throws <see cref="IOException"/> with the reason if it was not.</summary>
    public TReply Value => Error == LedgerError.None ? Reply! : throw new IOException(Message);
}

/// <summary>The quorum's state, as this node knows it.</summary>
/// <param name="Role">This node's role in the quorum.</param>
/// <param name="Leader">Null if no leader is known.</param>
/// <param name="SinceMs">When leader, role or epoch last changed, in milliseconds since the Unix epoch.</param>
/// <param name="SinceChange">The time since then, from the monotonic clock: it stays correct when the system's clock is changed.</param>
/// <param name="HighWatermark">Entries that are committed, as far as this node knows.</param>
/// <param name="Level">The feature level of the log.</param>
/// <param name="Replicas">On the leader: the replicas that fetch from it. Empty elsewhere.</param>
/// <param name="Trouble">Why this node accepts no changes; null if it does, or if only the leader could.</param>
public sealed record LedgerStatus(
    int NodeId,
    RaftRole Role,
    Voter? Leader,
    int Epoch,
    long SinceMs,
    TimeSpan SinceChange,
    long HighWatermark,
    long LogEnd,
    int Level,
    IReadOnlyList<Voter> Voters,
    IReadOnlyList<LedgerReplica> Replicas,
    string? Trouble)
{
    /// <summary>On the leader: the time since a voter's last fetch, or since the election if the voter has not fetched since then. Zero for the leader itself.</summary>
    public TimeSpan SilenceOf(ReplicaKey voter) =>
        voter.Id == NodeId ? TimeSpan.Zero
        : Replicas.FirstOrDefault(r => r.NodeId == voter.Id && r.Directory == voter.Directory)?.SilentMs is { } silentMs ? TimeSpan.FromMilliseconds(silentMs)
        : SinceChange;

    /// <summary>
    /// On the leader: whether the voter with this node id has been silent for less than a limit. Then another replica with the same id belongs to a node that was
    /// started with the wrong id.
    /// </summary>
    public bool HasLiveVoter(int nodeId, TimeSpan limit) => Voters.Any(v => v.Key.Id == nodeId && SilenceOf(v.Key) < limit);
}

/// <summary>A replica's state, as its leader knows it.</summary>
/// <param name="Lag">The number of committed entries that the replica lacks.</param>
/// <param name="SilentMs">Milliseconds since its last fetch; null if it has not fetched since the leader was elected.</param>
public sealed record LedgerReplica(int NodeId, Guid Directory, bool IsVoter, long Lag, long? SilentMs)
{
    /// <summary>The newest feature level that the replica can read; 0 if it has not fetched since the leader was elected.</summary>
    public int Level { get; init; }
}
