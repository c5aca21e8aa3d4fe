using System.Collections.Concurrent;
using Federation.Core.Links;
using Federation.Core.Mirroring;
using Federation.Core.Regions;
using Federation.Mirror.Sharing;
using Federation.Mirror.WriteGuards;
using Google.Protobuf;
using Grpc.Core;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Link;
using Protocol.Transport.Clusters;

namespace Federation.Mirror.Source;

/// <summary>The link's gRPC service: greets destinations and gives each stream a <see cref="SourceLoop"/>. Holds the streams that are open.</summary>
/// <param name="others">Null if no other process sends.</param>
internal sealed class LinkService(MirrorOptions options, OtherProcesses? others) : Link.LinkBase
{
    /// <summary>The version of the contract that this side speaks. A side must understand all versions from 1 to its own.</summary>
    public const uint Version = 2;

    /// <summary>The version for a destination whose cluster may be Apache Kafka.</summary>
    public const uint VersionWithoutTransactions = 1;

    private readonly Lock _gate = new();
    private readonly Dictionary<LinkRoute, SourceLoop> _loops = [];
    private readonly Dictionary<RegionId, long> _pushedBefore = [];
    private readonly Dictionary<LinkRoute, IReadOnlyDictionary<(string Topic, int Partition), SourceProgress>> _progressBefore = [];
    private readonly ConcurrentDictionary<RegionId, DurationHistogram> _lags = new();
    private LinkLimiter? _limiter;
    private bool _isStopped;

    /// <summary>Keeps the streams within the links' bandwidth limits.</summary>
    public LinkLimiter Limiter => LazyInitializer.EnsureInitialized(ref _limiter, () => new(options, () => Loops, others));

    /// <summary>See <see cref="SourceLoop.Lags"/>, for each destination since the start.</summary>
    public IReadOnlyDictionary<RegionId, DurationHistogram> Lags => _lags;

    /// <summary>The gateways that wait for these streams.</summary>
    public CopyWaits Copies { get; } = new(options.View, options.Clock);

    /// <summary>Streams that are open.</summary>
    public IReadOnlyList<SourceLoop> Loops
    {
        get
        {
            lock (_gate)
            {
                return [.. _loops.Values];
            }
        }
    }

    /// <summary>Bytes pushed to each destination since the start.</summary>
    public IReadOnlyDictionary<RegionId, long> PushedBytes()
    {
        lock (_gate)
        {
            var all = new Dictionary<RegionId, long>(_pushedBefore);
            foreach (var loop in _loops.Values)
            {
                all[loop.Destination] = all.GetValueOrDefault(loop.Destination) + loop.PushedBytes;
            }

            return all;
        }
    }

    /// <summary>The partitions that this process sends, each once for every destination. A stream knows all partitions of its topics, also those that take other routes.</summary>
    public IEnumerable<PartitionMirrorStatus> Status()
    {
        var image = options.View.Image;
        var layout = LinkLayout.Empty.Follow(image);
        var mirroring = Loops.Where(static loop => !loop.Route.ReadsRanges);
        return mirroring.SelectMany(loop => loop.Status().GroupBy(static status => status.Topic).SelectMany(topic =>
            {
                var share = image.Topics.TryGetValue(topic.Key, out var known) ? layout.ShareOf(loop.Route, known) : default;
                return topic.Where(status => share.Has(status.Partition));
            }))
            .GroupBy(static status => (status.Region, status.Topic, status.Partition)).Select(static same => same.MaxBy(static status => status.CopyLogEnd)!);
    }

    public override Task Follow(
        IAsyncStreamReader<FromDestination> requestStream, IServerStreamWriter<FromSource> responseStream, ServerCallContext context) =>
        ServeAsync(requestStream, responseStream, readsRanges: false, context.CancellationToken);

    public override Task Read(
        IAsyncStreamReader<FromDestination> requestStream, IServerStreamWriter<FromSource> responseStream, ServerCallContext context) =>
        ServeAsync(requestStream, responseStream, readsRanges: true, context.CancellationToken);

    public override async Task Carry(
        IAsyncStreamReader<FromLane> requestStream, IServerStreamWriter<FromSource> responseStream, ServerCallContext context)
    {
        if (!await ReadFirstAsync(requestStream, context.CancellationToken).ConfigureAwait(false)
            || Loops.FirstOrDefault(loop => loop.StreamId == requestStream.Current.StreamId) is not { } loop)
        {
            throw new RpcException(new Status(StatusCode.FailedPrecondition, "this process does not have the lane's stream"));
        }

        await loop.RunLaneAsync(requestStream, responseStream, context.CancellationToken).ConfigureAwait(false);
    }

    /// <summary>Tells all streams that the image has been swapped.</summary>
    public void OnImageChanged()
    {
        foreach (var loop in Loops)
        {
            loop.OnImageChanged();
            if (options.AddressOf(loop.Route.Source.Cluster) != loop.Cluster || HasLeft(loop.Route.Destination))
            {
                // The next stream has the cluster's new addresses and credentials. A frozen process does not end its stream, which would keep its part of the bandwidth limit.
                _ = loop.StopAsync();
            }
        }

        Limiter.OnImageChanged();
    }

    /// <summary>Ends all streams and takes no more.</summary>
    public async Task StopAsync()
    {
        lock (_gate)
        {
            _isStopped = true;
        }

        Limiter.Dispose();
        foreach (var loop in Loops)
        {
            await loop.StopAsync().ConfigureAwait(false);
        }
    }

