using System.Buffers;

namespace Kernel.Machines;

/// <summary>
/// A ledger whose state is one immutable image. A replicated log can use it: the leader applies records before they are committed, and goes back to the
/// committed image if it loses leadership.
/// </summary>
public interface IImageLedger<in TCommand, TRecord, TReply, TImage> : ILedger<TCommand, TRecord, TReply>
{
    /// <summary>Everything applied so far.</summary>
    TImage Image { get; }

    /// <summary>Applies the records of one command, with the same result as one after the other. A ledger can save the images in between, which no reader sees.</summary>
    void ApplyAll(IReadOnlyList<TRecord> records)
    {
        foreach (var record in records)
        {
            Apply(record);
        }
    }

    /// <summary>Continues from an image: an earlier one, or one from a snapshot.</summary>
    void Return(TImage image);

    /// <summary>
    /// What a leader's snapshot lacks of an image that was committed before it; null if nothing, or if the images do not show it. That happens only if most voters have lost
    /// entries. The replica then stops, and keeps its log.
    /// </summary>
    string? LostIn(TImage snapshot, TImage committed) => null;
}

/// <summary>The binary form of a ledger's records and images. Every version can read what earlier versions wrote.</summary>
public interface ILedgerCodec<TRecord, TImage>
{
    /// <summary>
    /// The newest feature level that this version can read. When you add a new kind of record, raise this, and return the new level for such records from
    /// <see cref="LevelOf"/>. The leader writes them only once all replicas can read them.
    /// </summary>
    int Level => 1;

    /// <summary>The level of the oldest release that can run beside this one. Stored data of lower levels is read, and then raised.</summary>
    int OldestLevel => 1;

    /// <summary>The feature level that is needed to read a record.</summary>
    int LevelOf(TRecord record) => 1;

    /// <summary>Writes a record. The log stores its length.</summary>
    void WriteRecord(IBufferWriter<byte> to, TRecord record);

    /// <summary>Reads one record. Throws <see cref="InvalidDataException"/> for a kind that this version does not know.</summary>
    TRecord ReadRecord(ReadOnlySpan<byte> bytes);

    /// <summary>Writes a whole image as a snapshot.</summary>
    void WriteImage(IBufferWriter<byte> to, TImage image);

    /// <summary>Reads a snapshot. Throws <see cref="InvalidDataException"/> if it is not from this ledger.</summary>
    TImage ReadImage(ReadOnlySpan<byte> bytes);
}
