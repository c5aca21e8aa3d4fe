using System.Collections.Immutable;
using Federation.Core.Links;
using Federation.Core.Mirroring;
using Federation.Core.Recovery;
using Federation.Mirror.WriteGuards;
using Google.Protobuf;
using Grpc.Core;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;
using Microsoft.Extensions.Logging;
using Protocol.Contracts.Link;
using Protocol.Transport.Clusters;
using Protocol.Wire;

namespace Federation.Mirror.Source;

/// <summary>
/// The source side of one stream: owns its <see cref="SourceMachine"/> and its connections to the source's cluster, and lives as long as the stream.
/// One task reads what the destination says, one for each connection writes; fetches push from wherever their answer arrives.
/// </summary>
internal sealed class SourceLoop : IAsyncDisposable
{
    private readonly MirrorOptions _options;
    private readonly SourceMachine _machine;
    private readonly ReactorLoop<SourceInput, SourceEffect> _loop;
    private readonly SourceCluster _cluster;
    private readonly SchemaLogEnds _schemas;
    private readonly SourceConnections _connections;
    private readonly CancellationTokenSource _end = new();
    private volatile bool _isOnKafka;

    /// <param name="options">With the cluster at the route's start.</param>
    /// <param name="agreed">The source's greeting.</param>
    public SourceLoop(MirrorOptions options, LinkRoute route, Hello agreed)
    {
        var (destination, hasTransactions) = (route.Destination.Region, agreed.Version > LinkService.VersionWithoutTransactions);
        (_options, _connections) = (options, new(options, agreed));
        _cluster = new(
            options.Cluster, $"federation-link-{destination}", options.Settings.FetchMaxWait, options.Settings.MaxPartitionFetchBytes,
            hasTransactions)
        {
            StampsFor = StampsFor,
        };
        _schemas = new(options.Cluster, $"federation-link-{destination}");
        _machine = new(options.Region, destination, options.Settings, new Prng((ulong)Random.Shared.NextInt64()), options.View.Image)
        {
            Route = route,
        };
        _loop = new(_machine, options.Clock, new SourceInput.DeadlineReached(), Perform, Drop, Fail);
    }

    /// <inheritdoc cref="SourceConnections.StreamId"/>
    public ByteString StreamId => _connections.StreamId;

    /// <summary>Who follows.</summary>
    public RegionId Destination => Route.Destination.Region;

    public LinkRoute Route => _machine.Route;

    /// <summary>The cluster that is read.</summary>
    public ClusterAddress Cluster => _options.Cluster;

    /// <summary>Gets the time from a commit here to its acknowledgement by the destination.</summary>
    public required DurationHistogram Lags { get; init; }

    /// <summary>Gets the destination's end offsets for homes on Apache Kafka.</summary>
    public CopyWaits? Copies { get; init; }

    /// <summary>Bytes of batches pushed on this stream.</summary>
    public long PushedBytes => _loop.Read(() => _machine.PushedBytes);

    /// <summary>What the destination follows here.</summary>
    public IReadOnlyList<PartitionMirrorStatus> Status() => _loop.Read(() => _machine.Status(_options.Clock.Now));

    /// <summary>How far the destination's copies are, for its next stream.</summary>
    public IReadOnlyDictionary<(string Topic, int Partition), SourceProgress> Progress() => _loop.Read(() => _machine.Progress(_options.Clock.Now));

    /// <summary>How far they were on an earlier stream.</summary>
    public void GoOnFrom(IReadOnlyDictionary<(string Topic, int Partition), SourceProgress> progress) => _loop.Post(new SourceInput.EarlierStream(progress));

    /// <inheritdoc cref="SourceMachine.Demands"/>
    public IReadOnlyDictionary<string, double> Demands() => _loop.Read(() => _machine.Demands(_options.Clock.Now));

    /// <inheritdoc cref="SourceInput.RateChanged"/>
    public void SetRate(LinkRate? rate) => _loop.Post(new SourceInput.RateChanged(rate));

