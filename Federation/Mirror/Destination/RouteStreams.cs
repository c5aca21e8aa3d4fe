using Federation.Core.Links;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Protocol.Contracts.Link;

namespace Federation.Mirror.Destination;

/// <summary>Opens and closes the streams of one route for a destination's state machine, and sends its messages on the newest.</summary>
/// <param name="transactions">The cluster with the mirrors; null for a route that reads ranges.</param>
internal sealed class RouteStreams(MirrorOptions options, LinkRoute route, TransactionSupport? transactions, Action<MirrorInput> post)
    : IDisposable
{
    private readonly LinkMeter _meter = new(options.Clock);
    private readonly Lock _gate = new();
    private bool _isDisposed;
    private LinkChannels? _channels;
    private LinkStream? _stream;
    private int _streamNumber;

    public LinkFigures Figures => _meter.Figures;

    private RegionId Source => route.Source.Region;

    /// <summary>
    /// Reports the stream as lost if the source has another address. The former process may still send heartbeats, although it has lost
    /// its role because it cannot reach its cluster.
    /// </summary>
    public void FollowAddress()
    {
        Uri? used;
        int stream;
        lock (_gate)
        {
            (used, stream) = (_channels?.Address, _streamNumber);
        }

        if (used is not null && SourceAddress() is { } present && present != used)
        {
            post(new MirrorInput.StreamLost(stream, $"the link of {Source} is now at {present.Authority}"));
        }
    }

    /// <summary>Calls must not overlap.</summary>
    public void Perform(MirrorEffect effect)
    {
        switch (effect)
        {
            case MirrorEffect.Release release:
                release.Payload.Dispose();
                break;
            case MirrorEffect.SendCredits credits:
                _stream?.Send(new() { Credits = new() { Bytes = (ulong)credits.Bytes } });
                break;
            case MirrorEffect.SendAck ack:
                var ends = new Ack();
                ends.Ends.AddRange(
                    ack.Ends.Select(e => new Ack.Types.End { Handle = e.Handle, Partition = (uint)e.Partition, Offset = e.Offset }));
                _stream?.Send(new() { Ack = ends });
                break;
            case MirrorEffect.SendFollow(var handle, var topic, var fencingEpoch):
                _stream?.Send(new() { Follow = new() { Handle = handle, Name = topic, FencingEpoch = fencingEpoch } });
                break;
            case MirrorEffect.SendUnfollow unfollow:
                _stream?.Send(new() { Unfollow = new() { Handle = unfollow.Handle } });
                break;
            case MirrorEffect.SendResume resume:
                var positions = new Resume { Handle = resume.Handle };
                positions.Positions.AddRange(resume.Positions.Select(
                    p => new Resume.Types.Position { Partition = (uint)p.Partition, Offset = p.Offset, Session = p.Session }));
                _stream?.Send(new() { Resume = positions });
                break;
            case MirrorEffect.SendPause pause:
                var partitions = new Pause { Handle = pause.Handle };
                partitions.Partitions.AddRange(pause.Partitions.Select(p => (uint)p));
                _stream?.Send(new() { Pause = partitions });
                break;
            case MirrorEffect.SendSchemaCheck check:
                _stream?.Send(new() { CheckSchemas = new() { Handle = check.Handle } });
                break;
            case MirrorEffect.OpenStream open:
                // Without the lock, Dispose could miss a stream that is being opened.
                lock (_gate)
                {
                    if (!_isDisposed)
                    {
                        OpenStream(open.Stream);
                    }
                }

                break;
            case MirrorEffect.CloseStream:
                _stream?.Dispose();
                _stream = null;
                break;
        }
    }

    public void Dispose()
    {
        lock (_gate)
        {
            _isDisposed = true;
            _stream?.Dispose();
            _channels?.Dispose();
        }
    }

    private void OpenStream(int number)
    {
        _stream?.Dispose();
        (_stream, _streamNumber) = (null, number);
        if (SourceAddress() is not { } uri)
        {
            post(new MirrorInput.StreamLost(number, $"where region {Source} has its link is not known"));
            return;
        }

        if (_channels?.Address != uri)
        {
            _channels?.Dispose();
            _channels = new(options, uri);
        }

        var (from, to) = (route.Source, route.Destination);
        var hello = new Hello
        {
            SourceRegion = from.Region.Name, SourceCluster = from.Cluster, ClockMs = options.Clock.WallMs,
            DestinationRegion = to.Region.Name, DestinationCluster = to.Cluster, DestinationProcess = to.Process,
            Lanes = LinkChannels.Lanes, Compresses = options.Settings.Compresses,
        };
        (_stream = new(number, _channels!, _meter, post)).Start(hello, transactions);
    }

    private Uri? SourceAddress() => route.Source.Process.Length == 0
        ? options.LinkOf(Source)
        : LinkRules.AddressOf(options.View.Image, Source.Name, route.Source.Process);
}
