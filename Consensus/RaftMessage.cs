using System.Collections.Immutable;

namespace Consensus;

/// <summary>
/// The messages between replicas: requests and responses of KIP-595 with the fields of KIP-853 and KIP-996. Requests may be lost, repeated and reordered. No
/// other types derive from this.
/// </summary>
public abstract record RaftMessage
{
    private RaftMessage()
    {
    }

    internal FetchMode Mode { get; init; }

    /// <summary>The request for the part that follows a response to this request; null if the response is the last of its stream.</summary>
    internal RaftMessage? NextAfter(RaftMessage response) => (this, response) switch
    {
        (FetchRequest fetch, FetchResponse { Entries: [.., var last] } part) when part.Mode.HasFlag(FetchMode.More) =>
            fetch with { Offset = fetch.Offset + part.Entries.Length, LastEpoch = last.Epoch },
        (FetchSnapshotRequest fetch, FetchSnapshotResponse { Bytes.Length: > 0 } part)
            when part.Position + part.Bytes.Length < part.Size =>
            fetch with { Position = part.Position + part.Bytes.Length },
        _ => null,
    };

    /// <summary>Asks for a vote. A pre-vote only asks whether the voter would grant it. <c>LastOffset</c> is the candidate's log end offset.</summary>
    public sealed record VoteRequest(ReplicaKey Candidate, ReplicaKey Voter, int Epoch, int LastEpoch, long LastOffset, bool IsPreVote) : RaftMessage;

    /// <summary>Answers a vote request. <c>Leader</c> is the leader of the epoch, if the voter knows it.</summary>
    public sealed record VoteResponse(ReplicaKey Voter, int Epoch, Voter? Leader, bool IsGranted, bool IsPreVote) : RaftMessage;

    /// <summary>A new leader announces itself to a voter that does not fetch from it.</summary>
    public sealed record BeginQuorumEpochRequest(Voter Leader, ReplicaKey Voter, int Epoch) : RaftMessage;

    /// <summary>The voter's epoch, which may be newer than the leader's.</summary>
    public sealed record BeginQuorumEpochResponse(int Epoch, Voter? Leader) : RaftMessage;

    /// <summary>The leader resigns. The first preferred candidate starts an election at once; the others follow in order.</summary>
    public sealed record EndQuorumEpochRequest(ReplicaKey Leader, int Epoch, ImmutableArray<ReplicaKey> PreferredCandidates) : RaftMessage;

    /// <summary>Fetches the entries from an offset on, and acknowledges that all earlier ones are durable.</summary>
    /// <param name="Number">Repeated in the response. Only the response to the newest request counts.</param>
    /// <param name="LastEpoch">The epoch of the entry before <c>Offset</c>.</param>
    /// <param name="HighWatermark">The high watermark that the replica knows. The leader answers at once if its own is higher.</param>
    /// <param name="Level">The newest feature level that the replica can read.</param>
    public sealed record FetchRequest(ReplicaKey Replica, long Number, int Epoch, long Offset, int LastEpoch, long HighWatermark, int Level) : RaftMessage;

    /// <summary>The answer to a fetch: entries, the point where the logs diverge, a snapshot to fetch first, or an error.</summary>
    /// <param name="Diverging">The end of the newest epoch that both logs may share. The follower truncates its log.</param>
    /// <param name="Snapshot">The leader no longer has the requested entries. The follower fetches this snapshot instead.</param>
    public sealed record FetchResponse(
        long Number, FetchError Error, int Epoch, Voter? Leader, long HighWatermark, LogPosition? Diverging, LogPosition? Snapshot, LogEntry[] Entries) : RaftMessage;

    /// <summary>Asks for bytes of a snapshot (KIP-630).</summary>
    public sealed record FetchSnapshotRequest(ReplicaKey Replica, long Number, int Epoch, LogPosition Snapshot, long Position) : RaftMessage;

    /// <summary>Bytes of a snapshot of <c>Size</c> bytes in all.</summary>
    public sealed record FetchSnapshotResponse(
        long Number, FetchError Error, int Epoch, Voter? Leader, LogPosition Snapshot, long Size, long Position, ReadOnlyMemory<byte> Bytes) : RaftMessage;
}

/// <summary>Why a node refuses a fetch.</summary>
public enum FetchError : byte
{
    None = 0,

    /// <summary>This node does not lead, or the request has an older epoch.</summary>
    NotLeader = 1,

    /// <summary>The log has records that the fetching replica's version cannot read.</summary>
    LevelNotSupported = 2,

    /// <summary>The leader has a newer snapshot.</summary>
    SnapshotNotFound = 3,
}
