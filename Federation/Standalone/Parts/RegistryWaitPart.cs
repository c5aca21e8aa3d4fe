using Federation.Standalone.Regions;
using Hosting;

namespace Federation.Standalone.Parts;

/// <summary>
/// Tells the gateways of a starting process when the region's schema registry answers, which runs in another process. A registry that
/// stays down delays them only for <see cref="Timeout"/>: consumers also know the registries of other regions.
/// </summary>
internal sealed class RegistryWaitPart : IRegionPart
{
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    private readonly CancellationTokenSource _stop;
    private readonly HttpClient _http;
    private readonly Task _waiting;

    /// <param name="find">Whether the ledger has arrived, and the registry that it names for the region.</param>
    /// <param name="over">Is completed at the end of the wait.</param>
    public RegistryWaitPart(
        Func<(bool IsKnown, Uri? Registry)> find, Action<SocketsHttpHandler>? secure, Clock clock, TaskCompletionSource over)
    {
        var handler = new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false };
        secure?.Invoke(handler);
        (_http, _stop) = (new(handler) { Timeout = AnswerTimeout }, new(Timeout, clock.Provider));
        _waiting = WaitAsync(find, clock, over);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _waiting.ConfigureAwait(false);
        _http.Dispose();
        _stop.Dispose();
    }

    private async Task WaitAsync(Func<(bool IsKnown, Uri? Registry)> find, Clock clock, TaskCompletionSource over)
    {
        try
        {
            while (!_stop.IsCancellationRequested)
            {
                var (isKnown, registry) = find();
                if (registry is null ? isKnown : await AnswersAsync(registry).ConfigureAwait(false))
                {
                    return;
                }

                await Task.Delay(Interval, clock.Provider, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
        finally
        {
            over.TrySetResult();
        }
    }

    private async Task<bool> AnswersAsync(Uri registry)
    {
        try
        {
            using var answer = await _http.GetAsync(new Uri(registry, "/health"), _stop.Token).ConfigureAwait(false);
            return answer.IsSuccessStatusCode;
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or System.Net.Sockets.SocketException)
        {
            return false;
        }
    }
}
