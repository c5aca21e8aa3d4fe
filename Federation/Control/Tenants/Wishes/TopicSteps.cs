using System.Net.Sockets;
using Federation.Core.Homes;
using Hosting;
using Kernel.Machines;

namespace Federation.Control.Tenants.Wishes;

/// <summary>Carries out one request's changes of topics, step by step. One caller at a time.</summary>
/// <param name="end">When the request has to be answered.</param>
/// <param name="isInParts">
/// Whether the caller sends the request again while changes remain. Then only those begin that it has the time to wait for.
/// </param>
internal sealed class TopicSteps(Instant end, bool isInParts, Clock clock)
{
    /// <summary>A region that does not answer delays each change, so many run at once. More would only delay each other.</summary>
    internal const int AtOnce = 100;

    /// <summary>A change begins only while so much time is left. It waits up to 20 s for its regions, after they have checked it.</summary>
    private static readonly TimeSpan LeastTime = TimeSpan.FromSeconds(35);

    private int _begun;

    /// <summary>How many changes were not begun.</summary>
    public int Remaining { get; private set; }

    /// <summary>Returns the problems. A step may need the earlier ones, so it is not begun if a part of them remains.</summary>
    public async Task<IEnumerable<string>> RunAsync(
        IEnumerable<(string What, Func<Task<ControlOutcome>> Begin)> changes, CancellationToken cancel)
    {
        var places = new SemaphoreSlim(isInParts ? AtOnce : int.MaxValue);
        var begun = new List<Task<string?>>();
        foreach (var (what, begin) in changes)
        {
            if (Remaining == 0)
            {
                await places.WaitAsync(cancel).ConfigureAwait(false);
            }

            // The first ones always begin, so that each request makes progress.
            if (Remaining > 0 || (isInParts && _begun >= AtOnce && clock.Monotonic + LeastTime > end))
            {
                Remaining++;
                continue;
            }

            _begun++;
            begun.Add(HoldPlaceAsync(what, begin));
        }

        return (await Task.WhenAll(begun).ConfigureAwait(false)).OfType<string>();

        async Task<string?> HoldPlaceAsync(string what, Func<Task<ControlOutcome>> begin)
        {
            try
            {
                return await WaitAsync(begin(), cancel).ConfigureAwait(false) is { } missing ? $"{what}: {missing}" : null;
            }
            finally
            {
                places.Release();
            }
        }
    }

    /// <summary>Returns null when the regions have the change, or the problem if that fails or takes too long.</summary>
    private async Task<string?> WaitAsync(Task<ControlOutcome> changing, CancellationToken cancel)
    {
        try
        {
            var left = end - clock.Monotonic;
            var outcome = await changing.WaitAsync(left > TimeSpan.Zero ? left : TimeSpan.Zero, clock.Provider, cancel)
                .ConfigureAwait(false);
            return outcome is { Error: FederationError.None, IsComplete: true }
                ? null
                : outcome.Message ?? outcome.Topic?.Reason ?? "some regions do not have it yet";
        }
        catch (TimeoutException)
        {
            return "some regions do not have it yet; apply again";
        }
        catch (Exception e) when (e is IOException or SocketException)
        {
            // Do not fail the request: only its answer has the passwords of the new credentials.
            return $"{e.Message}; apply again";
        }
    }
}
