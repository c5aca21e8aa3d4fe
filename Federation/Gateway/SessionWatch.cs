using Microsoft.Extensions.Logging;

namespace Federation.Gateway;

/// <summary>
/// Closes connections whose credential is no longer valid: immediately when tenants change, and every second for previous passwords that expire. The gateway owns it.
/// </summary>
internal sealed class SessionWatch : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly GatewayServices _services;
    private readonly IReadOnlyList<GatewayListener> _listeners;
    private readonly CancellationTokenSource _stopping = new();
    private readonly SemaphoreSlim _changed = new(0, 1);
    private object _seen;
    private Task _loop = Task.CompletedTask;

    private SessionWatch(GatewayServices services, IReadOnlyList<GatewayListener> listeners)
    {
        _services = services;
        _listeners = listeners;
        _seen = services.Directory;
    }

    /// <summary>Starts the watch. Returns null for a gateway without listeners on which clients sign in.</summary>
    public static SessionWatch? Start(GatewayServices services, IReadOnlyList<GatewayListener> listeners)
    {
        if (services.Options.SignInListeners.Count == 0)
        {
            return null;
        }

        var watch = new SessionWatch(services, listeners);
        if (services.Options.Directory is { } directory)
        {
            directory.Changed += watch.OnChanged;
        }

        watch._loop = Task.Run(watch.RunAsync);
        return watch;
    }

    public async ValueTask DisposeAsync()
    {
        if (_services.Options.Directory is { } directory)
        {
            directory.Changed -= OnChanged;
        }

        await _stopping.CancelAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(false);
        _stopping.Dispose();
    }

    private void OnChanged()
    {
        // Ignore changes of topics, which are the most frequent ones.
        if (!ReferenceEquals(Interlocked.Exchange(ref _seen, _services.Directory), _services.Directory) && _changed.CurrentCount == 0)
        {
            try
            {
                _changed.Release();
            }
            catch (SemaphoreFullException)
            {
                // Another thread has released it at the same time.
            }
        }
    }

    private async Task RunAsync()
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                await _changed.WaitAsync(Interval, _stopping.Token).ConfigureAwait(false);
                foreach (var listener in _listeners)
                {
                    listener.CloseEnded();
                }
            }
            catch (OperationCanceledException) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                _services.Log.LogError(e, "checking for connections with invalid credentials failed; the next check tries again");
            }
        }
    }
}
