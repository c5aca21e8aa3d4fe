namespace Tests.Simulation.Homes;

/// <summary>
/// The clocks of the machine that a process runs on. The monotonic clock is a little too fast or too slow, and begins again when the machine starts. The wall clock jumps.
/// Timers end with their process, and wait while it is frozen.
/// </summary>
internal sealed class MachineClock(RegionProcess process, double speed) : TimeProvider
{
    private const int LongestDelayMs = 1_000_000;
    private long _startedMs;

    /// <summary>How wrong the wall clock is.</summary>
    public long ErrorMs { get; set; }

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => (long)((process.World.NowMs - _startedMs) * TimeSpan.TicksPerMillisecond * speed);

    public override DateTimeOffset GetUtcNow() => process.World.Clock.GetUtcNow().AddMilliseconds(ErrorMs);

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        var timer = new SimulatedTimer((delay, action) => process.After(DelayMs(delay), action), () => callback(state));
        timer.Change(dueTime, period);
        return timer;
    }

    /// <summary>The machine starts again.</summary>
    public void Restart() => _startedMs = process.World.NowMs;

    /// <summary>How long a time on this machine takes in the simulation. At least one millisecond, so that time goes on.</summary>
    public int DelayMs(TimeSpan time) => (int)Math.Clamp(Math.Ceiling(time.TotalMilliseconds / speed), 1, LongestDelayMs);
}
