using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Transport.Clusters;

namespace Federation.Control.Regions;

/// <summary>
/// Carries out a process's <see cref="RoleElection"/>: sends its claims to the ledger, and runs the work that changes the region's cluster while the process may do so.
/// Disposing it stops the work, and then releases the roles. Thread-safe.
/// </summary>
public sealed partial class RoleClaims : IAsyncDisposable
{
    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(100);

    // The lease begins before the request. If the request waits longer than this for a new control leader, too little of the lease would remain, so it is sent again.
    private static readonly TimeSpan ClaimLimit = TimeSpan.FromSeconds(2);
    private readonly Lock _gate = new();
    private readonly RoleElection _election;
    private readonly IControlLedger _ledger;
    private readonly Func<string, bool> _canServe;
    private readonly Func<Clock, IAsyncDisposable>? _startWork;
    private readonly Func<IAsyncDisposable>? _startMonitors;
    private readonly Func<bool> _isActive;
    private readonly Clock _clock;
    private readonly ILogger _logger;
    private readonly BackgroundLoop _loop;
    private (long Term, IAsyncDisposable Work)? _running;
    private IAsyncDisposable? _monitors;
    private string? _logged;

    /// <param name="node">The name of this process.</param>
    /// <param name="canServe">Whether this process can do the work of a role now. Must not wait.</param>
    /// <param name="startWork">Starts the work, which has to call the cluster with the given clock; null if the process lacks the role control.</param>
    /// <param name="startMonitors">Starts work that only reads the cluster. It needs no lease, and so no control quorum: it runs until the ledger names another holder.</param>
    public RoleClaims(
        RegionId region, string node, IControlLedger ledger, Func<string, bool> canServe, Func<Clock, IAsyncDisposable>? startWork, Clock clock, ILogger logger,
        Func<IAsyncDisposable>? startMonitors = null)
    {
        (_startMonitors, _isActive) = (startMonitors, () => ActiveRoles.IsActive(ledger.Image, region.Name, ActiveRoles.Control, node));
        (_election, _ledger, _canServe, _startWork, _clock, _logger) = (new(region.Name, node), ledger, canServe, startWork, clock, logger);
        _loop = new("claiming the roles of this process", RoleElection.RenewEvery, clock, logger);

        // The only control process of a region works as soon as it has started.
        StartWork();
        StartMonitors();
        ledger.Changed += _loop.Wake;
        _loop.Start(RunAsync);
    }

    private long? Term
    {
        get
        {
            lock (_gate)
            {
                return _election.TermOf(_ledger.Image, _clock.Monotonic);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        _ledger.Changed -= _loop.Wake;
        await _loop.DisposeAsync().ConfigureAwait(false);
        await StopMonitorsAsync().ConfigureAwait(false);
        await StopWorkAsync().ConfigureAwait(false);
        if (_ledger.Trouble is null && _election.Release(_ledger.Image) is { } release)
        {
            // If this fails, the standbys wait until the lease has ended.
            await TrySendAsync(release, CancellationToken.None).ConfigureAwait(false);
        }
    }

    private async Task<TimeSpan> RunAsync(CancellationToken cancel)
    {
        await FollowTermAsync().ConfigureAwait(false);
        var image = _ledger.Image;
        var sent = _clock.Monotonic;
        if (_election.Next(image, _ledger.Trouble is null, _canServe, sent) is { } claim
            && await TrySendAsync(claim, cancel).ConfigureAwait(false) && !RoundTrip.WasLowered(image, _ledger.Image))
        {
            lock (_gate)
            {
                _election.Accepted(claim, sent, _clock.Monotonic);
            }

            await FollowTermAsync().ConfigureAwait(false);
        }

        return _election.IsContested(image) ? CheckEvery : Timeout.InfiniteTimeSpan;
    }

    /// <summary>Returns whether the ledger has accepted the command.</summary>
    private async Task<bool> TrySendAsync(FederationCommand.ClaimRoles command, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(RoundTrip.Shortest(_ledger.Image).Scale(ClaimLimit), _clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            var reply = await _ledger.ExecuteAsync(command, both.Token).ConfigureAwait(false);
            _logged = null;
            return reply.Error == FederationError.None;
        }
        catch (Exception e) when (e is IOException or OperationCanceledException && !cancel.IsCancellationRequested)
        {
            var reason = e is IOException ? e.Message : "the control ledger does not answer in time";
            if (reason != _logged)
            {
                LogNotClaimed(_logged = reason);
            }

            return false;
        }
    }

    private async Task FollowTermAsync()
    {
        if (_running is { } running && running.Term != Term)
        {
            await StopWorkAsync().ConfigureAwait(false);
            LogStopped();
        }

        if (StartWork())
        {
            LogStarted();
        }

        if (!_isActive())
        {
            await StopMonitorsAsync().ConfigureAwait(false);
        }

        StartMonitors();
    }

    private void StartMonitors() => _monitors ??= _isActive() ? _startMonitors?.Invoke() : null;

    private ValueTask StopMonitorsAsync() => Interlocked.Exchange(ref _monitors, null)?.DisposeAsync() ?? default;

    private bool StartWork()
    {
        if (_running is not null || _startWork is null || Term is not { } term)
        {
            return false;
        }

        _running = (term, _startWork(new(new LeasedTime(_clock.Provider, () => Term == term))));
        return true;
    }

    private async Task StopWorkAsync()
    {
        if (_running is { } running)
        {
            _running = null;
            await running.Work.DisposeAsync().ConfigureAwait(false);
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "this process is the active control node of its region")]
    private partial void LogStarted();

    [LoggerMessage(Level = LogLevel.Information, Message = "this process stops changing its region's cluster: it has no lease for the role control")]
    private partial void LogStopped();

    [LoggerMessage(Level = LogLevel.Warning, Message = "this process cannot claim its roles: {Reason}")]
    private partial void LogNotClaimed(string reason);
}
