using Federation.Core.Consumers;
using Kernel.Machines;

namespace Tests.Unit.GroupOperations;

/// <summary>Lag and status, from samples.</summary>
public sealed class GroupWatchTests
{
    private readonly WatchedCluster _cluster = new() { Members = { ["a"] = [0] } };

    [Fact]
    public void An_idle_topic_has_no_lag_however_old_its_last_record_is()
    {
        _cluster.Write(100);
        _cluster.Committed[0] = 100;
        _cluster.Run(3600);
        Assert.Equal(Lag.None, _cluster.Lag);

        // The first record after a quiet hour has not waited for an hour.
        _cluster.Write(1);
        _cluster.Run(3);
        Assert.Equal((LagStatus.Ok, 1, 2), (_cluster.Lag.Status, _cluster.Lag.Records, _cluster.Lag.Seconds));
    }

    [Fact]
    public void A_group_that_commits_every_five_seconds_stays_within_the_limits_and_no_record_is_read_for_it()
    {
        var second = 0;
        _cluster.Run();
        for (var i = 0; i < 300; i++)
        {
            _cluster.Write(1000);
            _cluster.Committed[0] = ++second % 5 == 0 ? _cluster.Logs[0]!.End - 10 : _cluster.Committed[0];
            _cluster.Run();
            Assert.Equal((LagStatus.Ok, false), (_cluster.Lag.Status, LagLimits.Default.AreExceededBy(_cluster.Lag)));
        }

        Assert.Equal(0, _cluster.Reads);
    }

    [Fact]
    public void The_marker_at_the_end_of_an_idle_topic_is_no_lag()
    {
        _cluster.Write(11);
        (_cluster.Committed[0], _cluster.Read) = (10, static _ => new(11, null, 0));
        _cluster.Run(100);
        Assert.Equal((Lag.None, 1), (_cluster.Lag, _cluster.Reads));

        _cluster.Read = static offset => new(offset, -1, 100);
        _cluster.Write(5);
        _cluster.Run(21);
        Assert.Equal((5, 20), (_cluster.Lag.Records, _cluster.Lag.Seconds));
    }

    [Fact]
    public void Records_from_before_the_first_sample_have_the_age_of_their_timestamps()
    {
        var writtenMs = _cluster.Now.WallMs - 600_000;
        _cluster.Write(10);
        _cluster.Read = offset => new(offset, writtenMs, 100);
        _cluster.Run(5);
        Assert.Equal((605, 1), (_cluster.Lag.Seconds, _cluster.Reads));
    }

    [Theory]
    [InlineData(-86_400_000)]
    [InlineData(86_400_000)]
    public void A_wrong_timestamp_does_not_change_the_age_of_a_record_that_was_seen_to_arrive(long errorMs)
    {
        _cluster.Run();
        var stampedMs = _cluster.Now.WallMs + errorMs;
        _cluster.Write(10);
        _cluster.Read = offset => new(offset, stampedMs, 100);
        _cluster.Run(21);
        Assert.InRange(_cluster.Lag.Seconds, 20, 21);
    }

    [Fact]
    public void A_slow_group_falls_behind_and_a_fast_one_catches_up()
    {
        _cluster.Run();
        _cluster.Run(90, () => Move(written: 100, read: 50));
        Assert.Equal((LagStatus.FallingBehind, 4500, null), (_cluster.Lag.Status, _cluster.Lag.Records, _cluster.Lag.CatchUpSeconds));
        Assert.InRange(_cluster.Lag.Seconds, 40, 46);

        _cluster.Limits = new(null, 120);
        Assert.Equal(LagStatus.Ok, _cluster.Lag.Status);

        _cluster.Limits = LagLimits.Default;
        _cluster.Run(60, () => Move(written: 100, read: 125));
        Assert.Equal((LagStatus.Ok, 3000, 120), (_cluster.Lag.Status, _cluster.Lag.Records, _cluster.Lag.CatchUpSeconds));
    }

