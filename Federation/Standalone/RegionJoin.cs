using Federation.Control.Ledger;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Standalone;

/// <summary>Adds a region or a further cluster that starts for the first time to the ledger.</summary>
internal static class RegionJoin
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The region's slot. If the region has joined before, the slot is read from the ledger, so that the region can start while the ledger is not writable. Otherwise, this
    /// waits for the control nodes until it is cancelled: machines start in any order.
    /// </summary>
    public static Task<int> SlotAsync(IControlLedger ledger, RegionId region, Clock clock, ILogger logger, CancellationToken cancel) => SlotAsync(
        ledger, region, new FederationCommand.JoinRegion(region), image => image.Regions.TryGetValue(region.Name, out var slot) ? slot : null, clock, logger, cancel);

    /// <summary>The same for a further cluster of the region, whose brokers start.</summary>
    public static Task<int> SlotAsync(IControlLedger ledger, RegionId region, string cluster, Clock clock, ILogger logger, CancellationToken cancel) => SlotAsync(
        ledger, region, new FederationCommand.ReserveCluster(cluster, region.Name),
        image => image.Clusters.GetValueOrDefault(cluster) is { Kind: ClusterKind.Federation, State: not ClusterState.Removed } known && known.Region == region ? known.Slot : null,
        clock, logger, cancel);

    private static async Task<int> SlotAsync(
        IControlLedger ledger, RegionId region, FederationCommand join, Func<FederationImage, int?> slotIn, Clock clock, ILogger logger, CancellationToken cancel)
    {
        string? logged = null;
        int? slot;
        while ((slot = slotIn(ledger.Image)) is null)
        {
            try
            {
                var reply = await ledger.ExecuteAsync(join, cancel).ConfigureAwait(false);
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

        return slot.Value;
    }
}
