using System.Collections.Immutable;

namespace Consensus;

/// <summary>The events that a replica reacts to. No other types derive from this.</summary>
public abstract record RaftInput
{
    private RaftInput()
    {
    }

    /// <summary>The first input: the host has opened the log. Every entry before <c>HighWatermark</c> was applied here earlier; 0: unknown.</summary>
    public sealed record Started(long HighWatermark = 0) : RaftInput;

    /// <summary>The time of <see cref="RaftMachine.Deadline"/> has come.</summary>
    public sealed record DeadlineReached : RaftInput;

    /// <summary>A message from another node arrived.</summary>
    public sealed record Received(int From, RaftMessage Message) : RaftInput;

    /// <summary>The connection to the receiver of this request failed, so no response will come. Do not send this for a request that only takes too long.</summary>
    public sealed record Undelivered(RaftMessage Request) : RaftInput;

    /// <summary>Append records. Allowed only on the leader. The new entry is at the log end offset.</summary>
    public sealed record Propose(ReadOnlyMemory<byte> Payload) : RaftInput;

    /// <summary>All log writes up to this number are durable.</summary>
    public sealed record Written(long Number) : RaftInput;

    /// <summary>The disk refused this log write and all later ones. The log file is as it was before them.</summary>
    public sealed record WriteRefused(long Number) : RaftInput;

    /// <summary>The host has made a durable snapshot up to an offset. Entries before <c>KeepFrom</c> are no longer needed.</summary>
    public sealed record SnapshotTaken(LogPosition Snapshot, long KeepFrom) : RaftInput;

    /// <summary>
    /// The fetched snapshot is durable and has replaced the log. If <c>Config</c> is null, the snapshot could not be read, and the log is unchanged.
    /// </summary>
    public sealed record SnapshotInstalled(LogPosition Snapshot, QuorumConfig? Config) : RaftInput;

    /// <summary>Make an observer a voter. The answer is <see cref="RaftEffect.VotersAnswered"/>.</summary>
    public sealed record AddVoter(long Token, Voter Voter) : RaftInput;

    /// <summary>Make a voter an observer. The answer is <see cref="RaftEffect.VotersAnswered"/>.</summary>
    public sealed record RemoveVoter(long Token, ReplicaKey Voter) : RaftInput;

    /// <summary>Give up leadership so that another voter takes over: before a shutdown, or if the disk refuses writes.</summary>
    public sealed record Resign : RaftInput;

    /// <summary>Replaces <see cref="RaftSettings.Relays"/>.</summary>
    internal sealed record RelaysChanged(ImmutableArray<(int Id, string Endpoint)> Relays) : RaftInput;
}
