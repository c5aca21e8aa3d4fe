using Federation.Core.Homes;
using Federation.Core.Regions;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>The procedure that renews the region's lease, as long as the region is the home of topics with automatic failover. See <see cref="HomeLease"/>.</summary>
public sealed class LeaseRenewal
{
    // A new topic gets its lease at once. If many topics change within this time, they get it with one renewal.
    private static readonly TimeSpan ShortestPause = TimeSpan.FromMilliseconds(100);

    // The lease begins before the request. If the request waits longer than this for a new control leader, too little of the lease would remain, so it is sent again.
    private static readonly TimeSpan RenewLimit = TimeSpan.FromSeconds(2);

    private readonly RegionMachine _machine;
    private readonly InboundCheck _inbound;

    // When the brokers refuse writes, unless the lease is renewed.
    private Instant? _end;
    private volatile string? _problem;

    public LeaseRenewal(RegionMachine machine)
    {
        (_machine, _inbound) = (machine, new(machine));
        machine.Repeat(Renew, HomeLease.RenewEvery);
    }

    /// <summary>Why the region accepts no writes for topics with automatic failover; null if it does, or has none. Thread-safe.</summary>
    public string? Problem => _problem;

    private IEnumerable<RegionCall> Renew()
    {
        var (image, begin, region) = (_machine.Image, _machine.Now, _machine.Region);
        var isNeeded = HomeLease.TopicsOf(image, region).Count > 0;
        var trip = RoundTrip.Shortest(image);
        RegionCall renew = _inbound.IsUnreachable
            ? All.One([new Fail($"no region with a mirror can connect to the link of {region}")]) with { MayFail = true }
            : new RenewLease(trip.Scale(RenewLimit)) { MayFail = true };
        if (isNeeded)
        {
            yield return renew;
            _end = renew.Failure is null ? begin + trip.Scale(HomeLease.Writes) : _end;
        }

        var before = _problem;
        _problem = _end is null || _machine.Now >= _end ? renew.Failure?.Message : null;
        if ((before is null) != (_problem is null))
        {
            yield return _problem is null ? new Log($"{region} has its lease again, or needs none")
                : new Log($"the lease of {region} has ended, so it accepts no writes for topics with automatic failover: {_problem}", IsWarning: true);
        }

        yield return new Pause(ShortestPause);

        // The time that the renewal took has used up a part of the lease already.
        yield return new Pause(isNeeded ? begin + HomeLease.RenewEvery - _machine.Now : null, image);
    }
}
