using Hosting;
using Kernel.Machines;

namespace Federation.Control.Http;

/// <summary>
/// Keeps a long list that all regions have to be asked for, so that its pages come from memory. It reads the list again in the background, and only while requests come. A
/// short list is read for each request, so it shows a change at once. Thread-safe.
/// </summary>
/// <param name="read">Reads the list within a time limit of its own.</param>
/// <param name="count">Returns the length of a list.</param>
internal sealed class RecentAnswer<T>(Func<CancellationToken, Task<T>> read, Func<T, int> count, Clock clock)
{
    /// <summary>Lists with more items are kept.</summary>
    public const int MaxFreshItems = 1000;

    /// <summary>The pause after a reading is longer by this many times its duration, so that it takes only a small part of the regions' time.</summary>
    private const int PausesPerReading = 10;

    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(2);

    /// <summary>A request does not get an older list, but waits for a new one.</summary>
    private static readonly TimeSpan MaxAge = TimeSpan.FromMinutes(2);

    private readonly Lock _gate = new();
    private volatile Reading? _last;
    private Task _refresh = Task.CompletedTask;

    /// <summary>The list, and how long ago its reading began.</summary>
    public async Task<(T Value, TimeSpan Age)> GetAsync(CancellationToken cancel)
    {
        if (_last is not { } last || clock.Monotonic - last.Began > MaxAge)
        {
            return (await ReadAsync(cancel).ConfigureAwait(false), TimeSpan.Zero);
        }

        var age = clock.Monotonic - last.Began;
        lock (_gate)
        {
            if (_refresh.IsCompleted && age >= MinPause + (last.Took * PausesPerReading))
            {
                _refresh = Task.Run(() => ReadAsync(CancellationToken.None), CancellationToken.None);
            }
        }

        return (last.Value, age);
    }

    private async Task<T> ReadAsync(CancellationToken cancel)
    {
        var began = clock.Monotonic;
        var value = await read(cancel).ConfigureAwait(false);
        _last = count(value) > MaxFreshItems ? new(value, began, clock.Monotonic - began) : null;
        return value;
    }

    private sealed record Reading(T Value, Instant Began, TimeSpan Took);
}
