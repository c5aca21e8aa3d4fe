using System.Collections.Concurrent;
using Hosting;

namespace Federation.Control.Onboarding;

/// <summary>Runs the steps of set-ups on the thread pool, in the trace of the request that asks for them. Repeats a step a few times if it throws. Thread-safe.</summary>
internal sealed class BackgroundSteps(Func<ContinueOnboarding, CancellationToken, Task> handle, Clock clock, int atOnce = 32) : IProcessBus
{
    private const int Attempts = 4;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(5);
    private readonly ConcurrentDictionary<Task, bool> _running = new();
    private readonly SemaphoreSlim _slots = new(atOnce);

    // Not disposed, because a step may outlast the stop.
    private readonly CancellationTokenSource _stop = new();

    public Task SendAsync(ContinueOnboarding message, CancellationToken cancel)
    {
        var step = Task.Run(() => RunAsync(message), _stop.Token);
        _running[step] = true;
        step.ContinueWith(ended => _running.TryRemove(ended, out _), CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
        return Task.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);

        // A step may wait for a region that does not answer. The ledger has its progress.
        await Task.WhenAll(_running.Keys).WaitAsync(StopTimeout, clock.Provider).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync(ContinueOnboarding message)
    {
        for (var attempt = 1; !await TryAsync(message).ConfigureAwait(false) && attempt < Attempts; attempt++)
        {
            await Task.Delay(RetryDelay, clock.Provider, _stop.Token).ConfigureAwait(false);
        }
    }

    private async Task<bool> TryAsync(ContinueOnboarding message)
    {
        await _slots.WaitAsync(_stop.Token).ConfigureAwait(false);
        try
        {
            await handle(message, _stop.Token).ConfigureAwait(false);
            return true;
        }
        catch (Exception)
        {
            // The handler has logged the error.
            return false;
        }
        finally
        {
            _slots.Release();
        }
    }
}
