using Federation.Core.RegionControl;
using Kernel.Ids;
using Kernel.Machines;

namespace Tests.Unit.Homes;

/// <summary>Runs the machine of a region that leads the control quorum. Each call is answered at once.</summary>
internal sealed class MachineDriver(RegionId region)
{
    private Instant _now;

    public RegionMachine Machine { get; } = new(region, maxCalls: 4);

    /// <summary>All calls so far.</summary>
    public List<RegionCall> Calls { get; } = [];

    /// <summary>The time that each append takes.</summary>
    public TimeSpan AppendTime { get; set; }

    /// <inheritdoc cref="RegionInput.HasSafeDefaults"/>
    public bool HasSafeDefaults { get; set; }

    /// <summary>Lets time pass.</summary>
    /// <param name="answer">Returns a call's result, or a <see cref="RegionFailure"/>.</param>
    public void Run(OrdersLedger ledger, int seconds, Func<RegionCall, object?> answer)
    {
        var (end, calls, outbox) = (_now + TimeSpan.FromSeconds(seconds), new Queue<RegionCall>(), new Outbox<RegionCall>());
        do
        {
            calls.TryDequeue(out var call);
            _now = call is null && Machine.Deadline is { } deadline && deadline <= end && deadline > _now ? deadline : _now;
            _now += call is RegionCall.AppendRecords ? AppendTime : TimeSpan.Zero;
            var result = call is null ? null : answer(call);
            var failure = result as RegionFailure;
            var input = new RegionInput(ledger.Image, 1, call, failure is null ? result : null, failure);
            Machine.Step(input with { HasSafeDefaults = HasSafeDefaults }, new(_now, 0), outbox);
            outbox.Effects.ToList().ForEach(calls.Enqueue);
            Calls.AddRange(outbox.Effects);
            outbox.Clear();
        }
        while (calls.Count > 0 || Machine.Deadline <= end);
        _now = end;
    }
}
