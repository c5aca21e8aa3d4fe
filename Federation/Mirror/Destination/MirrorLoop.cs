using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Core.Mirroring;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Link;
using Protocol.Transport.Clusters;

namespace Federation.Mirror.Destination;

/// <summary>
/// The destination side of one route: owns its <see cref="MirrorMachine"/>, the stream and the connections to the local cluster. It has a stream only while some
/// partition takes the route.
/// </summary>
internal sealed class MirrorLoop : IAsyncDisposable
{
    private readonly MirrorOptions _options;
    private readonly LinkRoute _route;
    private readonly MirrorMachine _machine;
    private readonly ReactorLoop<MirrorInput, MirrorEffect> _loop;
    private readonly MirrorDestination _copies;
    private readonly TransactionSupport _transactions;
    private readonly Action<MirrorLoop> _failed;
    private readonly LinkMeter _meter;
    private readonly Lock _streamGate = new();
    private bool _isDisposed;
    private LinkChannels? _channels;
    private LinkStream? _stream;
    private int _streamNumber;
    private (LinkLayout Layout, MirrorInput.ImageChanged Input)? _followed;

    /// <param name="options">With the cluster at the route's end.</param>
    public MirrorLoop(MirrorOptions options, LinkRoute route, Action stepped, Action<MirrorLoop> failed)
    {
        var source = route.Source.Region;
        (_options, _route) = (options, route);
        (_failed, _meter) = (failed, new(options.Clock));
        _machine = new(options.Region, source, options.Settings, new Prng((ulong)Random.Shared.NextInt64()));
        _loop = new(_machine, options.Clock, new MirrorInput.DeadlineReached(), Perform, Drop, Fail);
        _loop.Stepped += stepped;
        _copies = new(options, $"federation-mirror-{source}", _loop.Post, Fail);
        _transactions = new(options.Cluster, $"federation-mirror-{source}", options.Clock);
    }

    /// <summary>Whose topics are copied.</summary>
    public RegionId Source => _route.Source.Region;

    /// <summary>The cluster with the mirrors.</summary>
    public ClusterAddress Cluster => _options.Cluster;

    /// <summary>Its machine has failed, and its owner should replace it now.</summary>
    public bool IsRestartDue { get; set; }

    public long MirroredBytes => _loop.Read(() => _machine.MirroredBytes);

    public long Reconnects => _loop.Read(() => _machine.Reconnects);

    public LinkFigures Figures => _meter.Figures;

    public IReadOnlyList<PartitionMirrorStatus> Status() => _loop.Read(() => _machine.Status(_options.Clock.Now));

    /// <summary>Whether all of the topic's partitions follow, and if it cannot without a person, why.</summary>
    public (bool IsMirrored, string? Failure) Look(string topic) => _loop.Read(() => (_machine.IsMirrored(topic), _machine.FailureOf(topic)));

    /// <summary>The federation's image has been swapped. Calls must not overlap.</summary>
    public void OnImageChanged(FederationImage image, LinkLayout layout)
    {
        var before = _followed?.Layout == layout ? _followed?.Input : null;
        if (!ReferenceEquals(before?.Image.Topics, image.Topics))
        {
            _followed = (layout, new(image) { Shares = before?.Shares ?? (topic => layout.ShareOf(_route, topic)) });
            _loop.Post(_followed.Value.Input);
        }

        Uri? used;
        int stream;
        lock (_streamGate)
        {
            (used, stream) = (_channels?.Address, _streamNumber);
        }

        // The former process may still send heartbeats, although it has lost its role because it cannot reach its cluster.
        if (used is not null && SourceAddress() is { } present && present != used)
        {
            _loop.Post(new MirrorInput.StreamLost(stream, $"the link of {Source} is now at {present.Authority}"));
        }
    }