    private async Task ServeAsync(
        IAsyncStreamReader<FromDestination> incoming, IServerStreamWriter<FromSource> outgoing, bool readsRanges, CancellationToken cancel)
    {
        try
        {
            var (route, cluster, agreed) = await GreetAsync(incoming, outgoing, cancel).ConfigureAwait(false);
            await using var loop = new SourceLoop(options with { Cluster = cluster }, route with { ReadsRanges = readsRanges }, agreed)
            {
                Lags = _lags.GetOrAdd(route.Destination.Region, static _ => DurationHistogram.OfLatencies()),
                Copies = readsRanges ? null : Copies,
            };
            try
            {
                await EnterAsync(loop).ConfigureAwait(false);
                Limiter.Divide();
                await loop.RunAsync(incoming, outgoing, cancel).ConfigureAwait(false);
            }
            finally
            {
                Leave(loop);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // The destination went away, or this side stops: the ordinary ends of a stream.
            throw new RpcException(new Status(StatusCode.Unavailable, "the stream was ended"));
        }
    }

    /// <summary>
    /// .NET repeats a call on a new connection if the old one has been closed, but without the messages that it has written. A destination
    /// cannot tell such a lane from an idle one, and would wait for the batches on it for ever.
    /// </summary>
    private async Task<bool> ReadFirstAsync<TMessage>(IAsyncStreamReader<TMessage> incoming, CancellationToken cancel)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        limit.CancelAfter(options.Settings.SilenceLimit);
        try
        {
            return await incoming.MoveNext(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            throw new RpcException(new Status(StatusCode.Aborted, "the first message of a connection has not arrived"));
        }
    }

    /// <summary>Whether other processes have taken over the partitions of a receiving process.</summary>
    private bool HasLeft(LinkEnd receiver) =>
        receiver.Process.Length > 0 && LinkRules.SharersOf(options.View.Image, receiver.Region.Name) is { IsEmpty: false } sharers && !sharers.Contains(receiver.Process);

    private async Task<(LinkRoute Route, ClusterAddress Cluster, Hello Agreed)> GreetAsync(
        IAsyncStreamReader<FromDestination> incoming, IServerStreamWriter<FromSource> outgoing, CancellationToken cancel)
    {
        if (!await ReadFirstAsync(incoming, cancel).ConfigureAwait(false) || incoming.Current.Hello is null)
        {
            throw new RpcException(new Status(StatusCode.InvalidArgument, "the first message is no Hello"));
        }

        var hello = incoming.Current.Hello;
        if (hello.Version < 1 || !RegionId.IsLegal(hello.DestinationRegion)
            || Math.Max(hello.DestinationProcess.Length, Math.Max(hello.SourceCluster.Length, hello.DestinationCluster.Length)) > RegionLimits.MaxNodeNameChars)
        {
            throw new RpcException(new Status(StatusCode.InvalidArgument, $"version {hello.Version}, region '{hello.DestinationRegion}'"));
        }

        if (hello.Lanes == 0)
        {
            throw new RpcException(new Status(StatusCode.FailedPrecondition, $"region {hello.DestinationRegion} {Kernel.Releases.TooOld}"));
        }

        if (hello.SourceRegion != options.Region.Name)
        {
            throw new RpcException(new Status(StatusCode.FailedPrecondition, $"this is region {options.Region}, not {hello.SourceRegion}"));
        }

        var route = new LinkRoute(
            LinkEnd.Of(options.Region, hello.SourceCluster, options.Process), LinkEnd.Of(new(hello.DestinationRegion), hello.DestinationCluster, hello.DestinationProcess));
        var cluster = options.AddressOf(route.Source);
        var answer = new Hello
        {
            Version = Math.Min(Version, hello.Version), SourceRegion = options.Region.Name, DestinationRegion = hello.DestinationRegion, ClockMs = options.Clock.WallMs,
            Lanes = Math.Min(hello.Lanes, Kernel.Limits.MaxLinkLanes), Compresses = hello.Compresses && options.Settings.Compresses,
            StreamId = ByteString.CopyFrom(Guid.NewGuid().ToByteArray()),
        };
        await outgoing.WriteAsync(new() { Hello = answer }, cancel).ConfigureAwait(false);
        return (route, cluster, answer);
    }

    // A destination that comes anew has lost its old stream, whether or not this side has noticed.
    private async Task EnterAsync(SourceLoop loop)
    {
        SourceLoop? old;
        lock (_gate)
        {
            if (_isStopped)
            {
                throw new OperationCanceledException();
            }

            if (_loops.Remove(loop.Route, out old))
            {
                Remember(old);
            }

            if (_progressBefore.Remove(loop.Route, out var progress))
            {
                loop.GoOnFrom(progress);
            }

            _loops.Add(loop.Route, loop);
        }

        options.Logger.Log(LevelOf(loop), "region {Destination} follows topics of {Region}", loop.Route.Destination, loop.Route.Source);
        if (old is not null)
        {
            await old.StopAsync().ConfigureAwait(false);
        }
    }

    private static LogLevel LevelOf(SourceLoop loop) => loop.Route.ReadsRanges ? LogLevel.Debug : LogLevel.Information;

    private void Leave(SourceLoop loop)
    {
        lock (_gate)
        {
            if (_loops.GetValueOrDefault(loop.Route) == loop)
            {
                _loops.Remove(loop.Route);
                Remember(loop);
            }
        }

        options.Logger.Log(LevelOf(loop), "region {Destination} follows {Region} no more", loop.Route.Destination, loop.Route.Source);
    }

    private void Remember(SourceLoop loop)
    {
        _pushedBefore[loop.Destination] = _pushedBefore.GetValueOrDefault(loop.Destination) + loop.PushedBytes;
        if (loop.Progress() is { Count: > 0 } progress)
        {
            _progressBefore[loop.Route] = progress;
        }
    }
}
