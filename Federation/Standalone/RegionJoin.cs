using Federation.Control.Ledger;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;

namespace Federation.Standalone;

/// <summary>Adds a region that starts for the first time to the ledger.</summary>
internal static class RegionJoin
{
    /// <summary>Machines often start together, and then the control nodes may answer late or have no leader yet.</summary>
    internal static readonly TimeSpan Limit = TimeSpan.FromMinutes(2);

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The region's slot. If the region has joined before, the slot is read from the ledger, so that the region can start while the ledger is not writable. Throws
    /// <see cref="IOException"/> if the ledger cannot be changed for <see cref="Limit"/>.
    /// </summary>
    public static async Task<int> SlotAsync(IControlLedger ledger, RegionId region, Clock clock, CancellationToken cancel)
    {
        var until = clock.Monotonic + Limit;
        int slot;
        while (!ledger.Image.Regions.TryGetValue(region.Name, out slot))
        {
            try
            {
                var reply = await ledger.ExecuteAsync(new FederationCommand.JoinRegion(region), cancel).ConfigureAwait(false);
                return reply.Error == FederationError.None ? reply.Slot : throw new FederationStartException(reply.Message!);
            }
            catch (IOException) when (ledger is not ControlStore && clock.Monotonic < until)
            {
                await Task.Delay(Pause, clock.Provider, cancel).ConfigureAwait(false);
            }
        }

        return slot;
    }
}
