using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Mirroring;
using Hosting;
using Kernel.Machines;
using Protocol.Wire;
using Tests.Simulation.Homes;

namespace Tests.Simulation.Kafka;

/// <summary>The link from one region to a process of another: the three production machines, and what their hosts do.</summary>
internal sealed class KafkaLink
{
    private const int MaxWaitMs = 250;
    private static readonly MirrorSettings Settings = RegionLink.Settings with { CheckInterval = TimeSpan.FromSeconds(2) };

    private readonly KafkaNode _node;
    private readonly KafkaNode _source;
    private readonly MirrorMachine _machine;
    private readonly ReactorLoop<MirrorInput, MirrorEffect> _mirror;
    private readonly ReactorLoop<KafkaMirrorInput, KafkaMirrorEffect> _kafka;
    private Connection? _stream;

    public KafkaLink(KafkaNode node, KafkaNode source)
    {
        (_node, _source) = (node, source);
        _machine = new(node.Id, source.Id, Settings, new Prng(World.Random.NextBits()));
        _mirror = new(_machine, node.Clock, new MirrorInput.DeadlineReached(), Perform, null, World.Fail);
        _kafka = new(new KafkaMirror(node.Id), node.Clock, default, Perform, null, World.Fail);
        node.Changed += () => _mirror.Post(new MirrorInput.ImageChanged(node.Image));
        _mirror.Post(new MirrorInput.ImageChanged(node.Image));
    }

    public IReadOnlyList<PartitionMirrorStatus> Status => _machine.Status(_node.Clock.Now);

    private KafkaSimulation World => _node.World;

    private void Perform(MirrorEffect effect)
    {
        SourceInput? message = effect switch
        {
            MirrorEffect.SendFollow follow => new SourceInput.FollowAsked(follow.Handle, follow.Topic, follow.FencingEpoch),
            MirrorEffect.SendUnfollow unfollow => new SourceInput.UnfollowAsked(unfollow.Handle),
            MirrorEffect.SendResume resume => new SourceInput.ResumeAsked(resume.Handle, resume.Positions),
            MirrorEffect.SendPause pause => new SourceInput.PauseAsked(pause.Handle, pause.Partitions),
            MirrorEffect.SendCredits credits => new SourceInput.CreditsGranted(credits.Bytes),
            _ => null,
        };
        switch (effect)
        {
            case MirrorEffect.OpenStream or MirrorEffect.CloseStream:
                _stream?.Break();
                _stream = effect is MirrorEffect.OpenStream open ? new(this, open.Stream) : null;
                break;
            case MirrorEffect.OpenCopy or MirrorEffect.Append:
                _kafka.Post(new(effect));
                break;
            case MirrorEffect.Log { IsTrouble: true } log:
                World.Note(log.Text);
                break;
            case not null when message is not null:
                _stream?.Send(message);
                break;
        }
    }

    private void Perform(KafkaMirrorEffect effect)
    {
        if (effect.Call is { } call)
        {
            World.Watch(SendAsync(call));
            return;
        }

        if (effect is { Work: MirrorEffect.Append append, Answer: MirrorInput.AppendDone { Error: ErrorCode.None } })
        {
            World.Checks.Acknowledged(_node, append);
        }

        _mirror.Post(effect.Answer!);
    }

    private async Task SendAsync(KafkaCall call)
    {
        KafkaMirrorInput done;
        try
        {
            done = new(Call: call, Result: await _node.SendAsync(call));
        }
        catch (IOException e)
        {
            done = new(Call: call, Failure: new(e.Message));
        }

        _kafka.Post(done);
    }

    /// <summary>One stream, and its source side. Messages arrive in order, until one cannot be delivered.</summary>
    private sealed class Connection
    {
        private readonly KafkaLink _link;
        private readonly KafkaNode _source;
        private readonly int _number;
        private readonly int[] _lives;
        private readonly long[] _lastAtMs = new long[2];
        private readonly Queue<Action>[] _messages = [new(), new()];
        private ReactorLoop<SourceInput, SourceEffect>? _loop;
        private bool _isBroken;

        public Connection(KafkaLink link, int number)
        {
            (_link, _source, _number, _lives) = (link, link._source, number, [link._source.Life, link._node.Life]);
            Deliver(0, () =>
            {
                var machine = new SourceMachine(_source.Id, link._node.Id, Settings, new Prng(World.Random.NextBits()), _source.Image);
                _loop = new(machine, _source.Clock, new SourceInput.DeadlineReached(), Perform, null, World.Fail);
                _source.Changed += () => _loop.Post(new SourceInput.ImageChanged(_source.Image));
                Answer(new MirrorInput.StreamOpened(number));
                _loop.Post(new SourceInput.DeadlineReached());
            });
        }

        private KafkaSimulation World => _source.World;

        public void Send(SourceInput input) => Deliver(0, () => _loop!.Post(input));

