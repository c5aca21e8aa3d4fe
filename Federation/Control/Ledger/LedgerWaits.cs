using Federation.Core.Homes;
using Hosting;

namespace Federation.Control.Ledger;

/// <summary>Waits for changes of the ledger.</summary>
public static class LedgerWaits
{
    /// <summary>Returns when the condition holds for the newest image.</summary>
    public static async Task UntilAsync(this IFederationView view, Func<FederationImage, bool> condition, CancellationToken cancel)
    {
        var changed = new SemaphoreSlim(0);
        void OnChanged() => changed.Release();
        view.Changed += OnChanged;
        try
        {
            while (!condition(view.Image))
            {
                await changed.WaitAsync(cancel).ConfigureAwait(false);
            }
        }
        finally
        {
            view.Changed -= OnChanged;
        }
    }

    /// <summary>Returns when the condition holds, the limit has passed, or the caller cancels. It throws in none of these cases.</summary>
    internal static async Task UntilOrLateAsync(
        this IFederationView view, Func<FederationImage, bool> condition, TimeSpan limit, Clock clock, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(limit, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        await view.UntilAsync(condition, both.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
