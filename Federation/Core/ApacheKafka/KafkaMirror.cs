using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Wire;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.ApacheKafka;

/// <summary>An input of a <see cref="KafkaMirror"/>. The default value says that time has passed.</summary>
/// <param name="Work">A <see cref="MirrorEffect.OpenCopy"/> or a <see cref="MirrorEffect.Append"/> to begin.</param>
/// <param name="Call">The call that has ended.</param>
public readonly record struct KafkaMirrorInput(MirrorEffect? Work = null, KafkaCall? Call = null, object? Result = null, RegionFailure? Failure = null);

/// <summary>An effect of a <see cref="KafkaMirror"/>: either a request to send, or the answer to some work. Release the work's payloads then.</summary>
public readonly record struct KafkaMirrorEffect(KafkaCall? Call, MirrorEffect? Work, MirrorInput? Answer);

/// <summary>
/// The destination of a <see cref="MirrorMachine"/> on Apache Kafka. It does with the public protocol what Federation's brokers do for MirrorOpen and MirrorAppend. It
/// creates no topic: the ledger has to know the id first, see <see cref="KafkaReplicas"/>. The batches must not have open or aborted transactions. Pure; not thread-safe.
/// </summary>
public sealed class KafkaMirror(RegionId region) : IReactor<KafkaMirrorInput, KafkaMirrorEffect>
{
    private const int MaxCalls = 32;

    // The link checks its mirrors much more often, so a topic that is unused for this long is no longer one of them.
    private static readonly TimeSpan ForgetAfter = TimeSpan.FromMinutes(10);

    private readonly RegionMachine _machine = new(region, MaxCalls);
    private readonly Outbox<RegionCall> _calls = new();
    private readonly List<KafkaMirrorEffect> _answers = [];
    private readonly Dictionary<string, OpenTopic> _topics = new(StringComparer.Ordinal);
    private Instant _forgottenAt;

    public Instant? Deadline => _machine.Deadline;

    public void Step(KafkaMirrorInput input, Now now, Outbox<KafkaMirrorEffect> outbox)
    {
        if (input.Work is { } work)
        {
            _machine.Start(work is MirrorEffect.Append append ? Append(append) : Open((MirrorEffect.OpenCopy)work));
        }

        _machine.Step(new(FederationImage.Empty, null, input.Call, input.Result, input.Failure), now, _calls);
        foreach (var call in _calls.Effects)
        {
            outbox.Add(new((KafkaCall)call, null, null));
        }

        _answers.ForEach(outbox.Add);
        _calls.Clear();
        _answers.Clear();
    }

    private IEnumerable<RegionCall> Open(MirrorEffect.OpenCopy open)
    {
        MirrorInput.CopyOpened answer = null!;
        var attempt = All.One(Open(open, opened => answer = opened)) with { MayFail = true };
        yield return attempt;
        _answers.Add(new(null, open, attempt.Failure is { } failure ? Refused(open, ErrorCode.NetworkException, failure.Message) : answer));
    }

