using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Kernel.Machines;

namespace Tests.Simulation.Homes;

/// <summary>
/// One stream of a link, and its source side: the production state machine, and what its host does. Messages arrive in order, until one cannot be delivered. Then the
/// stream is broken, and neither side gets further messages.
/// </summary>
internal sealed class LinkStream
{
    private const int FetchLimitMs = 2_000;

    private readonly RegionHost _source;
    private readonly RegionHost _destination;
    private readonly int _number;
    private readonly Action<MirrorInput> _post;
    private readonly Direction _toSource;
    private readonly Direction _toDestination;
    private MachineLoop<SourceInput, SourceEffect>? _loop;
    private bool _isBroken;

    // The fetch session: for each partition, where to read next, and the offsets that the session has reported.
    private readonly SortedDictionary<(Guid TopicId, int Partition), SessionPartition> _session = [];
    private int _fetch;

    public LinkStream(RegionHost source, RegionHost destination, int number, Action<MirrorInput> post)
    {
        (_source, _destination, _number, _post) = (source, destination, number, post);
        _toSource = new(this, destination, source);
        _toDestination = new(this, source, destination);
        _toSource.Send(Accept);
    }

    /// <summary>Sends a message to the source.</summary>
    public void Send(SourceInput input) => _toSource.Send(() => _loop!.Post(input));

    public void OnImage(FederationImage image) => _loop!.Post(new SourceInput.ImageChanged(image));

    public void Break()
    {
        _isBroken = true;
        _loop?.Stop();
    }

    private void Accept()
    {
        var machine = new SourceMachine(_source.Id, _destination.Id, RegionLink.Settings, new Prng(_source.World.Random.NextBits()), _source.Ledger.Image);
        _loop = new(_source, machine, new SourceInput.DeadlineReached(), Perform);
        _source.Accept(_destination, this);
        Answer(new MirrorInput.StreamOpened(_number));
        _loop.Post(new SourceInput.DeadlineReached());
    }

    private void Answer(MirrorInput input) => _toDestination.Send(() => _post(input));

    private void Perform(SourceEffect effect)
    {
        var nowMs = _source.Clock.WallMs;
        switch (effect)
        {
            case SourceEffect.ResolveTopics ask:
                _source.World.Watch(ResolveAsync(ask));
                break;
            case SourceEffect.Fetch fetch:
                _source.World.Watch(FetchAsync(fetch));
                break;
            case SourceEffect.FindBounds ask:
                _source.World.Watch(FindBoundsAsync(ask));
                break;
            case SourceEffect.NoteCopies copies:
                _source.World.Send(_source.Address, _source.Broker.Address, () =>
                {
                    foreach (var (topicId, partition, end) in copies.Ends)
                    {
                        _source.Broker.Partitions.Find(topicId, partition)?.NoteCopy(_destination.Id.Name, end);
                    }
                });
                break;
            case SourceEffect.SendTopic topic:
                Answer(new MirrorInput.TopicDescribed(_number, topic.Handle, topic.TopicId, topic.PartitionCount, topic.Configs));
                break;
            case SourceEffect.SendBatches push:
                Answer(new MirrorInput.BatchesPushed(
                    _number, push.Handle, push.Partition, push.Session, push.FromOffset, push.CommittedEnd, push.LogStart, nowMs, push.Payload));
                break;
            case SourceEffect.SendHeartbeat heartbeat:
                Answer(new MirrorInput.HeartbeatReceived(_number, nowMs, heartbeat.Ends));
                break;
            case SourceEffect.SendRefusal refusal:
                Answer(new MirrorInput.SourceRefused(_number, refusal.Handle, refusal.Partition, refusal.Error, refusal.Text, refusal.StalledFor));
                break;
            case SourceEffect.Log { IsTrouble: true } log:
                _source.World.Note(log.Text);
                break;
        }
    }

    private async Task ResolveAsync(SourceEffect.ResolveTopics ask)
    {
        var broker = _source.Broker;
        SourceInput answer;
        try
        {
            var topics = await _source.CallAsync<ImmutableArray<ResolvedTopic>>(broker.Address, respond => respond([.. ask.Topics.Select(broker.Resolve)]));
            answer = new SourceInput.TopicsResolved(ask.Attempt, topics, null);
        }
        catch (IOException e)
        {
            answer = new SourceInput.TopicsResolved(ask.Attempt, null, e.Message);
        }

        _loop!.Post(answer);
    }

    private async Task FetchAsync(SourceEffect.Fetch fetch)
    {
        var broker = _source.Broker;
        _fetch = fetch.Attempt;
        if (fetch.IsNewSession)
        {
            _session.Clear();
        }

        foreach (var gone in fetch.Forget)
        {
            _session.Remove((gone.TopicId, gone.Partition));
        }

        foreach (var position in fetch.Set)
        {
            var key = (position.TopicId, position.Partition);
            _session[key] = _session.TryGetValue(key, out var known) ? known with { Position = position } : new(position, -1, -1);
        }

        SessionPartition[] asked = [.. _session.Values];
        SourceInput answer;
        try
        {
            var found = await _source.CallAsync<ImmutableArray<FetchedPartition>>(broker.Address, respond => broker.Fetch(asked, respond), FetchLimitMs);
            foreach (var partition in _fetch == fetch.Attempt ? found : [])
            {
                var key = (partition.TopicId, partition.Partition);
                _session[key] = _session[key] with { KnownStart = partition.LogStart, KnownEnd = partition.HighWatermark };
            }

            answer = new SourceInput.Fetched(fetch.Broker, fetch.Attempt, TimeSpan.Zero, IsSessionKept: true, found);
        }
        catch (IOException e)
        {
            answer = new SourceInput.FetchFailed(fetch.Broker, fetch.Attempt, IsSessionLost: false, e.Message);
        }

        _loop!.Post(answer);
    }

    private async Task FindBoundsAsync(SourceEffect.FindBounds ask)
    {
        var broker = _source.Broker;
        SourceInput answer;
        try
        {
            answer = await _source.CallAsync<SourceInput>(broker.Address, respond => respond(broker.Partitions.Find(ask.TopicId, ask.Partition) is { } log
                ? new SourceInput.BoundsFound(ask.TopicId, ask.Partition, log.LogStartOffset, log.HighWatermark)
                : new SourceInput.BoundsFound(ask.TopicId, ask.Partition, -1, -1)));
        }
        catch (IOException)
        {
            answer = new SourceInput.BoundsFound(ask.TopicId, ask.Partition, -1, -1);
        }

        _loop!.Post(answer);
    }

    /// <summary>The messages from one side to the other.</summary>
    private sealed class Direction(LinkStream stream, RegionHost from, RegionHost to)
    {
        private readonly Queue<Action> _messages = new();
        private readonly int _life = to.Life;
        private long _lastAtMs;

        public void Send(Action deliver)
        {
            var world = from.World;
            _messages.Enqueue(deliver);
            _lastAtMs = Math.Max(_lastAtMs, world.NowMs + 1 + world.Random.Next(world.MaxLinkDelayMs));
            world.After((int)(_lastAtMs - world.NowMs), () => world.Run(to, _life, Deliver));
        }

        private void Deliver()
        {
            var next = _messages.Dequeue();
            if (stream._isBroken || !from.World.IsConnected(from.Address, to.Address))
            {
                stream.Break();
                return;
            }

            next();
        }
    }
}

/// <summary>A partition of a fetch session, with the log start offset and the high watermark that the session has reported.</summary>
internal readonly record struct SessionPartition(FetchAt Position, long KnownStart, long KnownEnd);
