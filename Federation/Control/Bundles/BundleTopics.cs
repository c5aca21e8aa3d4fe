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
        bundles.Count > 0 && await TryListAsync(region, bundles, cancel).ConfigureAwait(false) is { } present
            ? [.. bundles.SelectMany(bundle => ledger.Image.Unadopted(bundle, present).Select(topic => (bundle, topic.Name)))]
            : [];

    /// <summary>Adopts the bundle's new topics now, and waits a short time until its home has confirmed all members.</summary>
    public async Task AdoptAsync(FederatedBundle bundle, CancellationToken cancel)
    {
        var before = ledger.Image;
        if (before.FindBundle(bundle.Tenant.Name, bundle.Name) is not { } present || await TryListAsync(before.LogOf(present).Home, [present], cancel).ConfigureAwait(false) is not { } topics)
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

    /// <summary>The topics of a region's clusters that have some bundles, with their numbers of partitions; null if none of these clusters answers in time.</summary>
    public async Task<IReadOnlyDictionary<string, int>?> TryListAsync(RegionId region, IEnumerable<FederatedBundle> bundles, CancellationToken cancel)
    {
        var clusters = bundles.Select(bundle => ledger.Image.PlacementOf(region, bundle.Tenant.Name)).Distinct();
        var answers = (await Task.WhenAll(clusters.Select(cluster => TryListAsync(region, cluster, cancel))).ConfigureAwait(false)).OfType<IReadOnlyDictionary<string, int>>().ToList();
        return answers.Count == 0 ? null : answers.SelectMany(static topics => topics).DistinctBy(static topic => topic.Key).ToDictionary();
    }

    private async Task<IReadOnlyDictionary<string, int>?> TryListAsync(RegionId region, string cluster, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(AnswerLimit, clock.Provider);
        using var both = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            return peerOf(region) is { } peer ? await peer.ListTopicsAsync(cluster, both.Token).ConfigureAwait(false) : null;
        }
        catch (Exception e) when (e is IOException or SocketException || (e is OperationCanceledException && !cancel.IsCancellationRequested))
        {
            return null;
        }
    }
}