    [Fact]
    public void A_group_that_does_not_commit_is_stalled_with_members_and_stopped_without()
    {
        _cluster.Run();
        _cluster.Write(1);
        _cluster.Run(30);
        Assert.NotEqual(LagStatus.Stalled, _cluster.Lag.Status);
        _cluster.Run();
        Assert.Equal(LagStatus.Stalled, _cluster.Lag.Status);

        _cluster.Members.Clear();
        _cluster.Run();
        Assert.Equal(LagStatus.Stopped, _cluster.Lag.Status);
    }

    [Fact]
    public void A_client_that_commits_without_being_a_member_is_not_stopped_until_it_ends()
    {
        _cluster.Members.Clear();
        _cluster.Write(10);
        _cluster.Run(10, () => Move(written: 10, read: 10));
        Assert.Equal(LagStatus.Ok, _cluster.Lag.Status);
        _cluster.Run(30);
        Assert.Equal(LagStatus.Stopped, _cluster.Lag.Status);
    }

    [Fact]
    public void A_group_is_rewound_until_it_is_back_where_it_was()
    {
        Move(written: 100, read: 80);
        _cluster.Run();
        _cluster.Committed[0] = 20;
        _cluster.Run(5, () => Move(written: 0, read: 10));
        Assert.Equal(LagStatus.Rewound, _cluster.Lag.Status);
        _cluster.Run(1, () => Move(written: 0, read: 10));
        Assert.Equal(LagStatus.Ok, _cluster.Lag.Status);
    }

    [Fact]
    public void Retention_is_forecast_by_age_and_by_size_and_the_earlier_one_counts()
    {
        var writtenMs = _cluster.Now.WallMs - 600_000;
        (_cluster.Logs[0], _cluster.Read) = (new(0, 1000), offset => new(offset, writtenMs, 100));
        _cluster.Run();
        Assert.Null(_cluster.Lag.RetentionSeconds);

        _cluster.Logs[0] = _cluster.Logs[0]! with { RetentionMs = 3_600_000, RetentionBytes = 1_000_000 };
        _cluster.Run();
        Assert.Equal(3600 - 602, _cluster.Lag.RetentionSeconds);

        // 10,000 records fit, 8,000 are unread, and 100 arrive in each second.
        _cluster.Run(70, () => _cluster.Write(100));
        Assert.Equal(20, _cluster.Lag.RetentionSeconds);
    }

    [Fact]
    public void Deleted_records_are_counted_apart_from_the_lag()
    {
        (_cluster.Logs[0], _cluster.Committed[0]) = (new(70, 100), 20);
        _cluster.Run();
        Assert.Equal((30, 50), (_cluster.Lag.Records, _cluster.Lag.DeletedRecords));
    }

    [Fact]
    public void A_share_group_has_the_lag_that_its_broker_counts()
    {
        var share = new WatchedCluster { Type = GroupType.Share, ShareLag = 3 };
        share.Write(100);
        share.Run();
        Assert.Equal(3, share.Lag.Records);
    }

    [Fact]
    public void A_partition_without_a_leader_has_no_lag_rather_than_none()
    {
        _cluster.Logs[0] = null;
        _cluster.Run();
        Assert.Equal((-1, null), (_cluster.Described.Partitions[0].End, _cluster.Described.Partitions[0].Lag));
    }

    [Fact]
    public void Arrival_times_need_little_memory_and_always_include_the_true_time()
    {
        var (random, times, arrivals, now) = (new Random(RandomSeed.Choose()), new ArrivalTimes(), new List<Instant>(), default(Instant));
        times.Add(0, now);
        for (var i = 0; i < 5000; i++)
        {
            now += TimeSpan.FromSeconds(random.Next(100) == 0 ? 100 : 1);
            arrivals.AddRange(Enumerable.Repeat(now, random.Next(3)));
            times.Add(arrivals.Count, now);
        }

        Assert.InRange(times.Count, 2, ArrivalTimes.MaxIntervals);
        foreach (var (offset, arrived) in arrivals.Index())
        {
            var (least, most) = times.AgeOf(offset, now);
            Assert.InRange((now - arrived).TotalSeconds, least, most);
            Assert.InRange(most, 0, (2 * least) + 200);
        }
    }

    private void Move(long written, long read)
    {
        _cluster.Write(written);
        _cluster.Committed[0] += read;
    }
}
