using System.Net.Sockets;
using Federation.Control.Ledger;
using Federation.Control.Topics;
using Federation.Core.Bundles;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Wire;
using Protocol.Wire.Codec;

namespace Federation.Control.Bundles;

/// <summary>
/// Finds the topics that clients have created for the bundles whose home is this region, and makes them members. The mirror links then copy them. It also
/// gives the commit logs their <see cref="LogSettings"/>.
/// </summary>
public sealed partial class BundleAdopter : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private readonly RegionId _region;
    private readonly IControlLedger _ledger;
    private readonly ClusterAdmin _cluster;
    private readonly ILogger _logger;
    private readonly BackgroundLoop _loop;
    private volatile bool _isIdle;

    /// <param name="cluster">The region's cluster; owned by the caller.</param>
    public BundleAdopter(RegionId region, IControlLedger ledger, ClusterAdmin cluster, ILogger logger)
    {
        (_region, _ledger, _cluster, _logger) = (region, ledger, cluster, logger);
        _loop = new("adopting the topics of bundles", Interval, Clock.System, logger);
        ledger.Changed += WakeIfIdle;
        _loop.Start(AdoptAsync);
    }

    public ValueTask DisposeAsync()
    {
        _ledger.Changed -= WakeIfIdle;
        return _loop.DisposeAsync();
    }

    /// <summary>
    /// Adopts a bundle's topics from a list of its home's topics, and returns their names. The ledger refuses some, for example while the bundle moves: `fed bundle describe`
    /// says why.
    /// </summary>
    /// <param name="before">The ledger before the list was read. A topic that was deleted since must not be created again.</param>
    internal static async Task<IReadOnlyList<string>> AdoptAsync(
        IControlLedger ledger, FederationImage before, FederatedBundle bundle, IReadOnlyDictionary<string, int> present, CancellationToken cancel)
    {
        var adopted = new List<string>();
        foreach (var (name, partitions) in before.Unadopted(bundle, present).Where(topic => !before.Leaving.ContainsKey(QualifiedName.Of(bundle.Tenant, topic.Name))))
        {
            var (image, adoption) = (ledger.Image, before.AdoptionOf(bundle, name, partitions));
            if (image.BundleOfTopic(adoption.Tenant, name) is not null && FederationLedger.Preview(image, adoption, default).Error == FederationError.None
                && (await ledger.ExecuteAsync(adoption, cancel).ConfigureAwait(false)).Error == FederationError.None)
            {
                adopted.Add(name);
            }
        }

        return adopted;
    }

    private void WakeIfIdle()
    {
        if (_isIdle && !_ledger.Image.Bundles.IsEmpty)
        {
            _loop.Wake();
        }
    }

    private async Task<TimeSpan> AdoptAsync(CancellationToken cancel)
    {
        // Set it before the ledger is read, so that no new bundle is missed.
        _isIdle = true;
        var image = _ledger.Image;
        if (image.BundlesAt(_region) is not { Count: > 0 } bundles)
        {
            return Timeout.InfiniteTimeSpan;
        }

        _isIdle = false;
        try
        {
            var prefix = bundles.All(bundle => bundle.Tenant == bundles[0].Tenant) ? $"{bundles[0].Tenant}." : null;
            var present = await _cluster.ListAsync(cancel, prefix).ConfigureAwait(false);
            foreach (var bundle in bundles)
            {
                foreach (var topic in await AdoptAsync(_ledger, image, bundle, present, cancel).ConfigureAwait(false))
                {
                    LogAdopted(bundle.Tenant.Name, topic, bundle.Name);
                }

                await AlterLogAsync(image, bundle, cancel).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is IOException or SocketException or WireFormatException)
        {
            // The cluster or the ledger is unreachable. Other parts of the region report that.
        }

        return Interval;
    }

    private async Task AlterLogAsync(FederationImage image, FederatedBundle bundle, CancellationToken cancel)
    {
        if (image.LogOf(bundle) is { HomeId: not null, Move: null } && LogSettings.ChangesOf(image, bundle) is { Count: > 0 } changes
            && await _cluster.AlterSettingsAsync(bundle.LogClusterName, changes, validateOnly: false, cancel).ConfigureAwait(false) is { Error: ErrorCode.None } answer)
        {
            await _ledger.ExecuteAsync(new FederationCommand.NoteSettings(bundle.Tenant.Name, bundle.LogName, _region.Name, answer.Configs), cancel).ConfigureAwait(false);
        }
    }

    [LoggerMessage(Level = LogLevel.Information, Message = "topic {Tenant}.{Topic} has joined bundle {Bundle}")]
    private partial void LogAdopted(string tenant, string topic, string bundle);
}
