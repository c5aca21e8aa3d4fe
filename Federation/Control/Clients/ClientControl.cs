using Federation.Control.Ledger;
using Federation.Control.Moves;
using Federation.Control.Quorum;
using Federation.Core.Clients;
using Federation.Core.RegionControl;
using Microsoft.Extensions.Logging;

namespace Federation.Control.Clients;

/// <summary>Runs <see cref="ClientChanges"/> and drills in a process that can decide for the ledger, while it does so.</summary>
internal static class ClientControl
{
    public static IAsyncDisposable Start(IControlLedger ledger, ControlNode control, ILogger logger)
    {
        var (machine, effects) = (new RegionMachine(default, RegionDriver.MaxCommands), control.Moves.Effects with { Logger = logger });
        _ = new ClientChanges(machine);
        _ = new Core.Drills.RunningDrills(machine);
        return new RegionDriver(machine, effects, effects.Clock, () => ledger is QuorumLedger quorum ? quorum.LeadingEpoch : 0);
    }
}
