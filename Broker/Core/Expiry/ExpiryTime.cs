using Kernel;
using Kernel.Machines;

namespace Broker.Core.Expiry;

/// <summary>
/// Decides by which time records, committed offsets and producers expire. This is the wall clock, unless the clock has jumped forward by more than
/// <see cref="Limits.MaxClockJumpMs"/>: it may be wrong, and a correction does not bring back what was deleted. Then they expire as if the clock had not jumped, until
/// it is corrected, or until <see cref="Limits.ClockCorrectionMs"/> have passed. After that, the clock counts as right,
/// as it is if the broker was stopped for so long.
/// Owned by the host that reads the clocks.
/// </summary>
/// <param name="start">The time when the broker starts.</param>
/// <param name="storedMs">The last time by which data expired before the start. The time since then counts as a jump.</param>
public sealed class ExpiryTime(Now start, long? storedMs = null)
{
    private Now _right = start with { WallMs = Math.Min(start.WallMs, storedMs ?? long.MaxValue) };

    /// <summary>The jump after which the clock may be wrong; null if the clock counts as right.</summary>
    public ClockJump? Jump { get; private set; }

    /// <summary>The time by which data expires, in milliseconds since the Unix epoch. Never later than the wall clock.</summary>
    /// <param name="now">The present time. Call this in the order in which the times were read.</param>
    public long At(Now now)
    {
        // The monotonic clock does not jump, so it tells how far the wall clock should have come.
        var aheadMs = now.WallMs - _right.WallMs - (long)(now.Monotonic - _right.Monotonic).TotalMilliseconds;
        if (aheadMs > (Jump?.ForwardMs ?? 0) + Limits.MaxClockJumpMs)
        {
            // After a second jump, there is again the whole time for a correction.
            Jump = new ClockJump(aheadMs, now.Monotonic + TimeSpan.FromMilliseconds(Limits.ClockCorrectionMs));
        }
        else if (Jump is null || aheadMs <= Limits.MaxClockJumpMs || now.Monotonic >= Jump.Until)
        {
            Jump = null;
            _right = now;
            return now.WallMs;
        }

        return now.WallMs - aheadMs;
    }
}

/// <summary>A forward jump of the wall clock.</summary>
/// <param name="ForwardMs">How far the clock has jumped, in milliseconds.</param>
/// <param name="Until">When the clock counts as right if it is not corrected before.</param>
public sealed record ClockJump(long ForwardMs, Instant Until);
