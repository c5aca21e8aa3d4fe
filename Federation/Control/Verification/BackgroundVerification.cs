using Federation.Control.Regions;
using Federation.Core.Health;
using Federation.Core.Homes;
using Federation.Core.Verification;
using Hosting;
using Hosting.Durability;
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
    private readonly ILogger _logger;
    private readonly string? _file;
    private readonly BackgroundLoop[] _loops;
    private bool _isLoaded;
    private bool _isChanged;

    /// <summary>Keeps its progress only in memory.</summary>
    public BackgroundVerification(RegionId region, IFederationView ledger, Func<RegionId, IRegionPeer?> peerOf, Clock clock, ILogger logger)
        : this(region, ledger, peerOf, clock, logger, file: null)
    {
    }

    /// <param name="file">Keeps the progress across restarts. If it cannot be used, the comparisons begin again.</param>
    /// <param name="maxRate">See <see cref="VerifySchedule.MaxRate"/>; null for the default.</param>
    internal BackgroundVerification(
        RegionId region, IFederationView ledger, Func<RegionId, IRegionPeer?> peerOf, Clock clock, ILogger logger, string? file,
        long? maxRate = null)
    {
        (_region, _ledger, _clock, _runner) = (region, ledger, clock, new(ledger, peerOf, clock));
        (_logger, _file) = (logger, file);
        _schedule = new(region) { MaxRate = maxRate ?? VerifySchedule.MaxBytesPerSecond };
        _loops =
        [
            Start("comparing new records of mirrors with their homes", cancel => RunAsync(isNew: true, cancel)),
            Start("comparing mirrors with their homes", cancel => RunAsync(isNew: false, cancel)),
            Start("saving how far mirrors are compared", _ =>
            {
                Save();
                return Task.FromResult(VerifySchedule.Retry);
            }),
        ];
    }

    /// <summary>The mirrors that differ from their homes.</summary>
    public IReadOnlyList<Finding> Findings()
    {
        lock (_gate)
        {
            return _schedule.Findings(_ledger.Image);
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var loop in _loops)
        {
            await loop.DisposeAsync().ConfigureAwait(false);
        }

        TryFile(Save);
    }

    private BackgroundLoop Start(string name, Func<CancellationToken, Task<TimeSpan>> work)
    {
        // A region that has just started needs its disks and its network to catch up.
        var (loop, runs) = (new BackgroundLoop(name, VerifySchedule.Retry, _clock, _logger), 0L);
        loop.Start(cancel => runs++ == 0 ? Task.FromResult(VerifySchedule.Retry) : work(cancel));
        return loop;
    }

    private async Task<TimeSpan> RunAsync(bool isNew, CancellationToken cancel)
    {
        IReadOnlyList<(FederatedTopic Topic, int Partition, long From)> due;
        lock (_gate)
        {
            // By now, this process has the current ledger, which decides what is still valid.
            if (!Interlocked.Exchange(ref _isLoaded, true) && File.Exists(_file))
            {
                TryFile(() => _schedule.Load(File.ReadAllBytes(_file), _ledger.Image, _clock.Now));
            }

            due = _schedule.Due(_ledger.Image, _clock.Monotonic, isNew);
        }

        foreach (var (topic, partition, _) in due)
        {
            var pause = await TakeTurnAsync(topic, partition, isNew, cancel).ConfigureAwait(false);
            await Task.Delay(pause, _clock.Provider, cancel).ConfigureAwait(false);
        }

        return due.Count == 0 ? VerifySchedule.Retry : TimeSpan.Zero;
    }

    /// <summary>Returns the pause after the turn.</summary>
    private async Task<TimeSpan> TakeTurnAsync(FederatedTopic topic, int partition, bool isNew, CancellationToken cancel)
    {
        var began = _clock.Monotonic;
        (LogComparison Turn, long Bytes) next;
        lock (_gate)
        {
            next = _schedule.Begin(topic, partition, began, isNew);
        }

        await _runner.RunAsync(next.Turn, topic, _region, new(next.Bytes), cancel).ConfigureAwait(false);
        lock (_gate)
        {
            _isChanged = true;
            _schedule.Note(topic, partition, next.Turn, _clock.Monotonic, isNew);
            return _schedule.PauseAfter(next.Turn, _clock.Monotonic - began, isNew);
        }
    }

    private void Save()
    {
        byte[]? progress;
        lock (_gate)
        {
            (progress, _isChanged) = (_isChanged ? _schedule.Save(_clock.Now) : null, false);
        }

        if (_file is not null && progress is not null)
        {
            Disk.CreateDirectory(Path.GetDirectoryName(Path.GetFullPath(_file))!);
            Disk.ReplaceFile(_file, progress);
        }
    }

    private void TryFile(Action use)
    {
        try
        {
            use();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            _logger.LogWarning("{File} cannot be used, so some records of mirrors are compared again: {Reason}", _file, e.Message);
        }
    }
}
