using Federation.Control.Ledger;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Standalone;

/// <summary>Adds a region that starts for the first time to the ledger.</summary>
internal static class RegionJoin
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The region's slot. If the region has joined before, the slot is read from the ledger, so that the region can start while the ledger is not writable. Otherwise, this
    /// waits for the control nodes until it is cancelled: machines start in any order.
    /// </summary>
    public static async Task<int> SlotAsync(IControlLedger ledger, RegionId region, Clock clock, ILogger logger, CancellationToken cancel)
    {
        string? logged = null;
        int slot;
        while (!ledger.Image.Regions.TryGetValue(region.Name, out slot))
        {
            try
            {
                var reply = await ledger.ExecuteAsync(new FederationCommand.JoinRegion(region), cancel).ConfigureAwait(false);
                return reply.Error == FederationError.None ? reply.Slot : throw new FederationStartException(reply.Message!) { IsWrongOption = reply.Error == FederationError.Conflict };
            }
            catch (IOException e) when (ledger is not ControlStore)
            {
                if (e.Message != logged)
                {
                    logger.LogInformation("region {Region} waits for the control nodes, to join the federation: {Reason}", region, logged = e.Message);
                }

                await Task.Delay(Pause, clock.Provider, cancel).ConfigureAwait(false);
            }
        }

        return slot;
    }
}
