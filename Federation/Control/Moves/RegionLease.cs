using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.RegionControl;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Moves;

/// <summary>
/// Runs <see cref="LeaseRenewal"/> for one region. If the ledger or all brokers are unreachable, the lease ends: the brokers refuse writes for topics with automatic failover, and
/// control gives them another home. It has a machine of its own, so that renewals never wait for other calls.
/// </summary>
public sealed class RegionLease : IAsyncDisposable
{
    private readonly LeaseRenewal _renewal;
    private readonly RegionDriver _driver;

    public RegionLease(RegionId region, IControlLedger ledger, ILeasedBrokers brokers, Clock clock, ILogger logger)
        : this(region, ledger, brokers, static _ => null, clock, logger)
    {
    }

    /// <summary>The lease also ends if the other regions answer, and say that they cannot reach this one.</summary>
    /// <param name="peerOf">Returns another region; null if no process of it is known.</param>
    public RegionLease(
        RegionId region, IControlLedger ledger, ILeasedBrokers brokers, Func<RegionId, IRegionPeer?> peerOf, Clock clock, ILogger logger)
    {
        var machine = new RegionMachine(region, RegionDriver.MaxClusterCalls);
        _renewal = new(machine);
        var mirrors = new PeerMirrors(peerOf);
        _driver = new(machine, new(ledger, clock) { Region = region, Brokers = brokers, Mirrors = mirrors, Logger = logger }, clock);
    }

    /// <summary>Why the region accepts no writes for topics with automatic failover; null if it does, or has none.</summary>
    public string? Trouble => _renewal.Problem;

    public ValueTask DisposeAsync() => _driver.DisposeAsync();
}
