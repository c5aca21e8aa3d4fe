using System.Net.Sockets;
using Federation.Control.Ledger;
using Federation.Control.Regions;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;

namespace Federation.Control.Bundles;

/// <summary>Asks the regions which topics of bundles they have that are not federated. Thread-safe; keeps no state.</summary>
internal sealed class BundleTopics(IControlLedger ledger, Func<RegionId, IRegionPeer?> peerOf, Clock clock)
{
    /// <summary>How long a request waits for a region that it can do without.</summary>
    private static readonly TimeSpan AnswerLimit = TimeSpan.FromSeconds(2);

    /// <summary>The topics that would be missing if a region were lost, because their bundles have not adopted them. Empty if the region does not answer.</summary>
    public async Task<IReadOnlyList<(FederatedBundle Bundle, string Topic)>> AtRiskAsync(RegionId region, IReadOnlyList<FederatedBundle> bundles, CancellationToken cancel) =>
        bundles.Count > 0 && await TryListAsync(region, cancel).ConfigureAwait(false) is { } present
            ? [.. bundles.SelectMany(bundle => ledger.Image.Unadopted(bundle, present).Select(topic => (bundle, topic.Name)))]
            : [];

    /// <summary>Adopts the bundle's new topics now, and waits a short time until its home has confirmed all members.</summary>
    public async Task AdoptAsync(FederatedBundle bundle, CancellationToken cancel)
    {
        var before = ledger.Image;
        if (before.FindBundle(bundle.Tenant.Name, bundle.Name) is not { } present || await TryListAsync(before.LogOf(present).Home, cancel).ConfigureAwait(false) is not { } topics)
        {
            return;
        }

        await BundleAdopter.AdoptAsync(ledger, before, present, topics, cancel).ConfigureAwait(false);
        using var late = new CancellationTokenSource(AnswerLimit, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            await ledger.UntilAsync(
                image => image.FindBundle(bundle.Tenant.Name, bundle.Name) is not { } now
                    || image.MembersOf(now).All(static member => member is { HomeId: not null, Move: not { IsCancelled: true } }),
                both.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            // The next step of the request says what is missing.
        }
    }

    /// <summary>A cluster's topics with their numbers of partitions; null if the region does not answer in time.</summary>
    public async Task<IReadOnlyDictionary<string, int>?> TryListAsync(RegionId region, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(AnswerLimit, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            return peerOf(region) is { } peer ? await peer.ListTopicsAsync(both.Token).ConfigureAwait(false) : null;
        }
        catch (Exception e) when (e is IOException or SocketException || (e is OperationCanceledException && !cancel.IsCancellationRequested))
        {
            return null;
        }
    }
}
