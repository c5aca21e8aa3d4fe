using System.Diagnostics;
using Confluent.Kafka;
using Xunit;

namespace Tests.Harness;

/// <summary>Waits for a state of another process. No event reports it, so the test asks: at first every 20 ms, and less often the longer it has waited.</summary>
internal static class Wait
{
    /// <summary>The usual deadline. It only ends a test that hangs, so it is much longer than a slow and busy machine needs.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);

    public static Task UntilAsync(Func<Task<bool>> condition, Func<string> otherwise) => UntilAsync(condition, Limit, otherwise);

    public static async Task UntilAsync(Func<Task<bool>> condition, TimeSpan deadline, Func<string> otherwise)
    {
        using var late = new CancellationTokenSource(deadline);
        var began = Stopwatch.GetTimestamp();
        while (true)
        {
            // If this process was paused, the condition may hold now although the deadline is over. So ask once more after it.
            var isLast = late.IsCancellationRequested;
            if (await condition())
            {
                return;
            }

            if (isLast)
            {
                Assert.Fail(otherwise());
            }

            // Some conditions start a program. Without a pause after each question, they would take a processor from the servers that the test waits for.
            var pause = Stopwatch.GetElapsedTime(began) / 20;
            await Task.Delay(pause < ShortestPause ? ShortestPause : pause > LongestPause ? LongestPause : pause);
        }
    }

    /// <summary>The same for a condition that asks a cluster through a Kafka client. An error of the client means that the condition is not met yet.</summary>
    public static Task UntilClientSeesAsync(Func<bool> condition, Func<string> otherwise) => UntilClientSeesAsync(condition, Limit, otherwise);

    /// <inheritdoc cref="UntilClientSeesAsync(Func{bool}, Func{string})"/>
    public static Task UntilClientSeesAsync(Func<bool> condition, TimeSpan deadline, Func<string> otherwise) => UntilAsync(
        () =>
        {
            try
            {
                return Task.FromResult(condition());
            }
            catch (KafkaException)
            {
                return Task.FromResult(false);
            }
        },
        deadline,
        otherwise);
}
