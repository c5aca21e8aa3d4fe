using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Verification;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Verification;

/// <summary>Slowly compares a region's mirrors with their homes, as <see cref="VerifySchedule"/> decides, and reports the differences as findings. Thread-safe.</summary>
public sealed class BackgroundVerification : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly VerifySchedule _schedule;
    private readonly ComparisonRunner _runner;
    private readonly RegionId _region;
    private readonly IFederationView _ledger;
    private readonly Clock _clock;
    private readonly BackgroundLoop _loop;
    private bool _hasWaited;

    public BackgroundVerification(RegionId region, IFederationView ledger, Func<RegionId, IRegionPeer?> peerOf, Clock clock, ILogger logger)
    {
        (_region, _ledger, _clock, _schedule, _runner) = (region, ledger, clock, new(region), new(ledger, peerOf, clock));
        _loop = new("comparing mirrors with their homes", VerifySchedule.Retry, clock, logger);
        _loop.Start(RunAsync);
    }

    /// <summary>The mirrors that differ from their homes.</summary>
    public IReadOnlyList<Finding> Findings()
    {
        lock (_gate)
        {
            return _schedule.Findings(_ledger.Image);
        }
    }

    public ValueTask DisposeAsync() => _loop.DisposeAsync();

    private async Task<TimeSpan> RunAsync(CancellationToken cancel)
    {
        // A region that has just started needs its disks and its network to catch up.
        if (!_hasWaited)
        {
            _hasWaited = true;
            return VerifySchedule.Retry;
        }

        IReadOnlyList<(FederatedTopic Topic, int Partition, long From)> due;
        lock (_gate)
        {
            due = _schedule.Due(_ledger.Image, _clock.Monotonic);
        }

        foreach (var (topic, partition, from) in due)
        {
            var turn = new LogComparison(topic.ClusterName, partition, from) { ComparesRecords = !topic.HasEqualBytes(_region) };
            await _runner.RunAsync(turn, topic, _region, new(VerifySchedule.BytesPerTurn), cancel).ConfigureAwait(false);
            lock (_gate)
            {
                _schedule.Note(topic, partition, turn, _clock.Monotonic);
            }

            await Task.Delay(VerifySchedule.PauseAfter(turn), _clock.Provider, cancel).ConfigureAwait(false);
        }

        return due.Count == 0 ? VerifySchedule.Retry : TimeSpan.Zero;
    }
}
