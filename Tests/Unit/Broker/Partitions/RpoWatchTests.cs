using Broker.Core.Configs;
using Broker.Core.Replication;
using Kernel.Machines;

namespace Tests.Unit.Partitions;

/// <summary>When producers to a topic with rpo.max get their acknowledgements. Offsets are ends, so each record below 7 has the end 7 or less.</summary>
public class RpoWatchTests
{
    private static Instant At(double seconds) => new(TimeSpan.FromSeconds(seconds).Ticks);

    private static RpoWatch Watch(int maxSeconds, int regions = 1, long logEnd = 0) => new(new Rpo(TimeSpan.FromSeconds(maxSeconds), regions), logEnd, At(0));

    [Fact]
    public void A_new_region_counts_after_any_number_of_removed_ones()
    {
        var watch = Watch(0);
        for (var end = 1; end <= 200; end++)
        {
            watch.Appended(end, At(1));
            watch.Copied($"region-{end}", end, At(1));
            Assert.Equal(end, watch.AcknowledgedEnd(At(1)));
        }
    }

    [Fact]
    public void With_a_maximum_of_0_every_record_waits_for_as_many_regions_as_it_needs()
    {
        var watch = Watch(0, regions: 2);
        watch.Appended(7, At(1));
        Assert.Equal(0, watch.AcknowledgedEnd(At(1)));
        watch.Copied("us", 7, At(2));
        Assert.Equal(0, watch.AcknowledgedEnd(At(2)));
        watch.Copied("ap", 5, At(2));
        Assert.Equal(5, watch.AcknowledgedEnd(At(2)));
        watch.Copied("ap", 9, At(3));
        Assert.Equal(7, watch.AcknowledgedEnd(At(3)));
        Assert.Equal(TimeSpan.Zero, watch.Pause(At(3)));
    }

    [Fact]
    public void Producers_pause_from_half_of_the_maximum_on_and_wait_at_the_maximum()
    {
        var watch = Watch(4);
        watch.Appended(1, At(10));
        watch.Appended(2, At(13));
        Assert.Equal((long.MaxValue, TimeSpan.Zero), (watch.AcknowledgedEnd(At(12)), watch.Pause(At(12))));
        Assert.Equal((long.MaxValue, TimeSpan.FromSeconds(0.5)), (watch.AcknowledgedEnd(At(12.5)), watch.Pause(At(12.5))));
        Assert.Equal((0, TimeSpan.FromSeconds(1)), (watch.AcknowledgedEnd(At(14)), watch.Pause(At(14))));

        // The oldest missing record is now the one that was appended at 13 s.
        watch.Copied("us", 1, At(14));
        Assert.Equal((long.MaxValue, TimeSpan.Zero), (watch.AcknowledgedEnd(At(14)), watch.Pause(At(14))));
        watch.Copied("us", 2, At(15));
        Assert.Equal(TimeSpan.Zero, watch.Age(At(99)));
    }

    [Fact]
    public void However_many_records_are_missing_the_oldest_counts()
    {
        var watch = Watch(4);
        for (var i = 1; i <= 10_000; i++)
        {
            watch.Appended(i, At(i / 1000.0));
        }

        Assert.Equal(At(10) - At(0.001), watch.Age(At(10)));
        watch.Copied("us", 9999, At(10));
        Assert.True(watch.Age(At(10)) > TimeSpan.Zero);
        watch.Copied("us", 10_000, At(10));
        Assert.Equal(TimeSpan.Zero, watch.Age(At(10)));
    }

    [Fact]
    public void What_a_new_leader_finds_in_its_log_counts_as_missing_until_a_region_has_it()
    {
        var watch = Watch(4, logEnd: 7);
        Assert.Equal(0, watch.AcknowledgedEnd(At(4)));
        watch.Copied("us", 7, At(5));
        Assert.Equal(long.MaxValue, watch.AcknowledgedEnd(At(5)));
    }

    [Fact]
    public void After_a_producer_gave_up_new_records_are_refused_until_the_old_ones_are_copied()
    {
        var watch = Watch(0);
        watch.GiveUp();
        Assert.False(watch.IsRefusing);
        watch.Appended(7, At(1));
        watch.GiveUp();
        watch.Copied("us", 6, At(2));
        Assert.True(watch.IsRefusing);
        Assert.Contains("rpo.max is 0 s", watch.Explain(At(2)), StringComparison.Ordinal);
        watch.Copied("us", 7, At(3));
        Assert.False(watch.IsRefusing);
    }

    [Fact]
    public void A_region_that_has_to_copy_the_topic_again_lacks_its_records()
    {
        var watch = Watch(4);
        watch.Appended(7, At(1));
        watch.Copied("us", 7, At(1));
        watch.Copied("us", 0, At(2));
        Assert.Equal((TimeSpan.FromSeconds(4), 0), (watch.Age(At(6)), watch.AcknowledgedEnd(At(6))));
    }
}
