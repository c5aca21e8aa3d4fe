using Federation.Core.ApacheKafka;
using Federation.Core.Verification;
using Protocol.Wire.Records;
using Tests.Unit.Cleaning;

namespace Tests.Unit.Verification;

/// <summary>A mirror has a record at the offset 89, such as a late write to a former home. The home has a marker.</summary>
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
        var marker = new TransactionMarker(IsCommit: false, CoordinatorEpoch: 0).ToBatch(producerId, 1, 1_000);
        RecordBatch.PatchOffsets(marker, markerOffset, 0);
        var home = LogProbe.Of(marker, Offset, withRecord: true);
        var mirror = LogProbe.Of(CompactedLog.Batch("a=1", Offset), Offset, withRecord: true);
        Assert.Equal((isEqual, isEqual), (mirror.HasRecordOf(home, isCompacted: true), home.HasRecordOf(mirror, isCompacted: true)));

        mirror = LogProbe.Of(MemoryLog.Batch(Offset, 1, transaction: 9), Offset, withRecord: true);
        Assert.Equal((isEqual, isEqual), (mirror.HasRecordOf(home, isCompacted: false), home.HasRecordOf(mirror, isCompacted: false)));
    }
}
