using System.Collections.Concurrent;
using Federation.Core.LogCopies;
using Federation.Core.Links;
using Federation.Mirror.Destination;
using Kernel.Ids;

namespace Federation.Mirror;

/// <summary>Carries out the <see cref="LinkRead"/>s of one cluster's procedures, with one stream for each source. Thread-safe.</summary>
/// <param name="cluster">The name of the cluster that gets the records.</param>
internal sealed class LinkReads(MirrorOptions options, string cluster) : IDisposable
{
    private readonly ConcurrentDictionary<LinkEnd, ReadAheadLoop> _loops = new();

    public Task<byte[]?> ReadAsync(LinkRead read, CancellationToken cancel)
    {
        var (region, tenant) = (read.Range.Region, QualifiedName.Parse(read.Range.Topic).Tenant);
        var loop = _loops.GetOrAdd(
            new(region, options.View.Image.PlacementOf(region, tenant)),
            source => new(options, new(source, new(options.Region, cluster)) { ReadsRanges = true }));
        return loop.ReadAsync(read).WaitAsync(cancel);
    }

    /// <summary>Call it after the procedures have ended.</summary>
    public void Dispose() => _loops.Values.ToList().ForEach(static loop => loop.Dispose());
}
