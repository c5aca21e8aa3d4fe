namespace Hosting;

/// <summary>In version 0.2.0, this forced a garbage collection after the start of a process.</summary>
[Obsolete("Has no effect. Remove the call.")]
public static class StartMemory
{
    /// <summary>Returns a timer that never fires.</summary>
    public static ITimer ReleaseSoon(Clock clock) =>
        clock.Provider.CreateTimer(static _ => { }, state: null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
}
