using System.Collections.Concurrent;
using Federation.Core.Homes;
using Hosting;
using Kernel.Ids;

namespace Federation.Control.Regions;

/// <summary>
/// Which versions of the ledger the processes of a region have. Each process receives the ledger on its own, and checks its clients against what it has received.
/// Thread-safe.
/// </summary>
/// <param name="self">The name of this process; null if it runs the whole federation.</param>
/// <param name="settled">Returns the version that this process reports; null: that of its ledger.</param>
internal sealed class ReportedVersions(RegionId region, string? self, IFederationView ledger, Clock clock, Func<long>? settled = null)
{
    /// <summary>How long a request waits for the processes.</summary>
    public static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan CheckEvery = TimeSpan.FromMilliseconds(10);
    private static readonly string[] ClientAddresses = ["kafka", "sign-in", "registry", "http"];
    private static readonly string[] WriterAddresses = [.. ClientAddresses, "link"];
    private readonly ConcurrentDictionary<string, long> _versions = new(StringComparer.Ordinal);

    /// <summary>Replaces what a process has reported before. Its version can go down, when the ledger is restored from a backup.</summary>
    public void Note(string node, long version)
    {
        if (Others(WriterAddresses).Contains(node))
        {
            _versions[node] = version;
        }
    }

    /// <inheritdoc cref="IRegionPeer.AwaitLedgerAsync"/>
    public Task<IReadOnlyList<string>> AwaitAsync(long version, CancellationToken cancel) => AwaitAsync(ClientAddresses, version, cancel);

    /// <inheritdoc cref="LocalRegion.AwaitWritersAsync"/>
    public Task<IReadOnlyList<string>> AwaitWritersAsync(long version, CancellationToken cancel) => AwaitAsync(WriterAddresses, version, cancel);

    private async Task<IReadOnlyList<string>> AwaitAsync(string[] addresses, long version, CancellationToken cancel)
    {
        var end = clock.Monotonic + Timeout;
        while (true)
        {
            List<string> lagging = [.. (settled?.Invoke() ?? ledger.Image.Version) < version ? [self ?? region.Name] : Array.Empty<string>(), .. Others(addresses).Where(node => _versions.GetValueOrDefault(node) < version)];
            if (lagging.Count == 0 || clock.Monotonic >= end)
            {
                return lagging;
            }

            await Task.Delay(CheckEvery, clock.Provider, cancel).ConfigureAwait(false);
        }
    }

    /// <summary>The region's other processes that have one of these addresses.</summary>
    private IEnumerable<string> Others(string[] addresses) => self is null ? [] : ledger.Image.Nodes.Values
        .Where(node => node.Region == region && node.Name != self && addresses.Any(node.Addresses.ContainsKey)).Select(static node => node.Name);
}
