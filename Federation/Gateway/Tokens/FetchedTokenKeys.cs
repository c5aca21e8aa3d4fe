using System.Security.Authentication;
using Federation.Core.Tenancy.Authentication.Tokens;
using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Transport;

namespace Federation.Gateway.Tokens;

/// <summary>
/// The keys that an identity provider publishes at an address. Reads them every minute, because providers withdraw keys, and when a token has an unknown key. While that
/// fails, the previous keys stay in use. Thread-safe.
/// </summary>
internal sealed class FetchedTokenKeys : ITokenKeys, IAsyncDisposable
{
    private const int MaxBytes = 1024 * 1024;
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan FetchTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Any client can send tokens with unknown keys. They share the next request, so that they cannot flood the provider.</summary>
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(2);

    /// <summary>Less than the time that a client has to sign in.</summary>
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromSeconds(5);

    private readonly Uri _url;
    private readonly Clock _clock;
    private readonly ILogger _log;
    private readonly HttpClient _http;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _fetching;
    private volatile Fetch _next = new();
    private volatile SigningKeys? _keys;
    private volatile string? _problem;

    /// <summary>Starts to read the keys. Disposing it stops that.</summary>
    /// <param name="trusted">Null for the CAs of the system.</param>
    public FetchedTokenKeys(Uri url, Clock clock, ILogger log, TrustedAuthorities? trusted = null)
    {
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false };
        trusted?.ApplyTo(handler.SslOptions);
        _http = new(handler) { Timeout = FetchTimeout, MaxResponseContentBufferSize = MaxBytes };
        _url = url;
        _clock = clock;
        _log = log;
        _fetching = Task.Run(FetchAsync);
    }

    /// <inheritdoc />
    public string? Problem => _problem;

    /// <inheritdoc />
    public SigningKeys? Current() => _keys;

    /// <inheritdoc />
    public async Task RefreshAsync()
    {
        var fetch = _next;
        fetch.Wanted.TrySetResult();
        await fetch.Done.Task.WaitAsync(RefreshTimeout, _clock.Provider).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _fetching.ConfigureAwait(false);
        _http.Dispose();
        _stop.Dispose();
    }

    private async Task FetchAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            // A request that has begun may miss a key that the provider publishes now. So later tokens wait for the next one.
            var fetch = _next;
            _next = new();
            var isRead = await TryFetchAsync().ConfigureAwait(false);
            var pause = Task.Delay(MinPause, _clock.Provider, _stop.Token);
            var wanted = _next.Wanted.Task.WaitAsync(isRead ? Interval : RetryAfter, _clock.Provider, _stop.Token);
            fetch.Done.SetResult();
            await Task.WhenAll(pause, wanted).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<bool> TryFetchAsync()
    {
        try
        {
            var keys = SigningKeys.Parse(await _http.GetByteArrayAsync(_url, _stop.Token).ConfigureAwait(false));
            if (keys.WhyUseless is { } why && _keys?.WhyUseless is null)
            {
                _log.LogWarning("{Url} {Reason}", _url, why);
            }

            _keys = keys;
            if (_problem is not null)
            {
                _problem = null;
                _log.LogInformation("the keys for tokens can be read from {Url} again", _url);
            }

            return true;
        }
        catch (Exception) when (_stop.IsCancellationRequested)
        {
            return false;
        }
        catch (Exception e) when (e is HttpRequestException or IOException or InvalidDataException or OperationCanceledException)
        {
            var state = _keys is null ? "clients cannot sign in with tokens" : "the previous ones stay in use";
            var reason = e.InnerException is AuthenticationException refused ? refused.Message : e.Message;
            var problem = $"the keys for tokens cannot be read from {_url}; {state}: {reason}";
            if (_problem != problem)
            {
                _problem = problem;
                _log.LogError("the keys for tokens cannot be read from {Url}; {State}: {Reason}", _url, state, reason);
            }

            return false;
        }
    }

    /// <summary>One request for the keys.</summary>
    private sealed class Fetch
    {
        public TaskCompletionSource Wanted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Done { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }
}
