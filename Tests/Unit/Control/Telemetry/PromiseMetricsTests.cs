using System.Diagnostics;
using Broker.Node.Cluster;
using Broker.Node.Partitions;
using Federation.Core.Mirroring;
using Hosting;
using Kernel.Machines;

namespace Tests.Unit.Telemetry;

/// <summary>The measurements behind the alerts for the promises.</summary>
public sealed class PromiseMetricsTests
{
    [Fact]
    public void A_duration_counts_in_all_buckets_from_its_bound_on()
    {
        var (histogram, text) = (new DurationHistogram(10, 5000), new StringWriter());
        Array.ForEach([10, 11, 9000], (int ms) => histogram.Add(TimeSpan.FromMilliseconds(ms)));
        histogram.WriteSamples(new(text, "region=\"eu\""), "t", ("to", "us"));
        Assert.Equal(
            """
            t_bucket{region="eu",to="us",le="0.01"} 1
            t_bucket{region="eu",to="us",le="5"} 2
            t_bucket{region="eu",to="us",le="+Inf"} 3
            t_sum{region="eu",to="us"} 9.021
            t_count{region="eu",to="us"} 3

            """,
            text.ToString());
    }

    [Fact]
    public void A_batch_is_timed_until_it_is_committed_and_only_for_consumers_that_were_at_the_end()
    {
        var (probe, second) = (new DeliveryProbe(), Stopwatch.Frequency);
        Assert.True(probe.IsDue(highWatermark: 5, now: 0));
        probe.Note(offset: 7, highWatermark: 5, at: 0);
        Assert.Equal((false, false, true), (probe.IsDue(7, 9 * second), probe.IsDue(8, second / 100), probe.IsDue(8, second)));

        Assert.Equal(TimeSpan.FromSeconds(2), probe.AgeIn(fetchOffset: 5, end: 8, 2 * second));
        Assert.Equal((null, null, null), (probe.AgeIn(4, 8, second), probe.AgeIn(5, 7, second), probe.AgeIn(8, 9, second)));
    }

    [Fact]
    public void An_election_begins_at_the_last_heartbeat_or_when_the_other_controller_was_last_known()
    {
        var elections = new ElectionTimes(new Instant(1));
        elections.NoteHeartbeat(2, new(5));
        Assert.Equal((new Instant(5), new Instant(1)), (elections.LastSignOf(2), elections.LastSignOf(3)));

        // A heartbeat from an earlier term says nothing about the broker's loss.
        elections.NoteOtherController(new(900));
        Assert.Equal(new Instant(900), elections.LastSignOf(2));
    }

    [Fact]
    public void An_acknowledgement_has_the_age_of_the_oldest_commit_that_it_confirms()
    {
        var marks = new LagMarks();
        marks.Add(end: 10, atMs: 100);
        marks.Add(end: 20, atMs: 200);
        Assert.Equal<long?>([null, 100, 100], [marks.OldestMsUpTo(9), marks.OldestMsUpTo(10), marks.OldestMsUpTo(20)]);
    }
}
