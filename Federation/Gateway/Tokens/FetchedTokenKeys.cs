using Federation.Clusters.Tokens;
using Federation.Core.Tenancy.Authentication.Tokens;
using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Transport;

namespace Federation.Gateway.Tokens;

/// <summary>The keys at a provider's address. Reads them in the background, so that a sign-in seldom waits. Thread-safe.</summary>
internal sealed class FetchedTokenKeys : ITokenKeys, IAsyncDisposable
{
    private const int MaxBytes = 1024 * 1024;
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FetchTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Less than the time that a client has to sign in.</summary>
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromSeconds(5);

    private readonly Uri _url;
    private readonly Clock _clock;
    private readonly ILogger _log;
    private readonly HttpClient _http;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _fetching;
    private readonly KeyCache<SigningKeys> _cache;

    /// <summary>Starts to read the keys. Disposing it stops that.</summary>
    /// <param name="trusted">Null for the CAs of the system.</param>
    public FetchedTokenKeys(Uri url, Clock clock, ILogger log, TrustedAuthorities? trusted = null)
    {
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false };
        trusted?.ApplyTo(handler.SslOptions);
        _http = new(handler) { Timeout = FetchTimeout, MaxResponseContentBufferSize = MaxBytes };
        (_url, _clock, _log, _cache) = (url, clock, log, new(ReadAsync, Report, clock));
        _fetching = Task.Run(FetchAsync);
    }

    /// <inheritdoc />
    public string? Problem => _cache.Problem is { } reason ? $"the keys for tokens cannot be read from {_url}; {State}: {reason}" : null;

    private string State => _cache.Current is null ? "clients cannot sign in with tokens" : "the previous ones stay in use";

    /// <inheritdoc />
    public SigningKeys? Current() => _cache.Current;

    /// <inheritdoc />
    public async Task RefreshAsync() =>
        await _cache.ReadAgainAsync().WaitAsync(RefreshTimeout, _clock.Provider).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        _http.Dispose();
        await _fetching.ConfigureAwait(false);
        _stop.Dispose();
    }

    private async Task FetchAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            await _cache.ReadAsync(_cache.MinAge).ConfigureAwait(false);
            var pause = _cache.Problem is null ? _cache.MaxAge : RetryAfter;
            await Task.Delay(pause, _clock.Provider, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<SigningKeys> ReadAsync()
    {
        var keys = SigningKeys.Parse(await _http.GetByteArrayAsync(_url).ConfigureAwait(false));
        if (keys.WhyUseless is { } why && _cache.Current?.WhyUseless is null)
        {
            _log.LogWarning("{Url} {Reason}", _url, why);
        }

        return keys;
    }

    private void Report(string? reason)
    {
        if (reason is null)
        {
            _log.LogInformation("the keys for tokens can be read from {Url} again", _url);
        }
        else if (!_stop.IsCancellationRequested)
        {
            _log.LogError("the keys for tokens cannot be read from {Url}; {State}: {Reason}", _url, State, reason);
        }
    }
}
