using Kernel.Machines;
using Microsoft.Extensions.Logging;
using QuotaService.Core.Quotas;
using QuotaService.Core.Regions;

namespace QuotaService.Service.Regions;

/// <summary>Connects a region's quota service to the allocator for all regions.</summary>
/// <param name="Region">The region's name.</param>
/// <param name="Regions">The current number of regions that share the quotas.</param>
/// <param name="Ask">Sends a request to the allocator and returns its answer. Throws <see cref="IOException"/> on failure.</param>
public sealed record RegionLink(string Region, Func<int> Regions, Func<byte[], CancellationToken, Task<byte[]>> Ask);

/// <summary>Keeps the region's parts of the quotas up to date, while there are limits and other regions.</summary>
internal sealed class RegionShares : IAsyncDisposable
{
    /// <summary>Log a warning only after this long without an answer, because the regions start one after the other.</summary>
    private static readonly TimeSpan Tolerated = TimeSpan.FromSeconds(3);

    private readonly QuotaNodeOptions _options;
    private readonly RegionLink _link;
    private readonly UsageBook _usage;
    private readonly Func<TimeSpan> _waited;
    private readonly ShareTimes _times;
    private readonly HeldShares _held;
    private readonly ILogger _log;
    private readonly CancellationTokenSource _stop = new();
    private Task _asking = Task.CompletedTask;
    private Instant _answeredAt;
    private bool _hasFailed;
    private volatile bool _isSilent;

    // The part of each quota for connections that this process uses when the allocator has been unreachable for some time.
    private double _partOfProcess = 1;

    /// <param name="waited">See <see cref="LeaseBatcher.Waited"/>.</param>
    public RegionShares(QuotaNodeOptions options, RegionLink link, UsageBook usage, Func<TimeSpan> waited, ILogger log)
    {
        _options = options;
        _link = link;
        _usage = usage;
        _waited = waited;
        _log = log;
        _times = options.ShareTimes;
        _answeredAt = options.Clock.Monotonic;
        _held = new HeldShares(link.Region, options.Name, options.Clock.WallMs, _times, _answeredAt);
        options.Connections?.UseAlone(0);
    }

    /// <summary>Whether the allocator answers. If not, the regions use equal parts.</summary>
    public bool IsInContact => !_isSilent;

    /// <summary>See <see cref="HeldShares.AreKnown"/>.</summary>
    public bool AreKnown => _held.AreKnown(_options.Clock.Monotonic);

    /// <summary>Sends one request first, so that the service starts with the region's current parts if the allocator is reachable.</summary>
    public async Task StartAsync()
    {
        await AskAsync().ConfigureAwait(false);
        _asking = Task.Run(RunAsync);
    }

    /// <summary>The region's part of a limit.</summary>
    public BucketLimit PartOf(QuotaKey key, BucketLimit limit) => limit.Part(_held.Part(key, _options.Clock.Monotonic));

    /// <summary>The rate that the region gets within a second if its clients wait: an equal part at least.</summary>
    public double SoonRate(BucketLimit limit) => limit.Rate / Math.Max(1, _link.Regions());

    /// <summary>Whether the allocator has not answered for so long that the region uses its equal part of every quota.</summary>
    private bool IsAlone => _options.Clock.Monotonic - _answeredAt >= _times.Alone;

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _asking.ConfigureAwait(false);

        // If the quota service cannot start, the gateways apply the quotas alone.
        _options.Connections?.UseAlone(1);
        NoteFailure(false);
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        while (true)
        {
            await Task.Delay(_times.Contact, _options.Clock.Provider, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (_stop.IsCancellationRequested)
            {
                return;
            }

            await AskAsync().ConfigureAwait(false);
        }
    }

    private void NoteFailure(bool hasFailed)
    {
        _hasFailed = hasFailed;
        _options.Connections?.IsCutOff = hasFailed;
    }

    /// <summary>Never throws: whatever goes wrong, the next request may succeed.</summary>
    private async Task AskAsync()
    {
        try
        {
            var regions = _link.Regions();
            _held.SetRegions(regions);
            _partOfProcess = 1.0 / Math.Max(1, regions * _options.Gateways());
            var limits = _options.Limits.Table;
            var connections = _options.Connections?.Ask(limits, _options.Clock.Monotonic) ?? [];
            if (limits.IsEmpty || (regions <= 1 && connections.Count == 0 && !limits.Limits(QuotaEntity.AllTenants.Tenant)))
            {
                // After a failure, only an answer shows that the allocator is reachable.
                _answeredAt = _hasFailed ? _answeredAt : _options.Clock.Monotonic;
                return;
            }

            using var late = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
            late.CancelAfter(_times.Patience);
            var ask = _held.Ask(_usage.Demands(limits, PartOf), _options.Clock.Monotonic, _waited()) with { Connections = connections };
            var answer = ShareCodec.ReadAnswer(await _link.Ask(ShareCodec.Write(ask), late.Token).ConfigureAwait(false));
            var isInTime = _held.Answer(answer, _options.Clock.Monotonic);
            if (IsAlone)
            {
                _options.Connections?.UseAlone(0);
            }

            if (isInTime && connections.Count > 0)
            {
                _options.Connections?.Answer(answer.Connections);
            }

            _answeredAt = _options.Clock.Monotonic;
            NoteFailure(false);
            if (_isSilent)
            {
                _isSilent = false;
                _log.LogInformation("region {Region} shares the quotas with the others again", _link.Region);
            }
        }
        catch (Exception e)
        {
            NoteFailure(true);
            if (IsAlone)
            {
                _options.Connections?.UseAlone(_partOfProcess);
            }

            if (!_isSilent && !_stop.IsCancellationRequested && _options.Clock.Monotonic - _answeredAt >= Tolerated)
            {
                _isSilent = true;
                _log.LogWarning("region {Region} uses its equal part of the quotas, the allocator of all regions does not answer: {Problem}", _link.Region, e.Message);
            }
        }
    }
}
