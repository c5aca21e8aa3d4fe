using System.Buffers;
using Hosting.Ledgers;
using Kernel.Machines;

namespace Tests.Simulation.Scale;

/// <summary>The leader of a ledger and one follower, which gets the records as the bytes of the production codec. The quorum has a simulation of its own.</summary>
internal sealed class LedgerPair<TCommand, TRecord, TReply, TImage>(
    Func<IImageLedger<TCommand, TRecord, TReply, TImage>> create, ILedgerCodec<TRecord, TImage> codec)
{
    public IImageLedger<TCommand, TRecord, TReply, TImage> Leader { get; } = create();

    public IImageLedger<TCommand, TRecord, TReply, TImage> Follower { get; } = create();

    /// <summary>The records in the log.</summary>
    public long Records { get; private set; }

    public int LargestEntryBytes { get; private set; }

    /// <summary>Decides a command on the leader. The entry is empty if the command changes nothing.</summary>
    public (TReply Reply, byte[] Entry) Decide(TCommand command, Now now)
    {
        var (records, reply) = Leader.Decide(command, now);
        var entry = LedgerPayload.Encode(codec, records);
        Leader.ApplyAll(records);
        (Records, LargestEntryBytes) = (Records + records.Count, Math.Max(LargestEntryBytes, entry.Length));
        return (reply, entry);
    }

    /// <summary>Applies an entry on the follower, and returns its records.</summary>
    public List<TRecord> Follow(byte[] entry)
    {
        var records = LedgerPayload.Decode(codec, entry);
        Follower.ApplyAll(records);
        return records;
    }

    public ReadOnlyMemory<byte> WriteSnapshot(TImage image)
    {
        var bytes = new ArrayBufferWriter<byte>();
        codec.WriteImage(bytes, image);
        return bytes.WrittenMemory;
    }

    public TImage ReadSnapshot(ReadOnlyMemory<byte> snapshot) => codec.ReadImage(snapshot.Span);
}
