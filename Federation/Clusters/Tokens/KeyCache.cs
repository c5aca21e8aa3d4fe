using System.Security.Authentication;
using Hosting;
using Kernel.Machines;

namespace Federation.Clusters.Tokens;

/// <summary>
/// The signing keys that an identity provider publishes. Callers share one request, and while it fails, the previous keys stay in use.
/// Microsoft's ConfigurationManager would keep a withdrawn key for at least five minutes. Thread-safe.
/// </summary>
/// <param name="read">Asks the provider, within a timeout.</param>
/// <param name="report">Gets <see cref="Problem"/> when it has changed.</param>
internal sealed class KeyCache<T>(Func<Task<T>> read, Action<string?> report, Clock clock)
    where T : class
{
    private readonly Lock _gate = new();
    private Task<Instant>? _reading;
    private volatile T? _current;
    private volatile string? _problem;

    /// <summary>Providers withdraw keys.</summary>
    public TimeSpan MaxAge { get; } = TimeSpan.FromMinutes(1);

    /// <summary>Any client can send tokens with unknown keys. That must not flood the provider.</summary>
    public TimeSpan MinAge { get; } = TimeSpan.FromSeconds(2);

    /// <summary>Null until the provider has answered.</summary>
    public T? Current => _current;

    /// <summary>Why the last request has failed; null if it has not.</summary>
    public string? Problem => _problem;

    /// <summary>Asks the provider, unless a request runs or the last one is younger. Returns the time at which it has ended.</summary>
    public Task<Instant> ReadAsync(TimeSpan maxAge)
    {
        lock (_gate)
        {
            var isDue = _reading is null || _reading.IsFaulted || (_reading.IsCompleted && clock.Monotonic - _reading.Result >= maxAge);
            return isDue ? _reading = Task.Run(AskAsync) : _reading!;
        }
    }

    /// <summary>Waits for a request that begins after this call. A running one may miss a key that is published now.</summary>
    public async Task ReadAgainAsync()
    {
        var last = ReadAsync(TimeSpan.MaxValue);
        if (await last.ConfigureAwait(false) + MinAge - clock.Monotonic is { Ticks: > 0 } pause)
        {
            await Task.Delay(pause, clock.Provider).ConfigureAwait(false);
        }

        lock (_gate)
        {
            last = _reading = _reading == last ? Task.Run(AskAsync) : _reading!;
        }

        await last.ConfigureAwait(false);
    }

    private async Task<Instant> AskAsync()
    {
        string? problem = null;
        try
        {
            _current = await read().ConfigureAwait(false);
        }
        catch (Exception e) when (e is HttpRequestException or IOException or UnauthorizedAccessException or InvalidDataException
            or InvalidOperationException or OperationCanceledException)
        {
            problem = e.InnerException is AuthenticationException refused ? refused.Message : e.Message;
        }

        if (Interlocked.Exchange(ref _problem, problem) != problem)
        {
            report(problem);
        }

        return clock.Monotonic;
    }
}
