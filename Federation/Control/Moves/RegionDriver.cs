using Federation.Control.Ledger;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Regions;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Control.Moves;

/// <summary>
/// Runs a <see cref="RegionMachine"/>: passes it the ledger, the time and the results of its calls, and has the calls carried out. It has no thread of its own, and uses only
/// the clock's timers, so the simulator runs it too. Disposing it cancels the calls, and waits until they have ended. Thread-safe.
/// </summary>
internal sealed class RegionDriver : IAsyncDisposable
{
    /// <summary>How many calls to a region's cluster are carried out at once.</summary>
    public const int MaxClusterCalls = 16;

    /// <summary>How many topics' commands are sent to the ledger at once. One by one, those of a large region take longer than the minute that `fed` waits.</summary>
    public const int MaxCommands = 100;

    private readonly RegionMachine _machine;
    private readonly IControlLedger? _ledger;
    private readonly Func<RegionCall, CancellationToken, Task<object?>> _carryOut;
    private readonly Clock _clock;
    private readonly Func<int?>? _leadingEpoch;
    private readonly ITimer _changed;
    private readonly ITimer _deadline;
    private readonly CancellationTokenSource _stop = new();
    private readonly Outbox<RegionCall> _outbox = new();
    private readonly TaskCompletionSource _idle = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private readonly Queue<(RegionCall? Call, object? Result, RegionFailure? Failure)> _inputs = new();
    private int _calls;
    private bool _isStepping;
    private bool _isStopped;

    /// <summary>Begins with the procedures that the machine has.</summary>
    /// <param name="leadingEpoch">Returns the epoch in which this node leads the control quorum; null if it does not.</param>
    public RegionDriver(RegionMachine machine, RegionEffects effects, Clock clock, Func<int?>? leadingEpoch = null)
        : this(machine, effects.Ledger, effects.CarryOutAsync, clock, leadingEpoch)
    {
    }

    private RegionDriver(
        RegionMachine machine,
        IControlLedger? ledger,
        Func<RegionCall, CancellationToken, Task<object?>> carryOut,
        Clock clock,
        Func<int?>? leadingEpoch)
    {
        (_machine, _ledger, _carryOut, _clock, _leadingEpoch) = (machine, ledger, carryOut, clock, leadingEpoch);
        _changed = clock.Provider.CreateTimer(_ => Post(default), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        _deadline = clock.Provider.CreateTimer(_ => Post(default), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        ledger?.Changed += OnLedgerChanged;
        Post(default);
    }

    /// <summary>Runs one procedure that decides for the federation, until it has ended. Throws <see cref="IOException"/> if it fails.</summary>
    public static Task RunAsync(
        Func<RegionMachine, IEnumerable<RegionCall>> procedure, RegionEffects effects, Clock clock, CancellationToken cancel) =>
        RunAsync(procedure, effects.Ledger, effects.CarryOutAsync, clock, cancel);

    /// <summary>The same with other effects.</summary>
    /// <param name="ledger">Null if the procedure does not read the ledger.</param>
    public static async Task RunAsync(
        Func<RegionMachine, IEnumerable<RegionCall>> procedure,
        IControlLedger? ledger,
        Func<RegionCall, CancellationToken, Task<object?>> carryOut,
        Clock clock,
        CancellationToken cancel)
    {
        var machine = new RegionMachine(default(RegionId), MaxCommands);
        machine.Start(procedure(machine));
        var driver = new RegionDriver(machine, ledger, carryOut, clock, leadingEpoch: null);
        await using (driver.ConfigureAwait(false))
        {
            using var cancelling = cancel.Register(() => driver._idle.TrySetCanceled(cancel));
            await driver._idle.Task.ConfigureAwait(false);
        }

        if (machine.Failure is { } failure)
        {
            cancel.ThrowIfCancellationRequested();
            throw new IOException(failure.Message);
        }
    }

    public async ValueTask DisposeAsync()
    {
        _ledger?.Changed -= OnLedgerChanged;
        lock (_gate)
        {
            _isStopped = true;
            EndIfQuiet();
        }

        if (!_ended.Task.IsCompleted)
        {
            await _stop.CancelAsync().ConfigureAwait(false);
            await _ended.Task.ConfigureAwait(false);
        }

        _changed.Dispose();
        _deadline.Dispose();
        _stop.Dispose();
    }

    // The ledger's handlers must return at once. Changing a timer that was disposed has no effect.
    private void OnLedgerChanged() => _changed.Change(TimeSpan.Zero, Timeout.InfiniteTimeSpan);

    /// <summary>Steps the machine with an input, unless another thread does so. Then that thread takes the input, too.</summary>
    private void Post((RegionCall? Call, object? Result, RegionFailure? Failure) input)
    {
        lock (_gate)
        {
            _calls -= input.Call is null ? 0 : 1;
            _inputs.Enqueue(input);
            if (_isStepping)
            {
                return;
            }

            _isStepping = true;
        }

        var isIdle = false;
        while (TryTake(out var next))
        {
            var image = _ledger?.Image ?? FederationImage.Empty;
            var step = new RegionInput(image, _leadingEpoch?.Invoke(), next.Call, next.Result, next.Failure)
            {
                HasSafeDefaults = _ledger?.HasSafeDefaults == true,
            };
            _machine.Step(step, _clock.Now, _outbox);
            lock (_gate)
            {
                _calls += _outbox.Effects.Count;
            }

            foreach (var call in _outbox.Effects)
            {
                _ = CarryOutAsync(call);
            }

            _outbox.Clear();
            isIdle = _machine.IsIdle;
            _deadline.Change(_machine.Deadline is { } deadline ? DelayUntil(deadline) : Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }

        if (isIdle)
        {
            _idle.TrySetResult();
        }
    }

    /// <summary>Rounded up, because timers round down to milliseconds.</summary>
    private TimeSpan DelayUntil(Instant deadline) => TimeSpan.FromMilliseconds(Math.Max(0, Math.Ceiling((deadline - _clock.Monotonic).TotalMilliseconds)));

    private bool TryTake(out (RegionCall? Call, object? Result, RegionFailure? Failure) input)
    {
        lock (_gate)
        {
            _isStepping = _inputs.TryDequeue(out input) && !_isStopped;
            EndIfQuiet();
            return _isStepping;
        }
    }

    private void EndIfQuiet()
    {
        if (_isStopped && !_isStepping && _calls == 0)
        {
            _ended.TrySetResult();
        }
    }

    /// <summary>Calls to another region get more time if the regions are far apart.</summary>
    private TimeSpan? TimeoutOf(RegionCall call) => call.Limit is { } limit && _ledger is not null
        && call is RegionCall.ReadReplicas or RegionCall.HasTopic or RegionCall.WhyNoMirror or RegionCall.AwaitGateways
            ? RoundTrip.Longest(_ledger.Image).Extend(limit)
            : call.Limit;

    private async Task CarryOutAsync(RegionCall call)
    {
        var (result, failure) = ((object?)null, (RegionFailure?)null);
        using (var late = TimeoutOf(call) is { } limit ? new CancellationTokenSource(limit, _clock.Provider) : null)
        using (var both = CancellationTokenSource.CreateLinkedTokenSource(late?.Token ?? CancellationToken.None, _stop.Token))
        {
            try
            {
                result = await _carryOut(call, both.Token).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                // Whatever it is, the procedure decides whether to try again.
                failure = new(e.Message);
            }
        }

        Post((call, result, failure));
    }
}
