using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.TenantMoves;
using Hosting;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;
using Tests.Simulation.Homes;

namespace Tests.Simulation.TenantMoves;

/// <summary>The mirror of a move: the production machines of both sides in one process, as ClusterMirror runs them.</summary>
internal sealed class MoveLink : IDisposable
{
    private readonly MoveNode _node;
    private readonly RegionId _name;
    private readonly MoveCluster _from;
    private readonly MoveCluster _to;
    private readonly MirrorMachine _machine;
    private readonly ReactorLoop<MirrorInput, MirrorEffect> _mirror;
    private readonly ReactorLoop<KafkaMirrorInput, KafkaMirrorEffect> _kafka;
    private ReactorLoop<SourceInput, SourceEffect>? _source;
    private IReadOnlyList<FederatedTopic> _topics = [];
    private FederationImage _image = FederationImage.Empty;

    public MoveLink(MoveNode node, TenantCall.CopyTopics copy)
    {
        (_node, _name, _from, _to) = (node, new(copy.Name), node.World.Cluster(copy.From), node.World.Cluster(copy.To));
        _machine = new(MoveSimulation.Region, _name, RegionLink.Settings, new Prng(node.World.Random.NextBits()));
        _mirror = new(_machine, node.Clock, new MirrorInput.DeadlineReached(), Perform, null, node.World.Fail);
        _kafka = new(new KafkaMirror(MoveSimulation.Region), node.Clock, default, Perform, null, node.World.Fail);
    }

    private bool IsToKafka => _to.Kind == ClusterKind.ApacheKafka;

    public IReadOnlyList<PartitionMirrorStatus> Follow(IReadOnlyList<FederatedTopic> topics)
    {
        if (!ReferenceEquals(topics, _topics))
        {
            _image = _topics.Except(topics).Aggregate(_image, static (image, topic) => image.WithoutTopic(topic.ClusterName));
            _image = topics.Except(_topics).Aggregate(_image, (image, topic) => image.WithTopic(topic with { Home = _name, Mirrors = [MoveSimulation.Region] }));
            _topics = topics;
            _source?.Post(new SourceInput.ImageChanged(_image));
            _mirror.Post(new MirrorInput.ImageChanged(_image));
        }

        return _machine.Status(_node.Clock.Now);
    }

    public void Dispose()
    {
        _mirror.Dispose();
        _kafka.Dispose();
        _source?.Dispose();
    }

    private void Perform(MirrorEffect effect)
    {
        switch (effect)
        {
            case MirrorEffect.OpenStream(var stream):
                _source?.Dispose();
                var machine = new SourceMachine(_name, MoveSimulation.Region, RegionLink.Settings, new Prng(_node.World.Random.NextBits()), _image);
                _source = new(machine, _node.Clock, new SourceInput.DeadlineReached(), sent => Perform(sent, stream), null, _node.World.Fail);
                _mirror.Post(new MirrorInput.StreamOpened(stream));
                _source.Post(new SourceInput.DeadlineReached());
                break;
            case MirrorEffect.OpenCopy plain:
                var open = _topics.FirstOrDefault(topic => topic.ClusterName == plain.Topic) is { } given ? plain with { Source = given.Home, Configs = given.Configs.SetItems(plain.Configs) } : plain;
                Write(open, () => _to.Open(open), new MirrorInput.CopyOpened(open.Topic, open.Attempt, ErrorCode.NetworkException, "no answer", []));
                break;
            case MirrorEffect.Append append:
                Write(append, () => _to.Append(append), new MirrorInput.AppendDone(append.Topic, append.Partition, append.Attempt, ErrorCode.NetworkException, "no answer", -1, -1));
                break;
            case MirrorEffect.SendCredits(var bytes):
                _source?.Post(new SourceInput.CreditsGranted(bytes));
                break;
            case MirrorEffect.SendPause(var handle, var partitions):
                _source?.Post(new SourceInput.PauseAsked(handle, partitions));
                break;
            case MirrorEffect.SendResume(var handle, var positions):
                _source?.Post(new SourceInput.ResumeAsked(handle, positions));
                break;
            case MirrorEffect.SendUnfollow(var handle):
                _source?.Post(new SourceInput.UnfollowAsked(handle));
                break;
            case MirrorEffect.SendFollow asked:
                _source?.Post(new SourceInput.FollowAsked(asked.Handle, asked.Topic, asked.FencingEpoch));
                break;
        }
    }

