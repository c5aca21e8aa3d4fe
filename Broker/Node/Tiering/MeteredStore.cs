using Broker.Stores;
using Hosting;
using Kernel.Machines;

namespace Broker.Node.Tiering;

/// <summary>Counts the calls of a store, and moves them to the thread pool, so that an event loop may begin one. Thread-safe.</summary>
internal sealed class MeteredStore(IObjectStore store, RemoteCounters counters, Clock clock) : IObjectStore
{
    private readonly Lock _lock = new();
    private int _running;
    private bool _hasFailed;
    private Instant _silentSince;

    /// <summary>For how long the store has had calls, and none has succeeded; zero after a success, and while it is idle after one.</summary>
    public TimeSpan SilentFor
    {
        get
        {
            lock (_lock)
            {
                return _running > 0 || _hasFailed ? clock.Monotonic - _silentSince : TimeSpan.Zero;
            }
        }
    }

    public Task<StoredObject?> GetAsync(string key, CancellationToken cancel) => CallAsync(() => store.GetAsync(key, cancel), cancel);

    public Task<bool> ReadAsync(string key, long position, Memory<byte> destination, CancellationToken cancel) =>
        CallAsync(() => store.ReadAsync(key, position, destination, cancel), cancel);

    public Task PutAsync(string key, ReadOnlyMemory<byte> content, CancellationToken cancel) => CallAsync(() => Done(store.PutAsync(key, content, cancel)), cancel);

    public Task<string?> ReplaceAsync(string key, ReadOnlyMemory<byte> content, string? version, CancellationToken cancel) =>
        CallAsync(() => store.ReplaceAsync(key, content, version, cancel), cancel);

    public Task<IReadOnlyList<string>> ListAsync(string prefix, CancellationToken cancel) => CallAsync(() => store.ListAsync(prefix, cancel), cancel);

    public Task<IReadOnlyList<string>> ListFoldersAsync(string prefix, CancellationToken cancel) => CallAsync(() => store.ListFoldersAsync(prefix, cancel), cancel);

    public Task DeleteAsync(IReadOnlyList<string> keys, CancellationToken cancel) => CallAsync(() => Done(store.DeleteAsync(keys, cancel)), cancel);

    /// <summary>The store belongs to the broker's host.</summary>
    public void Dispose()
    {
    }

    private static async Task<bool> Done(Task call)
    {
        await call.ConfigureAwait(false);
        return true;
    }

    private async Task<T> CallAsync<T>(Func<Task<T>> call, CancellationToken cancel)
    {
        // Also if the call has ended by then, the caller must not continue on its own thread.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        cancel.ThrowIfCancellationRequested();
        Interlocked.Increment(ref counters.Requests);
        lock (_lock)
        {
            _silentSince = _running++ > 0 || _hasFailed ? _silentSince : clock.Monotonic;
        }

        bool? hasFailed = null;
        try
        {
            var result = await call().ConfigureAwait(false);
            hasFailed = false;
            return result;
        }
        catch (IOException)
        {
            Interlocked.Increment(ref counters.Errors);
            hasFailed = true;
            throw;
        }
        finally
        {
            lock (_lock)
            {
                _running--;
                (_hasFailed, _silentSince) = (hasFailed ?? _hasFailed, hasFailed == false ? clock.Monotonic : _silentSince);
            }
        }
    }
}
