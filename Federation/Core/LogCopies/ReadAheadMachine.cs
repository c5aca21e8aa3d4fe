using Federation.Core.Mirroring;
using Kernel.Machines;
using Protocol.Wire;

namespace Federation.Core.LogCopies;

/// <summary>
/// The destination side of a stream for <see cref="LinkRead"/>s from one cluster. The source is the same <see cref="SourceMachine"/> as
/// for mirrors, so ranges get its lanes, window, compression and bandwidth limit. This machine keeps what is pushed until it is read,
/// within the stream's credits. It repairs nothing: after any failure it answers null, and the next read starts again.
/// </summary>
internal sealed class ReadAheadMachine(MirrorSettings settings) : IReactor<MirrorInput, MirrorEffect>
{
    /// <summary>How long reads wait while nothing is pushed, and how long the stream stays open without reads.</summary>
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(20);

    private readonly Dictionary<string, Topic> _topics = new(StringComparer.Ordinal);
    private readonly Dictionary<uint, Topic> _byHandle = [];
    private Outbox<MirrorEffect> _outbox = new();
    private Phase _phase;
    private int _stream;

    // The last handle or session.
    private uint _number;
    private Instant _heardAt;
    private Instant _activeAt;
    private Instant? _retryAt;

    private enum Phase
    {
        Closed,
        Opening,
        Open,
    }

    public Instant? Deadline => _phase switch
    {
        Phase.Opening => _heardAt + settings.ConnectLimit,
        Phase.Open => _heardAt + settings.SilenceLimit,
        _ => null,
    };

    public void Step(MirrorInput input, Now now, Outbox<MirrorEffect> outbox)
    {
        _outbox = outbox;
        switch (input)
        {
            case MirrorInput.ReadAsked asked:
                OnRead(asked.Read, now.Monotonic);
                break;
            case MirrorInput.StreamOpened opened when opened.Stream == _stream && _phase == Phase.Opening:
                (_phase, _heardAt) = (Phase.Open, now.Monotonic);
                outbox.Add(new MirrorEffect.SendCredits(settings.WindowBytes));
                _topics.Values.ToList().ForEach(Follow);
                break;
            case MirrorInput.TopicDescribed described when TopicOf(described.Stream, described.Handle) is { IsDescribed: false } topic:
                topic.IsDescribed = true;
                topic.Ranges.Values.ToList().ForEach(range => Resume(topic, range));
                break;
            case MirrorInput.BatchesPushed push:
                OnPush(push, now.Monotonic);
                break;
            case MirrorInput.HeartbeatReceived heartbeat when IsCurrent(heartbeat.Stream):
                OnHeartbeat(heartbeat, now.Monotonic);
                break;
            case MirrorInput.SourceRefused refused when TopicOf(refused.Stream, refused.Handle) is { } topic:
                OnRefused(topic, refused);
                break;
            case MirrorInput.StreamLost lost when lost.Stream == _stream && _phase != Phase.Closed:
                Close(lost.Reason, now.Monotonic);
                break;
            case MirrorInput.DeadlineReached when Deadline <= now.Monotonic:
                Close("it does not answer", now.Monotonic);
                break;
        }
    }

    private bool IsCurrent(int stream) => stream == _stream && _phase == Phase.Open;

    private Topic? TopicOf(int stream, uint handle) => IsCurrent(stream) ? _byHandle.GetValueOrDefault(handle) : null;

    private void OnRead(LinkRead read, Instant now)
    {
        var topic = _topics.GetValueOrDefault(read.Range.Topic);
        var range = topic?.Ranges.GetValueOrDefault(read.Range.Partition);
        var isLast = read.Offset >= read.Range.To;

        // A stream has one position for each partition.
        if (range is null ? isLast || now < _retryAt : range.Range != read.Range)
        {
            _outbox.Add(new MirrorEffect.AnswerRead(read.Range, null));
            return;
        }

        _activeAt = now;
        if (_phase == Phase.Closed)
        {
            (_phase, _heardAt) = (Phase.Opening, now);
            _outbox.Add(new MirrorEffect.OpenStream(++_stream));
        }

        if (topic is null)
        {
            topic = _topics[read.Range.Topic] = new(read.Range.Topic, ++_number);
            Follow(_byHandle[topic.Handle] = topic);
        }

        if (range is null)
        {
            Resume(topic, range = topic.Ranges[read.Range.Partition] = new(read.Range, read.Offset));
        }

        range.Ask(read.Offset, _outbox);
        if (isLast)
        {
            End(topic, range);
        }
    }

