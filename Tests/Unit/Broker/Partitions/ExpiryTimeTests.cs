using Broker.Core.Expiry;
using Kernel;
using Kernel.Machines;

namespace Tests.Unit.Partitions;

public class ExpiryTimeTests
{
    private const long DayMs = 24 * 3600 * 1000;

    private readonly ExpiryTime _time = new(After(0));

    [Fact]
    public void After_a_jump_the_earlier_time_goes_on_until_the_clock_counts_as_right()
    {
        Assert.Equal(After(1000).WallMs, _time.At(After(1000)));
        Assert.Equal(After(2000).WallMs, _time.At(After(2000, errorMs: DayMs)));
        Assert.Equal(DayMs, _time.Jump?.ForwardMs);

        var end = 2000 + Limits.ClockCorrectionMs;
        Assert.Equal(After(end - 1).WallMs, _time.At(After(end - 1, errorMs: DayMs)));
        Assert.Equal(After(end, errorMs: DayMs).WallMs, _time.At(After(end, errorMs: DayMs)));
        Assert.Null(_time.Jump);
    }

    [Fact]
    public void A_correction_ends_the_wait()
    {
        _time.At(After(1000, errorMs: DayMs));
        Assert.Equal(After(2000).WallMs, _time.At(After(2000)));
        Assert.Null(_time.Jump);
    }

    [Fact]
    public void A_second_jump_begins_another_wait()
    {
        _time.At(After(0, errorMs: DayMs));
        _time.At(After(Limits.ClockCorrectionMs - 1, errorMs: 2 * DayMs));
        Assert.Equal(After(Limits.ClockCorrectionMs).WallMs, _time.At(After(Limits.ClockCorrectionMs, errorMs: 2 * DayMs)));
    }

    [Theory]
    [InlineData(-DayMs)]
    [InlineData((long)Limits.MaxClockJumpMs)]
    public void Small_jumps_and_jumps_back_count_at_once(long errorMs)
    {
        Assert.Equal(After(1000, errorMs).WallMs, _time.At(After(1000, errorMs)));
        Assert.Null(_time.Jump);
    }

    /// <summary>The two clocks some time after the start.</summary>
    private static Now After(long ms, long errorMs = 0) => new(new Instant(ms * TimeSpan.TicksPerMillisecond), 1_700_000_000_000 + ms + errorMs);
}
