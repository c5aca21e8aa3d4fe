namespace Loadtests.Costs;

/// <summary>The servers and programs that a bench has started. Dispose ends all of them, and nothing can be added after that. Thread-safe.</summary>
internal sealed class Started : IAsyncDisposable
{
    private readonly Stack<IAsyncDisposable> _things = new();
    private readonly SemaphoreSlim _ending = new(1, 1);
    private bool _isDisposed;

    /// <summary>Creates something, and keeps it. Throws <see cref="ObjectDisposedException"/> after the end.</summary>
    public T Add<T>(Func<T> create)
        where T : IAsyncDisposable
    {
        lock (_things)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, this);
            var thing = create();
            _things.Push(thing);
            return thing;
        }
    }

    /// <summary>Ends everything, the newest first.</summary>
    public async Task EndAllAsync()
    {
        await _ending.WaitAsync().ConfigureAwait(false);
        try
        {
            while (Take() is { } thing)
            {
                await thing.DisposeAsync().ConfigureAwait(false);
            }
        }
        finally
        {
            _ending.Release();
        }
    }

    public async ValueTask DisposeAsync()
    {
        lock (_things)
        {
            _isDisposed = true;
        }

        await EndAllAsync().ConfigureAwait(false);
    }

    private IAsyncDisposable? Take()
    {
        lock (_things)
        {
            return _things.TryPop(out var thing) ? thing : null;
        }
    }
}