    private void Write(MirrorEffect work, Func<MirrorInput> onOwnBrokers, MirrorInput failed)
    {
        if (IsToKafka)
        {
            _kafka.Post(new(work));
            return;
        }

        _node.Call(_to.Address, onOwnBrokers, answer => _mirror.Post(answer), () => _mirror.Post(failed));
    }

    private void Perform(KafkaMirrorEffect effect)
    {
        if (effect.Call is not { } call)
        {
            _mirror.Post(effect.Answer!);
            return;
        }

        _node.Call(_to.Address, () => _to.CarryOut(call), result => _kafka.Post(new(Call: call, Result: result)), () => _kafka.Post(new(Call: call, Failure: new("no answer"))));
    }

    private void Perform(SourceEffect effect, int stream)
    {
        var (source, nowMs) = (_source!, _node.Clock.WallMs);
        void Ask(Func<SourceInput> ask, SourceInput failed) => _node.Call(_from.Address, ask, answer => source.Post(answer), () => source.Post(failed));
        MirrorInput? sent = effect switch
        {
            SourceEffect.SendTopic(var handle, var id, var partitions, var configs) => new MirrorInput.TopicDescribed(stream, handle, id, partitions, configs),
            SourceEffect.SendBatches some => new MirrorInput.BatchesPushed(stream, some.Handle, some.Partition, some.Session, some.FromOffset, some.CommittedEnd, some.LogStart, nowMs, some.Payload),
            SourceEffect.SendHeartbeat(var ends) => new MirrorInput.HeartbeatReceived(stream, nowMs, ends),
            SourceEffect.SendRefusal(var handle, var partition, var error, var text, var stalled) => new MirrorInput.SourceRefused(stream, handle, partition, error, text, stalled),
            _ => null,
        };
        switch (effect)
        {
            case SourceEffect.ResolveTopics(var attempt, var names):
                Ask(() => new SourceInput.TopicsResolved(attempt, [.. names.Select(Resolve)], null), new SourceInput.TopicsResolved(attempt, null, "no answer"));
                break;
            case SourceEffect.Fetch fetch:
                _node.After(1 + _node.World.Random.Next(_node.World.MaxMirrorLagMs), () => Ask(
                    () => new SourceInput.Fetched(fetch.Broker, fetch.Attempt, TimeSpan.Zero, IsSessionKept: false, [.. fetch.Set.Select(Fetch)]),
                    new SourceInput.FetchFailed(fetch.Broker, fetch.Attempt, IsSessionLost: false, "no answer")));
                break;
            case SourceEffect.FindBounds(_, var name, var id, var partition):
                Ask(() => new SourceInput.BoundsFound(id, partition, _from.Model.Find(name, partition)?.Start ?? -1, _from.Model.Find(name, partition)?.End ?? -1), new SourceInput.BoundsFound(id, partition, -1, -1));
                break;
            case not null when sent is not null:
                _mirror.Post(sent);
                break;
        }
    }

    private ResolvedTopic Resolve(string name) => _from.Model.Topics.GetValueOrDefault(name) is var topic && topic is null
        ? new(name, ErrorCode.UnknownTopicOrPartition, default, ImmutableArray<int>.Empty, null) : new(name, ErrorCode.None, topic.Id, [.. new int[topic.Logs.Count]], topic.Configs);

    private FetchedPartition Fetch(FetchAt at)
    {
        if (_from.Model.Topics.Values.Where(topic => topic.Id == at.TopicId).SelectMany(static topic => topic.Logs).ElementAtOrDefault(at.Partition) is not { } log)
        {
            return new(at.TopicId, at.Partition, ErrorCode.UnknownTopicId, -1, -1, null);
        }

        var (bytes, next) = log.Read(at.Offset, maxBatches: 20, isCommitted: IsToKafka);
        return new(at.TopicId, at.Partition, at.Offset > log.End ? ErrorCode.OffsetOutOfRange : ErrorCode.None, log.End, log.Start, bytes is [] ? null : new(bytes, BatchRange.Read(bytes)), next);
    }
}