    /// <summary>Other processes may append to some partitions, so this changes no log.</summary>
    private IEnumerable<RegionCall> Open(MirrorEffect.OpenCopy open, Action<MirrorInput.CopyOpened> result)
    {
        var target = open.Target!;
        if (target.KafkaReplicaIn(region) is not { IsFilling: false } replica || open.TopicId != target.HomeId)
        {
            result(ClusterAbilities.Of(ClusterKind.ApacheKafka).WhyNoReplica(target, isInBundle: false) is { } why ? Refused(open, ErrorCode.UnsupportedVersion, why)
                : target.HomeId is { } id && open.TopicId != id ? Refused(open, ErrorCode.InconsistentTopicId, $"{open.Source} has another topic with this name than the control ledger")
                : Refused(open, ErrorCode.ReplicaNotAvailable, $"{region} is still creating the topic on Apache Kafka"));
            yield break;
        }

        Forget();
        if (_topics.GetValueOrDefault(open.Topic) is not { } topic || (topic.Id, topic.FencingEpoch) != (replica.TopicId, open.FencingEpoch))
        {
            _topics[open.Topic] = topic = new(new(open.Topic), replica.TopicId, open.FencingEpoch);
        }

        // Defaults that the link does not send come from the ledger.
        open = open with { Configs = HomeDefaults.In(MirroredConfigs.Of(target)).SetItems(HomeDefaults.Effective(open.Configs)) };
        (topic.UsedAt, topic.IsCompacted) = (_machine.Now, (target with { Configs = open.Configs }).IsCompacted());
        yield return topic.Kafka.Find();
        if (topic.Kafka.Id != topic.Id)
        {
            var problem = topic.Kafka.Id == Guid.Empty ? "does not have the mirror's topic" : "has another topic under the mirror's name";
            result(Refused(open, ErrorCode.ReplicaNotAvailable, $"Apache Kafka in {region} {problem}"));
            yield break;
        }

        var settings = new KafkaSettings(topic.Kafka, target.KafkaBug == KafkaBug.TimestampsReplaced ? open.Configs : KafkaSettings.OfMirror(open.Configs));
        yield return All.One(topic.Kafka.Grow(open.PartitionCount));
        yield return All.One(settings.Apply());
        if (settings.ShorterRetention is { } name)
        {
            // After a failover, all regions would follow this mirror's log start.
            var why = $"Apache Kafka in {region} does not accept the topic's {name}, and would delete records that the home keeps";
            result(Refused(open, ErrorCode.InvalidConfig, $"{why}. Allow that value there, or lower it"));
            yield break;
        }

        yield return topic.Kafka.ReadOffsets(LogPlace.Start, out var starts);
        yield return topic.Kafka.ReadOffsets(LogPlace.Committed, out var ends);
        var partitions = starts.Zip(ends).Select(static (log, i) => new CopyEnd(i, log.First, log.Second)).Where(static log => log is { LogStart: >= 0, LogEnd: >= 0 });
        result(new(open.Topic, open.Attempt, ErrorCode.None, settings.Remark, [.. partitions]));
    }

    private IEnumerable<RegionCall> Append(MirrorEffect.Append append)
    {
        if (_topics.GetValueOrDefault(append.Topic) is not { } topic || topic.FencingEpoch != append.FencingEpoch || topic.Kafka.Id != topic.Id || !topic.Busy.Add(append.Partition))
        {
            Answer(ErrorCode.NotLeaderOrFollower, "the mirror has changed, or an earlier append has not ended", -1, -1);
            yield break;
        }

        if (!topic.Logs.TryGetValue(append.Partition, out var log))
        {
            topic.Logs.Add(append.Partition, log = new(_machine, topic.Kafka, append.Partition) { Bug = append.Target!.KafkaBug });
        }

        var batches = RebuiltBatches.Split(append.Payloads.Select(static payload => payload.Bytes));
        var records = new KafkaAppend(batches, append.CompleteFrom, append.SourceLogStart) { IsCompacted = topic.IsCompacted, CoversLastOffset = append.CoversLastOffset };
        var attempt = All.One(log.Append(records)) with { MayFail = true };
        yield return attempt;
        topic.Busy.Remove(append.Partition);
        topic.UsedAt = _machine.Now;
        Answer(log.Error, attempt.Failure?.Message, log.Start, attempt.Failure is null ? log.End : -1);

        void Answer(ErrorCode error, string? text, long start, long end) =>
            _answers.Add(new(null, append, new MirrorInput.AppendDone(append.Topic, append.Partition, append.Attempt, error, text, start, end)));
    }

    private static MirrorInput.CopyOpened Refused(MirrorEffect.OpenCopy open, ErrorCode error, string text) => new(open.Topic, open.Attempt, error, text, []);

    private void Forget()
    {
        if (_machine.Now - _forgottenAt >= ForgetAfter)
        {
            _forgottenAt = _machine.Now;
            foreach (var name in _topics.Where(topic => topic.Value.Busy.Count == 0 && _machine.Now - topic.Value.UsedAt >= ForgetAfter).Select(static topic => topic.Key).ToList())
            {
                _topics.Remove(name);
            }
        }
    }

    /// <param name="Id">The id that the ledger has for the mirror.</param>
    private sealed record OpenTopic(KafkaTopic Kafka, Guid Id, long FencingEpoch)
    {
        public Dictionary<int, KafkaLog> Logs { get; } = [];

        /// <summary>The partitions with an append under way.</summary>
        public HashSet<int> Busy { get; } = [];

        public bool IsCompacted { get; set; }

        public Instant UsedAt { get; set; }
    }
}