    public async ValueTask DisposeAsync()
    {
        _loop.Dispose();
        await _copies.DisposeAsync().ConfigureAwait(false);
        lock (_streamGate)
        {
            _isDisposed = true;
            _stream?.Dispose();
            _channels?.Dispose();
        }

        await _transactions.DisposeAsync().ConfigureAwait(false);
    }

    private void Perform(MirrorEffect effect)
    {
        switch (effect)
        {
            case MirrorEffect.Append append:
                _ = _copies.AppendAsync(append);
                break;
            case MirrorEffect.Release release:
                release.Payload.Dispose();
                break;
            case MirrorEffect.SendCredits credits:
                _stream?.Send(new() { Credits = new() { Bytes = (ulong)credits.Bytes } });
                break;
            case MirrorEffect.SendAck ack:
                var ends = new Ack();
                ends.Ends.AddRange(ack.Ends.Select(e => new Ack.Types.End { Handle = e.Handle, Partition = (uint)e.Partition, Offset = e.Offset }));
                _stream?.Send(new() { Ack = ends });
                break;
            case MirrorEffect.SendFollow follow:
                _stream?.Send(new() { Follow = new() { Handle = follow.Handle, Name = follow.Topic, FencingEpoch = follow.FencingEpoch } });
                break;
            case MirrorEffect.SendUnfollow unfollow:
                _stream?.Send(new() { Unfollow = new() { Handle = unfollow.Handle } });
                break;
            case MirrorEffect.SendResume resume:
                var positions = new Resume { Handle = resume.Handle };
                positions.Positions.AddRange(
                    resume.Positions.Select(p => new Resume.Types.Position { Partition = (uint)p.Partition, Offset = p.Offset, Session = p.Session }));
                _stream?.Send(new() { Resume = positions });
                break;
            case MirrorEffect.SendPause pause:
                var partitions = new Pause { Handle = pause.Handle };
                partitions.Partitions.AddRange(pause.Partitions.Select(p => (uint)p));
                _stream?.Send(new() { Pause = partitions });
                break;
            case MirrorEffect.OpenCopy open:
                _ = _copies.OpenAsync(_options.Adjust?.Invoke(open) ?? open);
                break;
            case MirrorEffect.OpenStream open:
                // Whoever ends the loop may come between, and would not see a stream that is only being made.
                lock (_streamGate)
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
            case MirrorEffect.Log log:
                _options.Logger.Log(log.IsTrouble ? LogLevel.Warning : LogLevel.Information, "{Text}", log.Text);
                break;
        }
    }

    private void OpenStream(int number)
    {
        _stream?.Dispose();
        (_stream, _streamNumber) = (null, number);
        if (SourceAddress() is not { } uri)
        {
            _loop.Post(new MirrorInput.StreamLost(number, $"where region {Source} has its link is not known"));
            return;
        }

        if (_channels?.Address != uri)
        {
            _channels?.Dispose();
            _channels = new(_options, uri);
        }

        var (from, to) = (_route.Source, _route.Destination);
        var hello = new Hello
        {
            SourceRegion = from.Region.Name, SourceCluster = from.Cluster, ClockMs = _options.Clock.WallMs,
            DestinationRegion = to.Region.Name, DestinationCluster = to.Cluster, DestinationProcess = to.Process,
            Lanes = LinkChannels.Lanes, Compresses = _options.Settings.Compresses,
        };
        (_stream = new(number, _channels!, _meter, _loop.Post)).Start(hello, _transactions);
    }

    private Uri? SourceAddress() =>
        _route.Source.Process.Length == 0 ? _options.LinkOf(Source) : LinkRules.AddressOf(_options.View.Image, Source.Name, _route.Source.Process);

    private static void Drop(MirrorInput input)
    {
        if (input is MirrorInput.BatchesPushed push)
        {
            push.Payload.Dispose();
        }
    }

    private void Fail(Exception e)
    {
        _options.Logger.LogError(e, "the link from {Source} to {Region} failed and is restarted", Source, _options.Region);
        _failed(this);
    }
}
