using Hosting;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Quotas;
using QuotaService.Core.Leases;
using QuotaService.Core.Quotas;

namespace QuotaService.Holder;

/// <summary>
/// The leases of one holder: a gateway, or the quota service itself. A background loop renews the leases in use, all of them together. While there are no limits, it
/// sends nothing. Thread-safe.
/// </summary>
public sealed class LeaseHolder : IAsyncDisposable
{
    private readonly string _name;
    private readonly long _incarnation;
    private readonly TimeSpan _tick;
    private readonly IQuotaTableSource _limits;
    private readonly Clock _clock;
    private readonly ILogger _log;
    private readonly Func<LeaseRequest, CancellationToken, Task<LeaseResponse>> _send;
    private readonly CancellationTokenSource _stop = new();
    private readonly PeriodicTimer _timer;
    private readonly Task _renewing;

    // Held while limits are applied, leases are requested or answers are processed.
    private readonly Lock _gate = new();

    // The requests that have no answer yet.
    private Task _asked = Task.CompletedTask;
    private TaskCompletionSource _renewed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private string? _logged;

    /// <summary>Starts to renew leases. Disposing it stops that.</summary>
    /// <param name="name">Unique in the region and the same after a restart: letters, digits, '.', '-', '_' and '/'.</param>
    /// <param name="tick">How often to look for leases that must be renewed.</param>
    /// <param name="send">Sends a request to the quota service. If there is no answer, returns an empty response.</param>
    public LeaseHolder(
        string name, TimeSpan tick, IQuotaTableSource limits, LeaseTimes times, Clock clock, ILogger log, Func<LeaseRequest, CancellationToken, Task<LeaseResponse>> send)
    {
        (_name, _tick, _limits, _clock, _log, _send) = (name, tick, limits, clock, log, send);
        _incarnation = clock.WallMs;
        Buckets = new HeldBuckets(name, _incarnation, times);
        _timer = new PeriodicTimer(Timeout.InfiniteTimeSpan, clock.Provider);
        limits.Changed += Refresh;
        Refresh();
        _renewing = Task.Run(RunAsync);
    }

    /// <summary>The leases.</summary>
    public HeldBuckets Buckets { get; }

    /// <summary>Completes when the next answer has been processed.</summary>
    public Task Renewed => Volatile.Read(ref _renewed).Task;

    public async ValueTask DisposeAsync()
    {
        _limits.Changed -= Refresh;
        await _stop.CancelAsync().ConfigureAwait(false);
        await _renewing.ConfigureAwait(false);
        await _asked.ConfigureAwait(false);
        _stop.Dispose();
        lock (_gate)
        {
            _timer.Dispose();
        }
    }

    private void Refresh()
    {
        lock (_gate)
        {
            Buckets.Apply(_limits.Table);

            // A timer wakes the process also while no task waits for it. So it runs only while there are limits.
            var period = Buckets.Table.IsEmpty ? Timeout.InfiniteTimeSpan : _tick;
            if (period != _timer.Period && !_stop.IsCancellationRequested)
            {
                _timer.Period = period;
            }
        }
    }

    private async Task RunAsync()
    {
        var asks = new List<(QuotaKey Key, LeaseAsk Ask)>();
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await _timer.WaitForNextTickAsync(_stop.Token).ConfigureAwait(false);
                asks.Clear();
                lock (_gate)
                {
                    Buckets.Ask(_clock.Monotonic, asks);
                }

                if (asks.Count > 0)
                {
                    // Do not wait for the answers: while there are none, the buckets use their shares, and this loop fills them.
                    var renewal = RenewAsync([.. asks]);
                    _asked = _asked.IsCompleted ? renewal : Task.WhenAll(_asked, renewal);
                }
            }
            catch (Exception e)
            {
                Log(e);
            }
        }
    }

    /// <summary>Never throws: the buckets ask again.</summary>
    private async Task RenewAsync((QuotaKey Key, LeaseAsk Ask)[] asks)
    {
        try
        {
            foreach (var part in asks.Chunk(HeldBuckets.MaxAsks))
            {
                var request = Write(part);
                Read(part, request.Sequence, await _send(request, _stop.Token).ConfigureAwait(false));
            }
        }
        catch (Exception e)
        {
            Log(e);
        }
    }

    private LeaseRequest Write((QuotaKey Key, LeaseAsk Ask)[] asks)
    {
        var request = new LeaseRequest { Holder = _name, Incarnation = _incarnation, Sequence = asks[0].Ask.Sequence };
        foreach (var (key, ask) in asks)
        {
            var bucket = Buckets.All.GetValueOrDefault(key);
            request.Buckets.Add(new BucketAsk
            {
                Entity = EntityCodec.Write(key.Entity),
                Dimension = (Dimension)(int)key.Dimension,
                Known = ask.Known,
                Held = ask.Held,
                Wanted = ask.Wanted,
                Returned = ask.Returned,
                Share = ask.Share,
                Minted = ask.Minted,
                Busy = ask.IsBusy,
                Incarnation = ask.Incarnation,
                Slowest = ask.Slowest,
                Answered = ask.Answered,
                Used = bucket?.Used ?? 0,
                Demand = bucket?.Demand ?? 0,
                IsShort = bucket?.IsShort ?? false,
                ThrottledMs = bucket?.ThrottledMs ?? 0,
                WaitMs = (long)(bucket?.WaitForTokens(_clock.Monotonic).TotalMilliseconds ?? 0),
            });
        }

        return request;
    }

    private void Read((QuotaKey Key, LeaseAsk Ask)[] asks, long sequence, LeaseResponse response)
    {
        lock (_gate)
        {
            for (var i = 0; i < Math.Min(asks.Length, response.Buckets.Count); i++)
            {
                // For a bucket without a limit, the quota service answers with a status that LeaseStatus does not have. Such answers are ignored.
                var answer = response.Buckets[i];
                if (Enum.IsDefined((LeaseStatus)answer.Status))
                {
                    var lease = new LeaseAnswer((LeaseStatus)answer.Status, sequence, answer.Total, answer.Share, answer.Left, answer.Pace, answer.Rate) { Soon = answer.Soon };
                    Buckets.Answer(asks[i].Key, lease, _clock.Monotonic);
                }
            }
        }

        Interlocked.Exchange(ref _renewed, new(TaskCreationOptions.RunContinuationsAsynchronously)).TrySetResult();
    }

    /// <summary>Logs an unexpected error once, because the leases are renewed hundreds of times each second.</summary>
    private void Log(Exception e)
    {
        if (!_stop.IsCancellationRequested && Interlocked.Exchange(ref _logged, e.Message) != e.Message)
        {
            _log.LogError(e, "{Holder} cannot renew its quota leases; it is tried again", _name);
        }
    }
}
