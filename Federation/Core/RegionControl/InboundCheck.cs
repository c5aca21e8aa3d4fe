using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// The procedure with which a home finds out that it can call other regions, but they cannot call it. It could renew its lease for ever,
/// although no record is mirrored and no other region can write.
/// </summary>
internal sealed class InboundCheck
{
    /// <summary>Longer than a standby needs to take over the home's link.</summary>
    internal static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(4);

    private readonly RegionMachine _machine;

    // Measured here, because a mirror also reports a long silence just after its own outage.
    private Instant? _unreachableSince;

    public InboundCheck(RegionMachine machine)
    {
        _machine = machine;
        machine.Repeat(Check, Interval);
    }

    /// <summary>Whether all mirrors of the leased topics run and could take over, and none has reached this region in time.</summary>
    public bool IsUnreachable => _machine.Now - _unreachableSince >= Timeout;

    private IEnumerable<RegionCall> Check()
    {
        var leased = _machine.Image.Topics.Values.Where(topic => topic.IsLeased && topic.Home == _machine.Region).ToList();
        var read = new ReadReports([.. leased.SelectMany(static topic => topic.Mirrors).Distinct()]) { MayFail = true };
        yield return All.Calls(leased.Count == 0 ? [] : [read]);
        var isUnheard = read.Result is { } reports
            && leased.TrueForAll(topic => topic.Mirrors.All(region => Waits(reports, topic, region)));
        _unreachableSince = isUnheard ? _unreachableSince ?? _machine.Now : null;

        // A report has the mirrors of a whole region. All clusters of this process ask at the same moments, so that they share one.
        yield return new Pause(Interval - TimeSpan.FromTicks(_machine.Now.Ticks % Interval.Ticks));
    }

    private static bool Waits(MirrorReports reports, FederatedTopic topic, RegionId region) => reports.IsUsable(topic, region)
        && reports.Of(topic, region).All(static mirror => !mirror.IsFilling && mirror.SilentMs >= Interval.TotalMilliseconds);
}
