using Broker.Core.Configs;
using Broker.Core.Sharing;
using CsCheck;
using Protocol.Wire.Codec;

namespace Tests.Unit.Sharing;

public class ShareParsersTests
{
    [Fact]
    public void Acknowledgements_are_refused_or_give_each_offset_its_type()
        => Gen.Select(Gen.Long[-1, 12], Gen.Long[-1, 3], Gen.SByte[-1, 5].List[0, 3], static (first, more, types) => (First: first, Last: first + more, Types: types)).Array[0, 3].Sample(
            static batches =>
            {
                if (Acknowledgement.Read(batches, mayRenew: true, out var read) is null)
                {
                    var sent = batches.SelectMany(static batch => Offsets(batch.First, batch.Last).Select((offset, i) => (offset, batch.Types[batch.Types.Count == 1 ? 0 : i]))).ToList();
                    Assert.Equal(sent, read.SelectMany(static ack => Offsets(ack.First, ack.Last).Select(offset => (offset, (sbyte)ack.Type))));
                    Assert.Equal(sent.DistinctBy(static one => one.offset).Order(), sent);
                }
            },
            iter: 10_000);

    [Fact]
    public void A_damaged_state_is_refused_or_has_runs_in_order() => Gen.Select(Gen.Int[0, 1000], Gen.Byte).Sample(
        static (at, value) =>
        {
            var state = new ShareState(7, 3, [new(0, 4, RecordState.Abandoned, 2), new(5, 5, RecordState.Rejected, 1), new(9, 20, RecordState.Done, 0)]);
            var bytes = state.Encode();
            Assert.Equal(state.Runs, ShareState.Decode(bytes).Runs);
            bytes[at % bytes.Length] = value;
            try
            {
                var bounds = ShareState.Decode(bytes).Runs.SelectMany(static run => new[] { run.First, run.Last }).ToList();
                Assert.Equal(bounds.Order(), bounds);
            }
            catch (WireFormatException)
            {
                // The only way in which reading may fail.
            }
        },
        iter: 2000);

    [Theory]
    [InlineData("by_duration:PT12H", 43_200_000L)]
    [InlineData("by_duration:P1DT1M0.5S", 86_460_500L)]
    [InlineData("by_duration:P", null)]
    [InlineData("by_duration:PT-1S", null)]
    [InlineData("by_duration:PT1S1H", null)]
    [InlineData("by_duration:PT1", null)]
    public void A_group_may_begin_some_time_ago(string value, long? ms) => Assert.Equal(ms, OffsetResetDuration.Read(value));

    [Fact]
    public void No_text_is_a_negative_duration()
        => Gen.String[Gen.Char["DTHMS.0199999-x"], 0, 30].Sample(static text => OffsetResetDuration.Read($"by_duration:P{text}") is null or >= 0, iter: 10_000);

    private static IEnumerable<long> Offsets(long first, long last) => Enumerable.Range((int)first, (int)(last - first + 1)).Select(static offset => (long)offset);
}