    private void Follow(Topic topic)
    {
        if (_phase == Phase.Open)
        {
            _outbox.Add(new MirrorEffect.SendFollow(topic.Handle, topic.Name, FencingEpoch: 0));
        }
    }

    private void Resume(Topic topic, PushedRange range)
    {
        if (topic.IsDescribed && !range.IsWhole)
        {
            _outbox.Add(new MirrorEffect.SendResume(topic.Handle, [new(range.Range.Partition, range.PushedTo, range.Session = ++_number)]));
        }
    }

    private void OnPush(MirrorInput.BatchesPushed push, Instant now)
    {
        var range = TopicOf(push.Stream, push.Handle)?.Ranges.GetValueOrDefault(push.Partition);
        if (range is null || range.Session != push.Session || range.IsWhole || push.Payload.Range.IsMalformed)
        {
            _outbox.Add(new MirrorEffect.Release(push.Payload));
            if (IsCurrent(push.Stream))
            {
                _outbox.Add(new MirrorEffect.SendCredits(push.Payload.Bytes.Length));
            }

            return;
        }

        _activeAt = now;
        range.Add(push, _outbox);
        if (range.IsWhole)
        {
            _outbox.Add(new MirrorEffect.SendPause(push.Handle, [push.Partition]));
        }
    }

    private void OnHeartbeat(MirrorInput.HeartbeatReceived heartbeat, Instant now)
    {
        _heardAt = now;
        foreach (var end in heartbeat.Ends)
        {
            _byHandle.GetValueOrDefault(end.Handle)?.Ranges.GetValueOrDefault(end.Partition)?.Observe(end, _outbox);
        }

        if (now - _activeAt >= IdleTimeout)
        {
            Close($"no records have come for {IdleTimeout.TotalSeconds:0} s", now);
        }
    }

    private void OnRefused(Topic topic, MirrorInput.SourceRefused refused)
    {
        foreach (var range in topic.Ranges.Values.Where(one => refused.Partition < 0 || one.Range.Partition == refused.Partition).ToList())
        {
            if (refused is { Partition: >= 0, Error: ErrorCode.NotLeaderOrFollower })
            {
                // The source stops at each new leader epoch.
                Resume(topic, range);
            }
            else
            {
                End(topic, range);
            }
        }
    }

    private void End(Topic topic, PushedRange range)
    {
        range.End(_outbox);
        topic.Ranges.Remove(range.Range.Partition);
        if (topic.Ranges.Count > 0)
        {
            _outbox.Add(new MirrorEffect.SendPause(topic.Handle, [range.Range.Partition]));
            return;
        }

        _topics.Remove(topic.Name);
        _byHandle.Remove(topic.Handle);
        _outbox.Add(new MirrorEffect.SendUnfollow(topic.Handle));
    }

    private void Close(string reason, Instant now)
    {
        _outbox.Add(new MirrorEffect.CloseStream(_stream, reason));
        if (_topics.Count > 0)
        {
            _retryAt = now + (_phase == Phase.Open ? settings.MinBackoff : settings.FailedRetry);
            _outbox.Add(new MirrorEffect.Log(reason, IsTrouble: true));
        }

        _topics.Values.SelectMany(static topic => topic.Ranges.Values).ToList().ForEach(range => range.End(_outbox));
        _topics.Clear();
        _byHandle.Clear();
        _phase = Phase.Closed;
    }

    private sealed record Topic(string Name, uint Handle)
    {
        public bool IsDescribed { get; set; }

        /// <summary>By partition.</summary>
        public Dictionary<int, PushedRange> Ranges { get; } = [];
    }
}
