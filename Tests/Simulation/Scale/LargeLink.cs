using Federation.Core.Mirroring;
using Kernel.Machines;
using Protocol.Wire;

namespace Tests.Simulation.Scale;

/// <summary>
/// Both state machines of a link in a <see cref="LargeFederation"/>. The source only decides which topics may be followed. As there are no records to fetch, a model describes the
/// topics in its place.
/// </summary>
internal sealed class LargeLink(LargeFederation world, LargeRegion source, LargeRegion destination)
{
    private static readonly MirrorSettings Settings = new();

    private readonly MirrorMachine _mirror = new(destination.Id, source.Id, Settings, new Prng(1));
    private readonly Queue<MirrorInput> _inputs = new();
    private readonly Outbox<MirrorEffect> _effects = new();
    private readonly Outbox<SourceEffect> _sourceEffects = new();

    // Null while there is no stream.
    private SourceMachine? _source;
    private int _stream;

    public IReadOnlyList<PartitionMirrorStatus> Status => _mirror.Status(world.Time.Now);

    public void TellSource() => Tell(new SourceInput.ImageChanged(world.Image));

    public void TellDestination() => Post(new MirrorInput.ImageChanged(world.Image));

    /// <summary>The stream breaks if this region is its source.</summary>
    public void Lose(LargeRegion region)
    {
        if (region == source)
        {
            _source = null;
            Post(new MirrorInput.StreamLost(_stream, "the region is lost"));
        }
    }

    /// <summary>Opens the stream again if the destination still wants it.</summary>
    public void Connect()
    {
        if (_source is null && source.IsUp)
        {
            Post(new MirrorInput.DeadlineReached());
        }
    }

    private void Tell(SourceInput input)
    {
        _source?.Step(input, world.Time.Now, _sourceEffects);
        _sourceEffects.Clear();
    }

    private void Post(MirrorInput input)
    {
        _inputs.Enqueue(input);
        while (_inputs.TryDequeue(out var next))
        {
            _mirror.Step(next, world.Time.Now, _effects);
            for (var i = 0; i < _effects.Effects.Count; i++)
            {
                Perform(_effects.Effects[i]);
            }

            _effects.Clear();
        }
    }

    private void Perform(MirrorEffect effect)
    {
        switch (effect)
        {
            case MirrorEffect.OpenStream open when source.IsUp:
                (_stream, _source) = (open.Stream, new(source.Id, destination.Id, Settings, new Prng(1), world.Image));
                _inputs.Enqueue(new MirrorInput.StreamOpened(_stream));
                break;
            case MirrorEffect.CloseStream:
                _source = null;
                break;
            case MirrorEffect.SendFollow follow:
                Tell(new SourceInput.FollowAsked(follow.Handle, follow.Topic, follow.FencingEpoch));
                if (world.Image.Topics[follow.Topic] is { HomeId: { } id } topic)
                {
                    _inputs.Enqueue(new MirrorInput.TopicDescribed(_stream, follow.Handle, id, topic.Partitions, topic.Configs));
                }
                else
                {
                    _inputs.Enqueue(new MirrorInput.SourceRefused(_stream, follow.Handle, -1, ErrorCode.UnknownTopicOrPartition, "the home has not created it yet"));
                }

                break;
            case MirrorEffect.SendUnfollow unfollow:
                Tell(new SourceInput.UnfollowAsked(unfollow.Handle));
                break;
            case MirrorEffect.OpenCopy open:
                destination.Cluster.OpenMirror(open.TopicId, open.PartitionCount, open.Source.Name, open.FencingEpoch);
                var ends = Enumerable.Range(0, open.PartitionCount).Select(static i => new CopyEnd(i, 0, ModelReplicas.End));
                _inputs.Enqueue(new MirrorInput.CopyOpened(open.Topic, open.Attempt, ErrorCode.None, null, [.. ends]));
                break;
            case MirrorEffect.SendResume resume:
                var heard = resume.Positions.Select(position => new SourceEnd(resume.Handle, position.Partition, ModelReplicas.End, 0));
                _inputs.Enqueue(new MirrorInput.HeartbeatReceived(_stream, world.Time.WallMs, [.. heard]));
                break;
        }
    }
}
