namespace Loadtests.Load;

/// <summary>
/// When records fall due at a fixed rate, whatever the system under test does. Latency counts from the due time, not from when the
/// generator got round to sending: a stall is charged to every record that it delayed (coordinated omission). Pure.
/// </summary>
/// <param name="RatePerSecond">Records per second, above 0.</param>
internal readonly record struct OpenLoopSchedule(double RatePerSecond)
{
    /// <summary>
    /// All records that fall due in one tick are sent as one batch, as with a producer's linger. Otherwise, the records that fall due while a batch is being sent
    /// would follow at once in batches of two or three, each with its own request and disk sync.
    /// </summary>
    public static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(1);

    /// <summary>The due time of record number <paramref name="index"/> (from 0), in ticks of 100 ns after the start.</summary>
    public long DueTicks(long index) => (long)(index / RatePerSecond * TimeSpan.TicksPerSecond);

    /// <summary>The due time of record number <paramref name="index"/> as a timestamp.</summary>
    /// <param name="start">The timestamp of the start.</param>
    /// <param name="frequency">Timestamps per second.</param>
    public long DueTimestamp(long index, long start, long frequency) => start + (long)(DueTicks(index) * (frequency / (double)TimeSpan.TicksPerSecond));

    /// <summary>How many records are due at <paramref name="elapsedTicks"/> after the start.</summary>
    public long DueBy(long elapsedTicks) => elapsedTicks < 0 ? 0 : (long)(elapsedTicks / (double)TimeSpan.TicksPerSecond * RatePerSecond) + 1;

    /// <summary>How many records were due at the last whole tick at or before <paramref name="elapsedTicks"/> after the start.</summary>
    public long DueByTick(long elapsedTicks) => DueBy(elapsedTicks < 0 ? elapsedTicks : elapsedTicks - (elapsedTicks % Tick.Ticks));
}
