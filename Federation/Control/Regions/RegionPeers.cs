using System.Collections.Concurrent;
using Federation.Control.Peers;
using Federation.Core.Regions;
using Hosting;
using Kernel.Ids;

namespace Federation.Control.Regions;

/// <summary>Finds the peer of a region: a region in this process, or the control node on another machine at its present address. Thread-safe.</summary>
/// <param name="regions">Returns the present regions with their addresses.</param>
/// <param name="secure">Sets up TLS for connections to other machines; null for connections without it.</param>
public sealed class RegionPeers(Func<IReadOnlyList<RegionAddresses>> regions, Clock clock, Action<SocketsHttpHandler>? secure = null) : IDisposable
{
    private readonly ConcurrentDictionary<RegionId, IRegionPeer> _local = new();
    private readonly Dictionary<RegionId, RemoteRegion> _remote = [];

    /// <summary>Whether this process is the active control node of a region that runs in it. If not, requests go to the process that is.</summary>
    public Func<RegionId, bool> IsActive { get; init; } = static _ => true;

    /// <inheritdoc cref="Quorum.QuorumOptions.MaxRoundTrip"/>
    public TimeSpan MaxRoundTrip { get; init; }

    /// <summary>Adds a region that runs in this process. Its owner disposes it.</summary>
    public void Add(IRegionPeer region) => _local[region.Region] = region;

    /// <summary>Makes a region of this process unreachable, like a machine that is down, until <see cref="Add"/> replaces it.</summary>
    /// <param name="address">The address of its control node, for messages.</param>
    /// <param name="reason">The error of each call.</param>
    /// <returns>What the caller disposes after the region was replaced.</returns>
    public IDisposable Disconnect(RegionId region, Uri address, string reason)
    {
        var channel = new PeerChannel(address, handler => handler.ConnectCallback = (_, _) => throw new IOException(reason));
        var unreachable = new RemoteRegion(region, channel, clock);
        Add(unreachable);
        return unreachable;
    }

    /// <summary>The region's peer; null when no process of the region is known.</summary>
    public IRegionPeer? Find(RegionId region)
    {
        if (_local.TryGetValue(region, out var local) && IsActive(region))
        {
            return local;
        }

        var address = regions().FirstOrDefault(r => r.Region == region)?.Peers;
        lock (_remote)
        {
            if (_remote.TryGetValue(region, out var remote) && remote.Address == address)
            {
                return remote;
            }

            remote?.Dispose();
            _remote.Remove(region);
            return address is null ? null : _remote[region] = new(region, new PeerChannel(address, secure, new(MaxRoundTrip)), clock);
        }
    }

    public void Dispose()
    {
        lock (_remote)
        {
            foreach (var remote in _remote.Values)
            {
                remote.Dispose();
            }

            _remote.Clear();
        }
    }
}
