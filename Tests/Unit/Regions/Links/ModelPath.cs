using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Core.Mirroring;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;

namespace Tests.Unit.Links;

/// <summary>
/// Both machines of a link, in virtual time. All connections share one queue with a limited bandwidth, which never drops anything.
/// </summary>
internal sealed class ModelPath
{
    public const int OneWayMs = 50;

    private readonly SourceMachine _source;
    private readonly MirrorMachine _mirror = new(new("us"), new("eu"), new(), new Prng(1));
    private readonly LaneOrder<MirrorInput> _order = new();
    private readonly PriorityQueue<Action, (double AtMs, long Number)> _events = new();
    private readonly ModelBrokers _brokers;
    private readonly Prng _random;
    private readonly int _bytesPerMs;
    private readonly FederationImage _image = FederationImage.Empty;
    private long _eventCount;
    private long _mainMessages;
    private double _freeAtMs;
    private double _mainArrivalMs;

    public ModelPath(int megabytesPerSecond, IReadOnlyList<ModelTopic> topics, ulong seed = 1)
    {
        (_bytesPerMs, _random, _brokers) = (1000 * megabytesPerSecond, new(seed), new(topics));
        foreach (var topic in topics)
        {
            var (tenant, name) = QualifiedName.Parse(topic.Name);
            var known = new FederatedTopic(new(tenant), name, topic.Ends.Length, new("eu"), [new RegionId("us")], 1, topic.Configs);
            _image = _image.WithTopic(known);
        }

        _source = new(new("eu"), new("us"), new(), new Prng(1), _image);
        Tell(new MirrorInput.ImageChanged(_image));
    }

    public double NowMs { get; private set; } = 1_000;

    /// <summary>Each message is late by a random time up to this, so those of different connections overtake each other.</summary>
    public int JitterMs { get; init; }

    /// <summary>While false, the mirror's broker answers no append.</summary>
    public bool IsAppending { get; set; } = true;

    public long PushedBytes => _source.PushedBytes;

    /// <summary>How often a partition has started.</summary>
    public int Resumes { get; private set; }

    public IReadOnlyList<PartitionMirrorStatus> Status => _mirror.Status(Now);

    private Now Now => new(new((long)(NowMs * TimeSpan.TicksPerMillisecond)), (long)NowMs);

    /// <param name="eachMs">Gets the milliseconds since the start of this run.</param>
    public void Run(int milliseconds, Action<int>? eachMs = null)
    {
        for (var ms = 0; ms < milliseconds; ms++)
        {
            eachMs?.Invoke(ms);
            var endMs = Math.Floor(NowMs) + 1;
            while (_events.TryPeek(out var next, out var due) && due.AtMs <= endMs)
            {
                _events.Dequeue();
                NowMs = due.AtMs;
                next();
            }

            NowMs = endMs;
            _brokers.Answer(NowMs).ForEach(Tell);
            if (_source.Deadline <= Now.Monotonic && _mainMessages > 0)
            {
                Tell(new SourceInput.DeadlineReached());
            }

            if (_mirror.Deadline <= Now.Monotonic)
            {
                Tell(new MirrorInput.DeadlineReached());
            }
        }
    }

    /// <summary>Divides a bandwidth limit by the present demands, as the host does a few times a second.</summary>
    public void Limit(long bytesPerSecond) =>
        Tell(new SourceInput.RateChanged(LinkBandwidth.Divide(bytesPerSecond, [_source.Demands(Now)])[0]));

    private void At(double ms, Action action) => _events.Enqueue(action, (ms, _eventCount++));

    private void Tell(SourceInput input)
    {
        var outbox = new Outbox<SourceEffect>();
        _source.Step(input, Now, outbox);
        foreach (var effect in outbox.Effects)
        {
            Perform(effect);
        }
    }

    private void Tell(MirrorInput input)
    {
        var outbox = new Outbox<MirrorEffect>();
        _mirror.Step(input, Now, outbox);
        foreach (var effect in outbox.Effects)
        {
            Perform(effect);
        }
    }

