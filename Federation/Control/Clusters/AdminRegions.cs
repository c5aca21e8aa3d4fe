using Federation.Control.Groups;
using Federation.Control.Measurements;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Control.Clusters;

/// <summary>Sends <see cref="AdminCall"/>s to regions. Methods throw <see cref="RefusedException"/>. Thread-safe.</summary>
internal sealed class AdminRegions(IFederationView ledger, ControlOptions options)
{
    /// <summary>Asks the region's cluster on which a tenant lives.</summary>
    public Task<AdminAnswer> AskAsync(RegionId region, string tenant, AdminCall call, CancellationToken cancel) =>
        AskClusterAsync(region, ledger.Image.PlacementOf(region, tenant), call, cancel);

    public async Task<AdminAnswer> AskClusterAsync(RegionId region, string cluster, AdminCall call, CancellationToken cancel)
    {
        try
        {
            var peer = options.PeerOf(region) ?? throw new IOException("no process of the region is known");
            var answer = (await peer.MeasureAsync(new MeasureCall.Administer(cluster, call), cancel).ConfigureAwait(false)).Admin
                ?? throw new IOException("its answer is empty");
            return answer.Refusal is { } refusal ? throw new RefusedException(refusal) : answer;
        }
        catch (IOException e)
        {
            var what = call is AdminCall.Change ? "has not confirmed the change" : "does not answer";
            throw RefusedException.Unavailable($"{region} {what}: {e.Message}");
        }
    }
}
