using Hosting;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Topics.Inventory;

/// <summary>Keeps a control node's lists of applications, and of topics without a mirror, up to date. Standbys run it too.</summary>
internal sealed class InventoryRefresher : IAsyncDisposable
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan PausePerTopic = TimeSpan.FromMilliseconds(10);

    private readonly BackgroundLoop _loop;
    private bool _hasWaited;

    /// <summary>Starts the work. Disposing it stops that.</summary>
    public InventoryRefresher(ControlNode control, Clock clock, ILogger logger)
    {
        _loop = new("listing the topics without a mirror", MinPause, clock, logger);
        _loop.Start(async cancel =>
        {
            if (!Interlocked.Exchange(ref _hasWaited, true))
            {
                return FirstPause;
            }

            await control.Applications.RememberAsync(cancel).ConfigureAwait(false);
            return MinPause + (PausePerTopic * await control.Inventory.RefreshAllAsync(cancel).ConfigureAwait(false));
        });
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();
}
