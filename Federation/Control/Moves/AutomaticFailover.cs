using Federation.Control.Ledger;
using Federation.Core.RegionControl;
using Hosting;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Moves;

/// <summary>Runs <see cref="LostRegions"/>: on the leader of the control quorum, gives the topics of a region whose lease has ended another home. On other nodes it waits.</summary>
public sealed class AutomaticFailover : IAsyncDisposable
{
    private readonly LostRegions _lost;
    private readonly RegionDriver _driver;

    /// <param name="leadingEpoch">Returns the epoch in which this node leads the control quorum; null if it does not.</param>
    public AutomaticFailover(IControlLedger ledger, Func<int?> leadingEpoch, HomeMoves moves, Clock clock, ILogger logger)
    {
        var machine = new RegionMachine(default, RegionDriver.MaxCommands);
        _lost = new(machine);
        _driver = new(machine, moves.Effects with { Ledger = ledger, Logger = logger }, clock, leadingEpoch);
    }

    /// <summary>Topics whose home is lost and that have no other home yet, each with the reason.</summary>
    public IReadOnlyList<string> Troubles => _lost.Problems;

    public ValueTask DisposeAsync() => _driver.DisposeAsync();
}
