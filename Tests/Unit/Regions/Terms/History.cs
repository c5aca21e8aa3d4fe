using Kernel.Ids;
using Protocol.Wire;

namespace Tests.Unit.Terms;

/// <summary>A log, by its last record.</summary>
/// <param name="Id">No two writes have the same.</param>
internal sealed record Log(Log? Before, int Id, int Epoch)
{
    public int End => EndOf(Before) + 1;

    public static int EndOf(Log? log) => log?.End ?? 0;

    /// <summary>The log without the records from an offset on.</summary>
    public static Log? Cut(Log? log, long end) => EndOf(log) > end ? Cut(log!.Before, end) : log;

    /// <summary>The first offset at which two logs differ, or the end of the shorter one.</summary>
    public static int Shared(Log? one, Log? other) => Enumerable.Range(0, Math.Min(EndOf(one), EndOf(other)))
        .TakeWhile(offset => Cut(one, offset + 1)!.Id == Cut(other, offset + 1)!.Id).Count();
}

/// <summary>A region's cluster, and what its gateway knows.</summary>
/// <param name="Elections">The leader epoch in the cluster's metadata.</param>
internal sealed record Region(RegionId Id, bool IsKafka, Log? Log, int Elections, bool AcceptsWrites, LedgerState Gateway)
{
    /// <summary>Apache Kafka has deleted the log with its fork, and the ledger does not know the new one yet.</summary>
    public bool IsDeleted { get; init; }

    /// <summary>The fencing epoch in which our brokers have last truncated the log. They may know a later one.</summary>
    public long FencingEpoch { get; init; }

    /// <summary>Our brokers announce the epoch of a copied log if that is higher.</summary>
    public int LeaderEpoch => Math.Max(Elections, Log?.Epoch ?? 0);

    public int End => Log.EndOf(Log);

    /// <summary>The broker's check of the epoch that a client knows (KIP-320).</summary>
    public ErrorCode Check(int known) => known == -1 || known == LeaderEpoch ? ErrorCode.None
        : known < LeaderEpoch ? ErrorCode.FencedLeaderEpoch : ErrorCode.UnknownLeaderEpoch;

    /// <summary>Whether the broker refuses OffsetForLeaderEpoch, because the gateway's ledger is older than the cluster.</summary>
    public bool Refuses(int epoch) => HomeEpochs.IsLabel(epoch) && HomeEpochs.IsOutdated(epoch, FencingEpoch);

    /// <summary>The broker's answer to OffsetForLeaderEpoch (KIP-101).</summary>
    public (int Epoch, long Offset) EndOf(int epoch)
    {
        var (last, end) = (Log, End);
        while (last?.Epoch > epoch)
        {
            (last, end) = (last.Before, end - 1);
        }

        return epoch < 0 || epoch > LeaderEpoch ? (-1, -1) : (last?.Epoch ?? epoch, end);
    }
}

/// <summary>A consumer that behaves as the Java client does, with auto.offset.reset=latest.</summary>
/// <param name="Leader">The highest leader epoch that it has seen.</param>
/// <param name="Seen">One bit for each record that it has got.</param>
internal sealed record Consumer(int Region, long Position, int LastEpoch, int Leader, int Seen)
{
    /// <summary>Its last fetch was out of range.</summary>
    public bool Resets { get; init; }

    /// <summary>It has not checked its position with this leader yet.</summary>
    public bool Validates { get; init; }
}

/// <summary>How many more steps of each kind a history may have.</summary>
internal readonly record struct Budget(int Writes, int Homes, int Switches, int Elections, int DirectWrites);

/// <summary>One state of two regions, the ledger and a consumer.</summary>
internal sealed record History(LedgerState Ledger, Region First, Region Second, Consumer Consumer, Budget Left)
{
    /// <summary>Whether a log may have had records that the topic lacks, or a gateway has served some with an old ledger.</summary>
    public bool MayGoBack { get; init; }

    public int Home => Ledger.Topic.Home == First.Id ? 0 : 1;

    public Region this[int index] => index == 0 ? First : Second;

    public History With(int index, Region region) => index == 0 ? this with { First = region } : this with { Second = region };
}
