namespace Kernel.Machines;

/// <summary>How long to wait after the n-th failure in a row. The wait doubles from the shortest to the longest one.</summary>
public static class Backoff
{
    // 2^20 times the shortest wait is above any longest one.
    private const int MaxDoublings = 20;

    /// <param name="failures">Failures in a row, 1 or above.</param>
    public static TimeSpan After(int failures, TimeSpan shortest, TimeSpan longest) =>
        new((long)Math.Min(longest.Ticks, shortest.Ticks * (double)(1L << Math.Clamp(failures - 1, 0, MaxDoublings))));

    /// <summary>Between half of that wait and the whole of it, so that callers who fail together do not return together.</summary>
    public static TimeSpan After(int failures, TimeSpan shortest, TimeSpan longest, Prng prng) =>
        new((long)(After(failures, shortest, longest).Ticks * (0.5 + (prng.NextDouble() / 2))));
}
