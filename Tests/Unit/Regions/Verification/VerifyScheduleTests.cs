using Federation.Core.Homes;
using Federation.Core.Verification;
using Kernel.Machines;
using static Tests.Unit.Verification.MemoryLog;

namespace Tests.Unit.Verification;

/// <summary>Which partitions the background run compares, and when it raises a finding.</summary>
public sealed class VerifyScheduleTests
{
    private readonly FederationLedger _ledger = new();
    private readonly VerifySchedule _schedule = new(new("us"));
    private readonly MemoryLog _home = new(Pairs(10));
    private readonly MemoryLog _mirror = new(Pairs(10));
    private Instant _now;

    public VerifyScheduleTests()
    {
        _ledger.Apply(new FederationRecord.TopicCreated("demo", "t", 1, "eu", ["us"], 1, new Dictionary<string, string>()));
        _ledger.Apply(new FederationRecord.HomeMade("demo", "t", Guid.NewGuid()));
    }

    [Fact]
    public void The_pause_after_new_records_follows_the_configured_rate()
    {
        var turn = Compare(_home, _mirror, new LogComparison("demo.t", 0));
        var slow = new VerifySchedule(new("us")) { MaxRate = 10 };
        Assert.Equal(0.1 + (turn.ReadBytes / 20.0), slow.PauseAfter(turn, TimeSpan.Zero, isNew: true).TotalSeconds, precision: 3);
    }

    [Fact]
    public void A_partition_continues_where_its_turn_has_ended_and_rests_when_it_is_equal()
    {
        var (topic, _, _) = Assert.Single(_schedule.Due(_ledger.Image, _now));
        var turn = new LogComparison("demo.t", 0, rangeBytes: 1);
        _schedule.Note(topic, 0, Compare(_home, _mirror, turn, () => turn.Next > 0), _now);
        Assert.Equal(2, Turn(TimeSpan.Zero));
        Assert.Empty(_schedule.Due(_ledger.Image, _now + VerifySchedule.Retry));
        Assert.Equal(0, Turn(VerifySchedule.Rest));
    }

    [Fact]
    public void A_difference_is_a_finding_from_its_second_sighting_until_it_is_repaired()
    {
        _mirror.Batches[4] = Batch(8, 2, value: 1);
        Turn(TimeSpan.Zero);
        Assert.Empty(_schedule.Findings(_ledger.Image));
        Assert.Equal(8, Turn(VerifySchedule.Retry));
        var finding = Assert.Single(_schedule.Findings(_ledger.Image));
        Assert.Equal(("mirror-differs", "mirror of demo.t-0 from eu: eu and us have different records at offset 8"), (finding.Code, finding.Evidence));

        var failed = new LogComparison("demo.t", 0);
        failed.Fail("eu does not answer");
        _schedule.Note(_ledger.Image.Topics["demo.t"], 0, failed, _now);
        Assert.Single(_schedule.Findings(_ledger.Image));

        _mirror.Batches[4] = Batch(8, 2);
        Turn(VerifySchedule.Retry);
        Assert.Empty(_schedule.Findings(_ledger.Image));
    }

    [Fact]
    public void A_topic_whose_home_moves_is_not_compared()
    {
        _ledger.Apply(new FederationRecord.MoveBegun("demo", "t", "us", 0));
        Assert.Empty(_schedule.Due(_ledger.Image, _now));
    }

    /// <summary>Returns the offset at which the turn began.</summary>
    private long Turn(TimeSpan after)
    {
        _now += after;
        var (topic, partition, from) = Assert.Single(_schedule.Due(_ledger.Image, _now));
        _schedule.Note(topic, partition, Compare(_home, _mirror, new(topic.ClusterName, partition, from)), _now);
        return from;
    }
}
