using Federation.Control.Ledger;
using Federation.Standalone.Regions;

namespace Federation.Standalone.Parts;

/// <summary>
/// Tells the region's control node which version of the ledger this process has. A command that takes access away waits for that, because this process admits clients
/// by its own version.
/// </summary>
internal sealed class LedgerReporter : IRegionPart
{
    /// <summary>The report is repeated without a change too, for a control node that has started meanwhile.</summary>
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    /// <summary>The same while a move waits for writes that are in flight.</summary>
    private static readonly TimeSpan WritesInterval = TimeSpan.FromMilliseconds(10);

    private readonly CancellationTokenSource _stop = new();
    private readonly Task _running;

    /// <param name="node">This process's name in the ledger.</param>
    public LedgerReporter(RegionContext context, string node) => _running = Task.Run(() => RunAsync(context, node));

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.ConfigureAwait(false);
        _stop.Dispose();
    }

    private async Task RunAsync(RegionContext context, string node)
    {
        while (!_stop.IsCancellationRequested)
        {
            var (version, settled) = (context.Ledger.Image.Version, context.Federation.Fence.SettledVersion);
            try
            {
                await (context.Federation.Peers.Find(context.Region)?.NoteLedgerAsync(node, settled, _stop.Token) ?? Task.CompletedTask).ConfigureAwait(false);
            }
            catch (Exception)
            {
                // The control node is down. The next report replaces this one.
            }

            using var due = new CancellationTokenSource(settled < version ? WritesInterval : Interval, context.Clock.Provider);
            using var both = CancellationTokenSource.CreateLinkedTokenSource(due.Token, _stop.Token);
            await context.Ledger.UntilAsync(image => image.Version != version, both.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
