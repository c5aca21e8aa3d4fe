using System.Net;
using Federation.Core.Health;
using Federation.Core.Links;
using Federation.Core.Mirroring;
using Federation.Mirror.Destination;
using Federation.Mirror.Groups;
using Federation.Mirror.Sharing;
using Federation.Mirror.Source;
using Kernel.Ids;
using Microsoft.Extensions.Logging;

namespace Federation.Mirror;

/// <summary>
/// One link process of a region: serves the region's topics to other regions, and keeps its share of the region's mirrors up to date. It decides nothing: the
/// federation's image says what is mirrored by which process, and the machines say how.
/// </summary>
public sealed class MirrorNode : IAsyncDisposable
{
    private readonly MirrorOptions _options;
    private readonly MirrorLoops _loops;
    private readonly OffsetsFollowers _offsets;
    private readonly LinkService _service;
    private readonly RegionLinks _region;
    private readonly LinkServer _server;
    private int _changes;
    private int _isStopped;

    private MirrorNode(MirrorOptions options, MirrorLoops loops, LinkService service, RegionLinks region, LinkServer server) =>
        (_options, _loops, _offsets, _service, _region, _server) = (options, loops, new(options), service, region, server);

    /// <summary>Where other regions reach this one's link.</summary>
    public IPEndPoint LinkEndPoint => _server.EndPoint;

    /// <summary>Returns when the link is served; copies are opened and filled from then on. Throws <see cref="IOException"/> when the port is taken.</summary>
    public static async Task<MirrorNode> StartAsync(MirrorOptions options, CancellationToken cancel = default)
    {
        var (loops, others) = (new MirrorLoops(options), new OtherProcesses(options));
        var service = new LinkService(options, others);
        var region = new RegionLinks(options, loops, others);
        var server = await LinkServer.StartAsync(options, service, new ProcessService(options, region, loops, service.Limiter), cancel).ConfigureAwait(false);
        var node = new MirrorNode(options, loops, service, region, server);
        region.Start();
        options.View.Changed += node.OnImageChanged;
        node.OnImageChanged();
        return node;
    }

    /// <summary>Gives the partitions to the region's other link processes, and ends all streams. What was appended stays; what was on the way is fetched again.</summary>
    public async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _isStopped, 1) == 1)
        {
            return;
        }

        await _region.DisposeAsync().ConfigureAwait(false);
        _options.View.Changed -= OnImageChanged;
        await _loops.DisposeAsync().ConfigureAwait(false);
        await _offsets.DisposeAsync().ConfigureAwait(false);
        await _server.DisposeAsync().ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync() => await StopAsync().ConfigureAwait(false);

    /// <summary>The partitions that this process mirrors, and then those that it sends to other regions: <see cref="PartitionMirrorStatus.Region"/> tells them apart.</summary>
    public IReadOnlyList<PartitionMirrorStatus> Status() => [.. _loops.Status(), .. _service.Status()];

    /// <summary>The mirrors of the whole region. The active control node knows those of the other processes, as of at most a second ago. Does not wait.</summary>
    public IReadOnlyList<PartitionMirrorStatus> RegionStatus() => _region.Status();

    /// <summary>Asks the region's other link processes for their mirrors now. Returns when they have answered, or after half a second.</summary>
    public Task RefreshAsync() => _region.RefreshAsync();

    /// <summary>The bytes that the region's processes have stored in mirrors since they started, by source region.</summary>
    public IReadOnlyDictionary<RegionId, long> RegionBytes() => _region.MirroredBytes();

    /// <summary>What the region's processes have received since they started, and their round trips, by source region.</summary>
    public IReadOnlyDictionary<RegionId, LinkFigures> RegionFigures() => _region.Figures();

    /// <summary>The bytes that this process has stored in mirrors since the start, and how often a stream was lost, by source region.</summary>
    public IReadOnlyDictionary<RegionId, (long Bytes, long Reconnects)> Mirrored() => _loops.Mirrored();

    /// <summary>The problems of the region's mirrors, if this process is its active control node, and the bandwidth limits that delay what this process sends.</summary>
    public IReadOnlyList<Finding> Findings() =>
    [
        .. _options.IsActive() ? MirrorChecks.Of(RegionStatus(), _options.View.Image) : [], .. _service.Limiter.Findings(),
        .. _options.OffsetProblems.Findings(_options.Clock.Monotonic),
        .. _service.Copies.Findings(),
    ];

    /// <summary>Writes metrics in Prometheus' text format.</summary>
    /// <param name="labels">Put into every metric, as `node="eu"`; empty for none.</param>
    public void WriteMetrics(TextWriter writer, string labels = "")
    {
        MirrorMetrics.Write(writer, labels, _options.Region, Status(), Mirrored(), _service.PushedBytes(), _service.Lags);
        MirrorMetrics.Write(new(writer, labels), _loops.Figures());
        _service.Limiter.WriteMetrics(new(writer, labels));
        _service.Copies.WriteMetrics(new(writer, labels));
    }

    /// <summary>
    /// Completed once every partition of the topic has a mirror in the region that is open and follows its source, in whichever process. It also waits for the topic to
    /// appear in the image. Throws <see cref="MirrorFailedException"/> when that needs a person, <see cref="OperationCanceledException"/> when cancelled or stopped, and
    /// <see cref="IOException"/> when this node is not the active one.
    /// </summary>
    /// <param name="clusterTopicName">The topic's name on the clusters.</param>
    public Task WaitUntilMirroredAsync(string clusterTopicName, CancellationToken cancel = default) => _region.WaitUntilMirroredAsync(clusterTopicName, cancel);

    // On the thread of whoever swapped the image, which must not be held up.
    private void OnImageChanged()
    {
        if (Interlocked.Increment(ref _changes) == 1)
        {
            ThreadPool.UnsafeQueueUserWorkItem(static node => node.FollowImage(), this, preferLocal: false);
        }
    }

    private void FollowImage()
    {
        int seen;
        do
        {
            seen = Volatile.Read(ref _changes);
            try
            {
                _region.BeforeLoopsChange();
                _loops.OnImageChanged();
                _service.OnImageChanged();
                _offsets.OnImageChanged();
            }
            catch (Exception e)
            {
                _options.Logger.LogError(e, "the mirrors of {Region} do not follow the federation's image", _options.Region);
            }
        }
        while (Interlocked.CompareExchange(ref _changes, 0, seen) != seen);
    }
}
