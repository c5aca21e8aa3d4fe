using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire.Records;

namespace Federation.Core.Verification;

/// <summary>Asks a region what its replica has at an offset.</summary>
/// <param name="WithRecord">Also asks for <see cref="LogProbe.Record"/>.</param>
internal sealed record ProbeLog(RegionId Region, FederatedTopic Topic, int Partition, long Offset, bool WithRecord = false)
    : RegionCall.Of<LogProbe>;

/// <summary>
/// The digests of what a log has at one offset. Unlike a <see cref="LogDigest"/>, it covers open and aborted transactions, and trusts
/// checksums: a damaged batch is no fork.
/// </summary>
/// <param name="From">The offset, or the higher log start offset if the records there were deleted.</param>
/// <param name="Batch">The batch with the offset, or the next one. Null if the log ends before the offset, or starts after it.</param>
/// <param name="Record">Null if the offset has a marker or no record, or if the record was not asked for.</param>
/// <param name="IsInTransaction">Whether the record belongs to a transaction.</param>
internal readonly record struct LogProbe(long From, BatchDigest? Batch, RecordDigest? Record = null, bool IsInTransaction = false)
{
    /// <summary>Whether <see cref="Batch"/> commits or aborts. Null if it is no marker.</summary>
    public bool? IsCommit { get; init; }

    /// <summary>Throws <see cref="InvalidDataException"/> if the record is asked for, and its batch cannot be read.</summary>
    /// <param name="batches">What a read at <paramref name="offset"/> has returned.</param>
    public static LogProbe Of(ReadOnlySpan<byte> batches, long offset, bool withRecord)
    {
        var walk = new RecordBatchReader(batches);
        if (!walk.MoveNext())
        {
            return new(offset, null);
        }

        var origin = (walk.Header.PartitionLeaderEpoch, walk.Header.ProducerId, walk.Header.BaseSequence);
        var probe = new LogProbe(offset, BatchDigest.Of(walk.Header) with { Origin = origin })
        {
            IsCommit = TransactionMarker.TryRead(walk.Current, out var marker) ? marker.IsCommit : null,
        };
        for (var goesOn = withRecord; goesOn && walk.Header.BaseOffset <= offset; goesOn = walk.MoveNext())
        {
            if (walk.Header.NextOffset > offset && !walk.Header.IsControl)
            {
                return probe with { Record = Find(walk.Current, offset), IsInTransaction = walk.Header.IsTransactional };
            }
        }

        return probe;
    }

    /// <summary>
    /// Whether both logs have the same record. Null if the offset does not show whether the logs are equal: neither has a record there, or
    /// compaction or an aborted transaction can explain why only one has. False if one log commits there and the other aborts.
    /// </summary>
    public bool? HasRecordOf(LogProbe other, bool isCompacted)
    {
        if (Record is not null && other.Record is not null)
        {
            return Record == other.Record;
        }

        // The records before the markers may be equal, but consumers get them from only one of the logs.
        if (HasOwnMarker() && other.HasOwnMarker() && (IsCommit, other.IsCommit) is (true, false) or (false, true))
        {
            return false;
        }

        var (only, without) = Record is null ? (other, this) : (this, other);
        var mayBeLeftOut = (isCompacted || only.IsInTransaction) && !without.HasOwnMarker();
        return mayBeLeftOut || only.Record is null ? null : false;
    }

    /// <summary>
    /// Whether the offset has never had a record, because it has a transaction's marker, or the one with which a new home fences links.
    /// Only markers have a producer and no sequence. Those with which a link fills gaps may replace compacted or aborted records.
    /// </summary>
    private bool HasOwnMarker() => Batch is { Origin: (_, >= 0 and var producerId, -1) } batch && batch.BaseOffset == From
        && (producerId == GapMarkers.RecordsProducerId || !GapMarkers.IsOfLink(producerId));

    private static RecordDigest? Find(ReadOnlySpan<byte> batch, long offset)
    {
        using var record = new RecordReader(batch);
        while (record.MoveNext())
        {
            if (record.Offset == offset)
            {
                return RecordDigest.Of(record, headers: new());
            }
        }

        var first = new RecordBatchHeader(batch).BaseOffset;
        return record.IsMalformed ? throw new InvalidDataException($"the batch at offset {first} is damaged") : null;
    }
}
