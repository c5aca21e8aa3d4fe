using Hosting;

namespace Broker.Node.Waiting;

/// <summary>Waits for a rare change of a replica that no event reports, such as a new leader epoch.</summary>
internal static class ReplicaWait
{
    /// <summary>How long the controller and the followers may take. After an error the caller asks again.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMilliseconds(10);

    /// <summary>Returns false if the condition does not hold within <see cref="Limit"/>.</summary>
    public static Task<bool> UntilAsync(Clock clock, Func<bool> condition, CancellationToken cancel = default) => UntilAsync(clock, condition, Limit, cancel);

    /// <summary>Returns false if the condition does not hold within a time.</summary>
    public static async Task<bool> UntilAsync(Clock clock, Func<bool> condition, TimeSpan limit, CancellationToken cancel = default)
    {
        var end = clock.Monotonic + limit;
        while (!condition())
        {
            if (clock.Monotonic > end)
            {
                return false;
            }

            await Task.Delay(CheckInterval, clock.Provider, cancel).ConfigureAwait(false);
        }

        return true;
    }
}