    /// <summary>The federation's image has been swapped.</summary>
    public void OnImageChanged() => _loop.Post(new SourceInput.ImageChanged(_options.View.Image));

    /// <summary>Serves the stream until either side ends it. The greeting has been read and answered.</summary>
    public async Task RunAsync(IAsyncStreamReader<FromDestination> incoming, IServerStreamWriter<FromSource> outgoing, CancellationToken cancel)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancel, _end.Token);
        var writing = EndWithAsync(_connections.RunMainAsync(outgoing, linked.Token));
        _loop.Post(new SourceInput.ImageChanged(_options.View.Image));
        try
        {
            while (await incoming.MoveNext(linked.Token).ConfigureAwait(false))
            {
                if (incoming.Current.Probe is { } probe)
                {
                    _connections.Send(new() { Probe = probe });
                }
                else if (Read(incoming.Current) is { } input)
                {
                    Measure(input);
                    _loop.Post(input);
                }
            }
        }
        finally
        {
            await _end.CancelAsync().ConfigureAwait(false);
            await writing.ConfigureAwait(false);
        }
    }

    /// <summary>Serves a lane, whose first message has been read. The stream ends with it, because messages on it may be lost.</summary>
    public async Task RunLaneAsync(
        IAsyncStreamReader<FromLane> incoming, IServerStreamWriter<FromSource> outgoing, CancellationToken cancel)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancel, _end.Token);
        await EndWithAsync(_connections.RunLaneAsync(incoming, outgoing, linked.Token)).ConfigureAwait(false);
    }

    /// <summary>Ends the stream; nothing when it has ended by itself.</summary>
    public Task StopAsync() => _end.CancelAsync();

    public async ValueTask DisposeAsync()
    {
        _loop.Dispose();
        _connections.Dispose();
        await _cluster.DisposeAsync().ConfigureAwait(false);
        await _schemas.DisposeAsync().ConfigureAwait(false);
    }

    /// <summary>Our brokers apply no retention until their disks are checked. Apache Kafka does, and mirrors would follow it.</summary>
    private IReadOnlyList<ClusterStamp> StampsFor(IEnumerable<string> topics)
    {
        var image = _options.View.Image;
        _isOnKafka |= !Route.ReadsRanges && topics.Any(name => image.Topics.GetValueOrDefault(name)?.IsOnKafka(_options.Region) == true);
        return _isOnKafka ? image.StampsOf(Route.Source.Cluster).Stamps : [];
    }

    private async Task EndWithAsync(Task connection)
    {
        await connection.ConfigureAwait(false);
        await StopAsync().ConfigureAwait(false);
    }

    private static SourceInput? Read(FromDestination message) => message.BodyCase switch
    {
        FromDestination.BodyOneofCase.Follow => new SourceInput.FollowAsked(message.Follow.Handle, message.Follow.Name, message.Follow.FencingEpoch),
        FromDestination.BodyOneofCase.Unfollow => new SourceInput.UnfollowAsked(message.Unfollow.Handle),
        FromDestination.BodyOneofCase.Resume => new SourceInput.ResumeAsked(
            message.Resume.Handle, [.. message.Resume.Positions.Select(p => new ResumeAt((int)p.Partition, p.Offset, p.Session))]),
        FromDestination.BodyOneofCase.Pause => new SourceInput.PauseAsked(message.Pause.Handle, [.. message.Pause.Partitions.Select(p => (int)p)]),
        FromDestination.BodyOneofCase.Credits => new SourceInput.CreditsGranted((long)Math.Min(message.Credits.Bytes, int.MaxValue)),
        FromDestination.BodyOneofCase.Ack => new SourceInput.EndsAcked([.. message.Ack.Ends.Select(e => new AckedEnd(e.Handle, (int)e.Partition, e.Offset))]),
        FromDestination.BodyOneofCase.Receipt => new SourceInput.LanesReceived(message.Receipt.Position),
        FromDestination.BodyOneofCase.CheckSchemas => new SourceInput.SchemaCheckAsked(message.CheckSchemas.Handle),
        _ => null,
    };

    private void Measure(SourceInput input)
    {
        foreach (var end in input is SourceInput.EndsAcked acked ? acked.Ends : [])
        {
            if (_loop.Read(() => _machine.LagMsOf(end, _options.Clock.Now)) is { } lagMs)
            {
                Lags.Add(TimeSpan.FromMilliseconds(lagMs));
            }
        }
    }

    private void Perform(SourceEffect effect)
    {
        switch (effect)
        {
            case SourceEffect.SendBatches push:
                _connections.Push(push);
                break;
            case SourceEffect.Fetch fetch:
                _ = PostAsync(_cluster.FetchAsync(fetch));
                break;
            case SourceEffect.SendHeartbeat beat:
                var heartbeat = new Heartbeat { ClockMs = _options.Clock.WallMs };
                heartbeat.Ends.AddRange(beat.Ends.Select(e => new Heartbeat.Types.End
                {
                    Handle = e.Handle, Partition = (uint)e.Partition, CommittedEnd = e.CommittedEnd, LogStart = e.LogStart,
                }));
                Send(new() { Heartbeat = heartbeat });
                break;
            case SourceEffect.ResolveTopics ask:
                _ = PostAsync(_cluster.ResolveAsync(ask));
                break;
            case SourceEffect.FindBounds ask:
                _ = PostAsync(_cluster.FindBoundsAsync(ask));
                break;
            case SourceEffect.ReadSchemaEnd read:
                _ = ReadSchemaEndAsync(read);
                break;
            case SourceEffect.SendSchemaNeed(var name, var check, var (end, failover, error)):
                Send(new() { SchemasNeeded = new() { Log = name, Check = check, End = end, Failover = failover, Error = error ?? "" } });
                break;
            case SourceEffect.SendTopic topic:
                var info = new TopicInfo
                {
                    Handle = topic.Handle,
                    TopicId = ByteString.CopyFrom(topic.TopicId.ToByteArray(bigEndian: true)),
                    PartitionCount = (uint)topic.PartitionCount,
                };
                info.Configs.Add(HomeDefaults.Without(topic.Configs));
                info.Defaults.Add(HomeDefaults.In(topic.Configs));
                Send(new() { Topic = info });
                break;
            case SourceEffect.SendRefusal refusal:
                Send(new() { Error = new() { Handle = refusal.Handle, Partition = refusal.Partition, Code = (short)refusal.Error, Text = refusal.Text, StalledMs = (ulong)refusal.StalledFor.TotalMilliseconds } });
                break;
            case SourceEffect.NoteCopies copies:
                _ = _cluster.NoteCopiesAsync(copies, Destination, _options.Secret);
                break;
            case SourceEffect.ConfirmCopies copies:
                Copies?.Copied(copies, Destination);
                break;
            case SourceEffect.Release release:
                release.Payload.Dispose();
                break;
            case SourceEffect.Log log:
                _options.Logger.Log(log.IsTrouble ? LogLevel.Warning : LogLevel.Information, "{Text}", log.Text);
                break;
        }
    }

    private void Send(FromSource message) => _connections.Send(message);

    private async Task PostAsync(Task<SourceInput> answer) => _loop.Post(await answer.ConfigureAwait(false));

    private async Task ReadSchemaEndAsync(SourceEffect.ReadSchemaEnd read)
    {
        var (end, error) = await _schemas.ReadAsync(read.Name).ConfigureAwait(false);
        _loop.Post(new SourceInput.SchemaEndRead(read.Name, read.Check, end, error));
    }

    private static void Drop(SourceInput input)
    {
        if (input is SourceInput.Fetched fetched)
        {
            foreach (var partition in fetched.Partitions)
            {
                partition.Payload?.Dispose();
            }
        }
    }

    private void Fail(Exception e)
    {
        _options.Logger.LogError(e, "the source side of the link from {Region} to {Destination} failed; the stream is closed and will be opened again", _options.Region, Destination);
        _ = StopAsync();
    }
}
