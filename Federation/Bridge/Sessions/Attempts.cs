using Hosting;
using Kernel.Machines;

namespace Federation.Bridge.Sessions;

/// <summary>Repeats something that is unavailable, for a limited time and with growing pauses. One owner.</summary>
internal sealed class Attempts(Clock clock, TimeSpan limit)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(320);

    private readonly Instant _start = clock.Monotonic;
    private TimeSpan _pause = FirstPause;

    /// <summary>Whether to try again after a problem.</summary>
    public bool Allows(Problem problem) => problem.Kind == ProblemKind.Unavailable && clock.Monotonic - _start < limit;

    public Task PauseAsync(CancellationToken cancel)
    {
        var pause = _pause;
        _pause = pause < LongestPause ? pause * 2 : pause;
        return Task.Delay(pause, clock.Provider, cancel);
    }
}
