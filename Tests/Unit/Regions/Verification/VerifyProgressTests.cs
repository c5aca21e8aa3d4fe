using Federation.Core.Homes;
using Federation.Core.Verification;
using Kernel.Machines;
using static Tests.Unit.Verification.MemoryLog;

namespace Tests.Unit.Verification;

/// <summary>The background comparison of new records, its rate, and what it keeps across a restart. Time is virtual.</summary>
public sealed class VerifyProgressTests
{
    private readonly MemoryLog _home = new(Pairs(10));
    private readonly MemoryLog _mirror = new(Pairs(10));
    private FederationImage _image = ImageOf(Guid.AllBitsSet, epoch: 1);
    private VerifySchedule _schedule = new(new("us"));
    private Instant _now;

    private FederatedTopic Topic => _image.Topics["demo.t"];

    [Fact]
    public void A_difference_in_new_records_is_found_before_the_pass_reaches_it()
    {
        BeginPass();
        _home.Batches.Add(Batch(20, 2));
        _mirror.Batches.Add(Batch(20, 2, value: 1));
        Assert.Equal(20, Turn(isNew: true).From);
        Assert.Empty(_schedule.Findings(_image));
        Turn(isNew: true);
        Assert.EndsWith("at offset 20", Assert.Single(_schedule.Findings(_image)).Evidence, StringComparison.Ordinal);

        // The pass keeps the end with which it began.
        Assert.True(Turn(isNew: false) is { From: 2, To: 20, IsEqual: true });
        Assert.Single(_schedule.Findings(_image));
    }

    [Fact]
    public void New_records_begin_at_the_end_and_an_idle_partition_is_asked_less_often()
    {
        Assert.Equal(0, Turn(isNew: true).ReadBytes);
        Assert.Equal(20, Turn(isNew: true).From);
        Assert.Empty(_schedule.Due(_image, _now + VerifySchedule.Retry, isNew: true));
        Assert.Single(_schedule.Due(_image, _now + VerifySchedule.IdleRest, isNew: true));
    }

    [Fact]
    public void A_restart_continues_both_comparisons_and_the_rest()
    {
        BeginPass();
        Restart(Save());
        Assert.Equal((20, 2), (Turn(isNew: true).From, Turn(isNew: false).From));
        Restart(Save(), wallMs: 30 * 60_000);
        Assert.Empty(_schedule.Due(_image, _now + TimeSpan.FromMinutes(29)));
        Assert.Single(_schedule.Due(_image, _now + TimeSpan.FromMinutes(30)));
        Restart(Save(), wallMs: -1_000_000_000_000);
        Assert.Single(_schedule.Due(_image, _now + VerifySchedule.PassTime));
    }

    [Fact]
    public void Damaged_progress_is_ignored()
    {
        BeginPass();
        var saved = Save();
        for (var at = 0; at < saved.Length; at++)
        {
            foreach (var damaged in new[] { saved[..at], [.. saved[..at], (byte)~saved[at], .. saved[(at + 1)..]] })
            {
                Restart(damaged);
                Assert.Equal(0, Turn(isNew: false).From);
            }
        }
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public void Progress_of_another_topic_or_fencing_epoch_is_ignored(bool hasOtherId, long epoch)
    {
        BeginPass();
        _image = ImageOf(hasOtherId ? Guid.NewGuid() : Guid.AllBitsSet, epoch);
        Restart(Save());
        Assert.Equal(0, Turn(isNew: false).From);
    }

    [Fact]
    public void A_truncated_mirror_is_compared_from_its_start_even_if_a_turn_was_running()
    {
        BeginPass();
        Restart(Save());
        var running = Compare(_home, _mirror, _schedule.Begin(Topic, 0, _now, isNew: false).Turn);
        _mirror.Batches.RemoveRange(5, 5);
        Turn(isNew: true);
        _schedule.Note(Topic, 0, running, _now);
        Assert.Equal((10, 0), (Turn(isNew: true).From, Turn(isNew: false).From));
    }

    [Theory]
    [InlineData(1e9, 0.5, 0.6)]
    [InlineData(1e12, 23, 25)]
    public void The_rate_of_a_pass_follows_the_size_of_the_logs(double bytes, double minHours, double maxHours)
    {
        var began = _now;
        while (_schedule.Due(_image, _now).Count > 0)
        {
            DistantTurn((long)bytes, isNew: false);
        }

        Assert.InRange((_now - began).TotalHours, minHours, maxHours);
    }

    [Fact]
    public void New_records_that_arrive_too_fast_are_left_to_the_pass()
    {
        const long end = 1L << 50;
        Turn(isNew: true);
        var late = _now + (2 * VerifySchedule.Rest);
        while (_now <= late && DistantTurn(end, isNew: true).From < end)
        {
        }

        Assert.Equal(end, _schedule.Begin(Topic, 0, _now, isNew: true).Turn.From);
    }

    private static FederationImage ImageOf(Guid id, long epoch)
    {
        var ledger = new FederationLedger();
        ledger.Apply(new FederationRecord.TopicCreated("demo", "t", 1, "eu", ["us"], epoch, new Dictionary<string, string>()));
        ledger.Apply(new FederationRecord.HomeMade("demo", "t", id));
        return ledger.Image;
    }

    private byte[] Save() => _schedule.Save(new(_now, 0));

    private void Restart(byte[] saved, long wallMs = 0)
    {
        (_schedule, _now) = (new(new("us")), default);
        _schedule.Load(saved, _image, new(_now, wallMs));
    }

    /// <summary>Compares the first batch.</summary>
    private void BeginPass()
    {
        var turn = new LogComparison("demo.t", 0, rangeBytes: 1);
        _schedule.Note(Topic, 0, Compare(_home, _mirror, turn, () => turn.Next > 0), _now);
    }

    private LogComparison Turn(bool isNew)
    {
        _now += VerifySchedule.Retry;
        Assert.Single(_schedule.Due(_image, _now, isNew));
        var turn = Compare(_home, _mirror, _schedule.Begin(Topic, 0, _now, isNew).Turn);
        _schedule.Note(Topic, 0, turn, _now, isNew);
        return turn;
    }

    /// <summary>A turn and its pause, for equal logs with one byte at each offset. Each request takes 300 ms.</summary>
    private LogComparison DistantTurn(long end, bool isNew)
    {
        var (began, (turn, bytes)) = (_now, _schedule.Begin(Topic, 0, _now, isNew));
        while (turn.Request is { } request && !(turn.MayPause && turn.ReadBytes >= bytes))
        {
            var read = Math.Min(request.MaxBytes, request.To - request.From);
            turn.MaxRangeBytes = (bytes - turn.ReadBytes - read) / 2;
            turn.Take(new(0, end, request.From + read, new byte[1], read));
            _now += TimeSpan.FromMilliseconds(300);
        }

        _schedule.Note(Topic, 0, turn, _now, isNew);
        _now += _schedule.PauseAfter(turn, _now - began, isNew);
        return turn;
    }
}
