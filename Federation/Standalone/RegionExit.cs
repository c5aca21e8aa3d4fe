using Federation.Control.Ledger;
using Federation.Control.Quorum;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;

namespace Federation.Standalone;

/// <summary>Tells a process that its region was removed from the federation, so that it serves no more clients.</summary>
internal static class RegionExit
{
    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(200);

    /// <summary>Returns the reason for operators when the process has to stop. A control node runs until it has lost its vote, because the others may need it for that.</summary>
    public static async Task<string> UntilRemovedAsync(IControlLedger ledger, RegionId region, Clock clock, CancellationToken cancel)
    {
        do
        {
            await ledger.UntilAsync(image => image.RemovedRegions.ContainsKey(region.Name), cancel).ConfigureAwait(false);
            while ((ledger as QuorumLedger)?.Status is { } status && status.Voters.Any(voter => voter.Key.Id == status.NodeId) && ledger.Image.RemovedRegions.ContainsKey(region.Name))
            {
                await Task.Delay(CheckEvery, clock.Provider, cancel).ConfigureAwait(false);
            }
        }
        while (await TryJoinAsync(ledger, region, cancel).ConfigureAwait(false));

        return $"region {region} was removed from the federation. After `fed region add {region}`, it joins again when it starts";
    }

    /// <summary>Returns the reason for operators when the region has joined again with another slot than this process uses.</summary>
    public static async Task<string> UntilSlotChangesAsync(IControlLedger ledger, RegionId region, int slot, CancellationToken cancel)
    {
        await ledger.UntilAsync(image => image.Regions.GetValueOrDefault(region.Name, slot) != slot, cancel).ConfigureAwait(false);
        return $"region {region} has joined the federation again, and has other producer ids now. Start this process again";
    }

    /// <summary>A lost region learns of its removal only after it has started with its old disks. By then, an operator may have added it again.</summary>
    private static async Task<bool> TryJoinAsync(IControlLedger ledger, RegionId region, CancellationToken cancel)
    {
        try
        {
            return (await ledger.ExecuteAsync(new FederationCommand.JoinRegion(region), cancel).ConfigureAwait(false)).Error == FederationError.None;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