        public void Break()
        {
            _isBroken = true;
            _loop?.Dispose();
        }

        private void Answer(MirrorInput input) => Deliver(1, () => _link._mirror.Post(input));

        private void Deliver(int direction, Action deliver)
        {
            var (from, to) = direction == 0 ? (_link._node, _source) : (_source, _link._node);
            if (_link._node.Life != _lives[1])
            {
                Break();
            }

            _messages[direction].Enqueue(deliver);
            _lastAtMs[direction] = Math.Max(_lastAtMs[direction], World.NowMs + 1 + World.Random.Next(World.MaxLinkDelayMs));
            World.After((int)(_lastAtMs[direction] - World.NowMs), () => World.Run(
                to, _lives[direction], () => (_isBroken || !World.IsConnected(from.Address, to.Address) ? Break : _messages[direction].Dequeue())()));
        }

        private void Perform(SourceEffect effect)
        {
            var nowMs = _source.Clock.WallMs;
            switch (effect)
            {
                case SourceEffect.ResolveTopics ask:
                    Ask(model => new SourceInput.TopicsResolved(ask.Attempt, [.. ask.Topics.Select(name => Resolve(model, name))], null), new SourceInput.TopicsResolved(ask.Attempt, null, "no answer"));
                    break;
                case SourceEffect.Fetch fetch:
                    // Instead of a long poll, the fetch is sent later if there are no records now.
                    var isIdle = fetch.Set.All(at => World.Clusters[_source.Region].Model.Find(KafkaSimulation.Name, at.Partition)?.Stable <= at.Offset);
                    _source.After(isIdle ? 1 + World.Random.Next(MaxWaitMs) : 0, () => Ask(
                        model => new SourceInput.Fetched(fetch.Broker, fetch.Attempt, TimeSpan.Zero, IsSessionKept: false, [.. fetch.Set.Select(at => Fetch(model, at))]),
                        new SourceInput.FetchFailed(fetch.Broker, fetch.Attempt, IsSessionLost: false, "no answer")));
                    break;
                case SourceEffect.FindBounds ask:
                    var unknown = new SourceInput.BoundsFound(ask.TopicId, ask.Partition, -1, -1);
                    Ask(model => model.Find(ask.Topic, ask.Partition) is { } log ? unknown with { LogStart = log.Start, LogEnd = log.End } : unknown, unknown);
                    break;
                case SourceEffect.SendTopic topic:
                    Answer(new MirrorInput.TopicDescribed(_number, topic.Handle, topic.TopicId, topic.PartitionCount, topic.Configs));
                    break;
                case SourceEffect.SendBatches push:
                    Answer(new MirrorInput.BatchesPushed(_number, push.Handle, push.Partition, push.Session, push.FromOffset, push.CommittedEnd, push.LogStart, nowMs, push.Payload));
                    break;
                case SourceEffect.SendHeartbeat heartbeat:
                    Answer(new MirrorInput.HeartbeatReceived(_number, nowMs, heartbeat.Ends));
                    break;
                case SourceEffect.SendRefusal refusal:
                    Answer(new MirrorInput.SourceRefused(_number, refusal.Handle, refusal.Partition, refusal.Error, refusal.Text, refusal.StalledFor));
                    break;
            }
        }

        private static ResolvedTopic Resolve(KafkaModel model, string name) => model.Topics.GetValueOrDefault(name) is { } topic
            ? new(name, ErrorCode.None, topic.Id, [.. topic.Logs.Select(static _ => 0)], topic.Configs)
            : new(name, ErrorCode.UnknownTopicOrPartition, Guid.Empty, ImmutableArray<int>.Empty, null);

        private static FetchedPartition Fetch(KafkaModel model, FetchAt at)
        {
            var log = model.Topics.Values.FirstOrDefault(topic => topic.Id == at.TopicId)?.Logs.ElementAtOrDefault(at.Partition);
            if (log is null || at.Offset < log.Start || at.Offset > log.End)
            {
                return new(at.TopicId, at.Partition, log is null ? ErrorCode.UnknownTopicId : ErrorCode.OffsetOutOfRange, -1, -1, null);
            }

            var (batches, next) = log.Read(at.Offset, maxBatches: 20, isCommitted: true);
            return new(at.TopicId, at.Partition, ErrorCode.None, log.End, log.Start, batches.Length == 0 ? null : new(batches, BatchRange.Read(batches)), next);
        }

        private void Ask(Func<KafkaModel, SourceInput> ask, SourceInput failed) => World.Watch(AskAsync(ask, failed));

        private async Task AskAsync(Func<KafkaModel, SourceInput> ask, SourceInput failed)
        {
            var answer = failed;
            try
            {
                answer = await _source.AskKafkaAsync(ask);
            }
            catch (IOException)
            {
            }

            _loop!.Post(answer);
        }
    }
}
