using System.Diagnostics;
using System.Runtime.CompilerServices;
using Hosting;

namespace Tests.Simulation.Federated.Runtime;

/// <summary>All clocks and timers of .NET follow the scheduler's time.</summary>
internal static class ClockHooks
{
    private const string TimerQueue = "System.Threading.TimerQueue";
    private const long UptimeMs = 1_000_000;
    private static readonly DateTime Start = new(2030, 1, 1, 12, 0, 0, DateTimeKind.Utc);

    [Hook(typeof(Stopwatch), nameof(Stopwatch.GetTimestamp))]
    public static long Timestamp() => TickCount() * (Stopwatch.Frequency / 1000);

    [Hook(typeof(MachineTime), nameof(MachineTime.GetTimestamp))]
    public static long MachineTimestamp(object time) => TickCount() * 1_000_000;

    [Hook(typeof(Environment), "get_TickCount64")]
    public static long TickCount() => UptimeMs + Scheduler.Current.ReadClock();

    [Hook(typeof(DateTime), "get_UtcNow")]
    public static DateTime UtcNow() => Start + TimeSpan.FromMilliseconds(Scheduler.Current.NowMs + Scheduler.Current.Process.SkewMs);

    [Hook(TimerQueue, "UpdateTimer")]
    public static bool SetTimer(object queue, object timer, uint dueMs, uint periodMs)
    {
        DeleteTimer(queue, timer);

        // Timers round down. A caller that waits for the rest of a millisecond would otherwise spin.
        Scheduler.Current.Timers[timer] = Scheduler.Current.Post(Elapse, Math.Max(1, dueMs));
        return true;

        void Elapse()
        {
            DeleteTimer(queue, timer);
            if (periodMs is not (0 or uint.MaxValue))
            {
                SetTimer(queue, timer, periodMs, periodMs);
            }

            Fire(timer, isThreadPool: false);
        }
    }

    [Hook(TimerQueue, "DeleteTimer")]
    public static void DeleteTimer(object queue, object timer)
    {
        if (Scheduler.Current.Timers.Remove(timer, out var work))
        {
            work.Action = null;
        }
    }

    [UnsafeAccessor(UnsafeAccessorKind.Method)]
    private static extern void Fire([UnsafeAccessorType("System.Threading.TimerQueueTimer")] object timer, bool isThreadPool);
}
