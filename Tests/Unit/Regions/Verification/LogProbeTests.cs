using Federation.Control.Verification;
using Federation.Core.ApacheKafka;
using Federation.Core.Verification;
using Protocol.Wire.Records;
using Tests.Unit.Cleaning;

namespace Tests.Unit.Verification;

/// <summary>The home has a marker at the offset 89. A mirror has a record there, such as a late write, or another marker.</summary>
public sealed class LogProbeTests
{
    private const long Offset = 89;

    [Theory]
    [InlineData(GapMarkers.RecordsProducerId, Offset, false)]
    [InlineData(7, Offset, false)]
    [InlineData(GapMarkers.RecordsProducerId + 1, Offset, null)]
    [InlineData(7, Offset + 1, null)]
    public void Compaction_or_an_abort_explains_only_a_gap_or_its_filler(long producerId, long markerOffset, bool? isEqual)
    {
        var home = Marker(producerId, isCommit: false, markerOffset);
        var mirror = LogProbe.Of(CompactedLog.Batch("a=1", Offset), Offset, withRecord: true);
        Assert.Equal((isEqual, isEqual), (mirror.HasRecordOf(home, isCompacted: true), home.HasRecordOf(mirror, isCompacted: true)));

        mirror = LogProbe.Of(MemoryLog.Batch(Offset, 1, transaction: 9), Offset, withRecord: true);
        Assert.Equal((isEqual, isEqual), (mirror.HasRecordOf(home, isCompacted: false), home.HasRecordOf(mirror, isCompacted: false)));
    }

    /// <summary>The former home has committed a transaction, which was open in the new home at the failover.</summary>
    [Theory]
    [InlineData(7, false, Offset, false)]
    [InlineData(7, true, Offset, null)]
    [InlineData(7, false, Offset + 1, null)]
    [InlineData(GapMarkers.RecordsProducerId + 1, false, Offset, null)]
    public void A_commit_differs_from_an_abort_but_not_from_a_filler(long producerId, bool isCommit, long markerOffset, bool? isEqual)
    {
        var (mirror, home) = (Marker(7, isCommit: true, Offset), Marker(producerId, isCommit, markerOffset));
        Assert.Equal((isEqual, isEqual), (mirror.HasRecordOf(home, isCompacted: false), home.HasRecordOf(mirror, isCompacted: true)));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [InlineData(null)]
    public void Another_region_learns_the_kind_of_a_marker(bool? isCommit)
    {
        var probe = Marker(7, isCommit: true, Offset) with { IsCommit = isCommit };
        Assert.Equal(probe, DigestCodec.Read(DigestCodec.Write(probe)));
    }

    [Fact]
    public void Another_region_learns_that_a_log_has_no_batch_at_an_offset()
    {
        var probe = LogProbe.Of([], Offset, withRecord: true);
        Assert.Equal(probe, DigestCodec.Read(DigestCodec.Write(probe)));
    }

    private static LogProbe Marker(long producerId, bool isCommit, long offset)
    {
        var marker = new TransactionMarker(isCommit, CoordinatorEpoch: 0).ToBatch(producerId, 1, 1_000);
        RecordBatch.PatchOffsets(marker, offset, 0);
        return LogProbe.Of(marker, Offset, withRecord: true);
    }
}
