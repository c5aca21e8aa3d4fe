using Consensus;
using Kernel.Machines;

namespace Hosting.Ledgers;

/// <summary>The content of a replica's folder, read without changing it: for backups, and to start a new quorum if the majority is lost.</summary>
/// <param name="Entries">The offset after the last entry.</param>
/// <param name="Unconfirmed">The number of entries at the end that this replica did not know to be committed. The quorum may have committed some of them.</param>
public sealed record LedgerCopy(Guid Quorum, int NodeId, long Entries, long Unconfirmed)
{
    /// <summary>Whether the disk has lost entries that this replica has acknowledged.</summary>
    public bool LacksEntries { get; init; }

    /// <summary>The feature level of its log.</summary>
    public int Level { get; init; }

    /// <summary>Reads everything into a ledger. Returns null if the folder has no replica. Throws <see cref="InvalidDataException"/> if it is damaged.</summary>
    public static LedgerCopy? Read<TCommand, TRecord, TReply, TImage>(
        string folder, IImageLedger<TCommand, TRecord, TReply, TImage> ledger, ILedgerCodec<TRecord, TImage> codec)
    {
        if (!LedgerFolder.Exists(folder))
        {
            return null;
        }

        // Before the log, because a running replica raises the mark after it has written to the log.
        var acknowledged = OffsetMark.Read(folder, OffsetMark.Acknowledged);
        var stored = LogFile.ReadNewest(folder);
        if (!stored.Image.IsEmpty)
        {
            ledger.Return(codec.ReadImage(stored.Image.Span));
        }

        foreach (var entry in stored.Entries.Where(static e => e.Kind == EntryKind.Records))
        {
            LedgerPayload.Decode(codec, entry.Payload.Span).ForEach(ledger.Apply);
        }

        var identity = VoteFile.ReadIdentity(folder);
        var applied = OffsetMark.Read(folder, OffsetMark.Applied);
        return new LedgerCopy(identity.Quorum, identity.Key.Id, stored.End, Math.Max(0, stored.End - Math.Max(applied, stored.Start.Offset)))
        {
            LacksEntries = stored.End < acknowledged,
            Level = stored.NewestConfig.Level,
        };
    }
}