    private void Perform(SourceEffect effect)
    {
        switch (effect)
        {
            case SourceEffect.ResolveTopics ask:
                At(NowMs + 1, () => Tell(_brokers.Resolve(ask)));
                break;
            case SourceEffect.Fetch fetch:
                _brokers.Take(fetch, NowMs);
                break;
            case SourceEffect.SendTopic topic:
                Send(new MirrorInput.TopicDescribed(1, topic.Handle, topic.TopicId, topic.PartitionCount, topic.Configs));
                break;
            case SourceEffect.SendHeartbeat beat:
                Send(new MirrorInput.HeartbeatReceived(1, Now.WallMs, beat.Ends));
                break;
            case SourceEffect.SendRefusal refusal:
                Send(new MirrorInput.SourceRefused(1, refusal.Handle, refusal.Partition, refusal.Error, refusal.Text, refusal.StalledFor));
                break;
            case SourceEffect.SendBatches push:
                var pushed = new MirrorInput.BatchesPushed(
                    1, push.Handle, push.Partition, push.Session, push.FromOffset, push.CommittedEnd, push.LogStart, Now.WallMs,
                    push.Payload);
                Send(pushed, push.Payload.Bytes.Length, push.LanePosition, push.AfterLanes);
                break;
        }
    }

    private void Send(MirrorInput message, int bytes = 0, long? position = null, long afterLanes = 0)
    {
        _freeAtMs = Math.Max(_freeAtMs, NowMs) + ((double)bytes / _bytesPerMs);
        var (arrivalMs, afterMain) = (_freeAtMs + OneWayMs + _random.Next(JitterMs + 1), _mainMessages);
        if (position is { } at)
        {
            At(arrivalMs, () => Arrive(() => _order.AddLane(message, bytes, at, afterMain)));
        }
        else
        {
            _mainMessages++;
            At(_mainArrivalMs = Math.Max(_mainArrivalMs, arrivalMs), () => Arrive(() => _order.AddMain(message, bytes, afterLanes)));
        }
    }

    private void Arrive(Action add)
    {
        add();
        while (_order.Take() is var (message, isLate))
        {
            Tell(message is MirrorInput.BatchesPushed push ? push with { IsLate = isLate } : message);
        }

        Answer(new SourceInput.LanesReceived(_order.Position));
    }

    private void Answer(SourceInput message) => At(NowMs + OneWayMs, () => Tell(message));

    private void Perform(MirrorEffect effect)
    {
        switch (effect)
        {
            case MirrorEffect.OpenStream open:
                Assert.Equal(1, open.Stream);
                At(NowMs + (2 * OneWayMs), () => Tell(new MirrorInput.StreamOpened(1)));
                break;
            case MirrorEffect.SendCredits credits:
                Answer(new SourceInput.CreditsGranted(credits.Bytes));
                break;
            case MirrorEffect.SendFollow follow:
                Answer(new SourceInput.FollowAsked(follow.Handle, follow.Topic, follow.FencingEpoch));
                break;
            case MirrorEffect.SendResume resume:
                Resumes += resume.Positions.Length;
                Answer(new SourceInput.ResumeAsked(resume.Handle, resume.Positions));
                break;
            case MirrorEffect.SendAck ack:
                Answer(new SourceInput.EndsAcked(ack.Ends));
                break;
            case MirrorEffect.OpenCopy open:
                ImmutableArray<CopyEnd> ends =
                    [.. _brokers[open.TopicId].Mirrored.Select(static (end, index) => new CopyEnd(index, 0, end))];
                At(NowMs + 1, () => Tell(new MirrorInput.CopyOpened(open.Topic, open.Attempt, ErrorCode.None, null, ends)));
                break;
            case MirrorEffect.Append append when IsAppending:
                At(NowMs + 2, () => Append(append));
                break;
        }
    }

    private void Append(MirrorEffect.Append append)
    {
        var mirrored = _brokers[append.TopicId].Mirrored;
        foreach (var payload in append.Payloads)
        {
            Assert.InRange(mirrored[append.Partition], payload.Range.BaseOffset, payload.Range.NextOffset);
            mirrored[append.Partition] = payload.Range.NextOffset;
        }

        Tell(new MirrorInput.AppendDone(
            append.Topic, append.Partition, append.Attempt, ErrorCode.None, null, 0, mirrored[append.Partition]));
    }
}
