using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;

namespace Broker.Core.Sharing;

/// <summary>What has become of a record in a share group. The numbers are stored. A record that a member has acquired keeps its state until the delivery ends.</summary>
public enum RecordState : sbyte
{
    /// <summary>It was not delivered yet, or a member has released it.</summary>
    Available = 0,

    /// <summary>It is available, and its last delivery ended without an answer: the member died, left or took too long.</summary>
    Abandoned = 1,

    /// <summary>It was accepted or parked, or it has nothing to deliver.</summary>
    Done = 2,

    /// <summary>A member has rejected it, and its dead letter is not stored yet.</summary>
    Rejected = 3,

    /// <summary>It has reached the delivery limit, and its dead letter is not stored yet.</summary>
    Exhausted = 4,
}

/// <summary>Consecutive records with the same state.</summary>
/// <param name="Deliveries">The deliveries that have ended.</param>
public readonly record struct RecordRun(long First, long Last, RecordState State, short Deliveries)
{
    /// <summary>The number of offsets.</summary>
    public long Count => Last - First + 1;
}

/// <summary>What is stored about the records of a partition, from a share group's start offset on. Immutable.</summary>
/// <param name="Epoch">Changes when a leader reads the state, and when anything but that leader sets the start offset. A write must have it.</param>
/// <param name="Revision">Rises with each change by that leader, so that a late write cannot replace a newer one.</param>
/// <param name="Runs">By rising offset. Records that are in none of them are available, and were never delivered.</param>
public sealed record ShareState(long Epoch, long Revision, IReadOnlyList<RecordRun> Runs)
{
    /// <inheritdoc cref="ShareStateValue.InitialPartitions"/>
    public int InitialPartitions { get; init; }

    /// <summary>The records beyond the start offset that the group need not read any more.</summary>
    public long DoneCount => Runs.Where(static run => run.State == RecordState.Done).Sum(static run => run.Count);

    /// <summary>An empty state with a new epoch. That comes from the clock, so that a state which was deleted and stored again has another one.</summary>
    public static ShareState After(ShareState? earlier, Now now) =>
        new(Math.Max(now.WallMs, (earlier?.Epoch ?? 0) + 1), 0, []) { InitialPartitions = earlier?.InitialPartitions ?? 0 };

    /// <summary>Throws <see cref="WireFormatException"/>.</summary>
    public static ShareState Decode(ReadOnlyMemory<byte> bytes)
    {
        var value = new ShareStateValue();
        var reader = new WireReader(bytes);
        value.Read(ref reader, 0);
        var runs = value.Runs.ConvertAll(static run => new RecordRun(run.FirstOffset, run.LastOffset, (RecordState)run.State, run.DeliveryCount));
        return runs.Index().All(at => at.Item.First > (at.Index == 0 ? -1 : runs[at.Index - 1].Last) && at.Item.First <= at.Item.Last && at.Item.Last < long.MaxValue && Enum.IsDefined(at.Item.State))
            ? new(value.StateEpoch, value.Revision, runs) { InitialPartitions = value.InitialPartitions }
            : throw new WireFormatException("the runs of a share group's state are not in order");
    }

    /// <summary>The state with a new epoch, and without the records from an offset on, which the log has lost.</summary>
    public ShareState Before(long end, Now now)
        => After(this, now) with { Runs = [.. Runs.Where(run => run.First < end).Select(run => run with { Last = Math.Min(run.Last, end - 1) })] };

    /// <summary>The state as a <see cref="ShareStateValue"/>.</summary>
    public byte[] Encode()
    {
        using var writer = new FrameWriter();
        new ShareStateValue
        {
            StateEpoch = Epoch,
            Revision = Revision,
            InitialPartitions = InitialPartitions,
            Runs = [.. Runs.Select(static run => new ShareStateValue.Run { FirstOffset = run.First, LastOffset = run.Last, State = (sbyte)run.State, DeliveryCount = run.Deliveries })],
        }.Write(writer, 0);
        return writer.ToArray();
    }
}

/// <summary>What a partition's leader asks of a share group's coordinator. It may be repeated.</summary>
/// <param name="IsRead">A read stores the start offset only if the group has none for the partition yet.</param>
/// <param name="WantsTurn">
/// The leader wants to deliver an abandoned record for the last time. Only one partition of a group may do so at a time. Otherwise a record that kills its consumer would take
/// the last attempts of other partitions' records with it.
/// </param>
public sealed record ShareCall(bool IsRead, long StartOffset, ShareState State, bool WantsTurn);

/// <summary>The coordinator's answer to a <see cref="ShareCall"/>. Only that to a read has the offset and the state.</summary>
public sealed record ShareAnswer(ErrorCode Error, long StartOffset = -1, ShareState? State = null)
{
    /// <summary>See <see cref="ShareCall.WantsTurn"/>.</summary>
    public bool HasTurn { get; init; }
}
