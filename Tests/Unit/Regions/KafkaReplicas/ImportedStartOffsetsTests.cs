using Federation.Core.ApacheKafka;
using Federation.Core.Groups;
using Federation.Mirror.Groups;

namespace Tests.Unit.KafkaReplicas;

public sealed class ImportedStartOffsetsTests
{
    private readonly ImportedStartOffsets _rules = new(startedMs: 1000);

    [Theory]
    [InlineData(-1, 100, 50L)]
    [InlineData(20, 100, 50L)]
    [InlineData(20, 30, 30L)]
    [InlineData(30, 30, null)]
    [InlineData(50, 100, null)]
    [InlineData(80, 100, null)]
    public void An_old_offset_only_raises_the_present_one_and_never_beyond_the_replica(long present, long end, long? stored) =>
        Assert.Equal(stored, _rules.Decide(At(50, timeMs: 500), present, end));

    [Fact]
    public void A_reset_in_the_other_region_lowers_it()
    {
        Assert.Equal(10, _rules.Decide(At(10, timeMs: 2000), present: 50, end: 100));
        _rules.Settle(At(50, timeMs: 2000), storedMs: 3000);
        Assert.Null(_rules.Decide(At(10, timeMs: 2500), present: 50, end: 100));
        Assert.Equal(10, _rules.Decide(At(10, timeMs: 4000), present: 50, end: 100));
    }

    [Fact]
    public void Offsets_that_return_from_the_other_region_do_not_set_the_group_back()
    {
        _rules.Settle(At(70, timeMs: 2000), storedMs: null);
        Assert.Null(_rules.Decide(At(80, timeMs: 3000), present: 100, end: 100));
    }

    [Fact]
    public void An_offset_that_a_link_has_stored_does_not_go_back_and_undo_a_reset()
    {
        var stored = new StoredStartOffsets();
        Assert.False(stored.IsEcho(At(25, timeMs: -1)));
        stored.Note(At(25, timeMs: 1000));
        stored.Note(At(5, timeMs: 2000));
        Assert.True(stored.IsEcho(At(25, timeMs: -1)));

        // These are the work of the group's members on Kafka.
        Assert.False(stored.IsEcho(At(26, timeMs: -1)));
        Assert.False(stored.IsEcho(At(20, timeMs: 3000)));
    }

    private static GroupCommit At(long offset, long timeMs) =>
        new("demo.workers", "demo.jobs", 0, offset, -1, "", timeMs) { IsShare = true };
}
