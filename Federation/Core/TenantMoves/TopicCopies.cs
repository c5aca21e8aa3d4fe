using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Federation.Core.WriteGuards;
using Kernel;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Core.TenantMoves;

/// <summary>
/// The procedures that give the target of a move the source's topics, and no others. The ledger knows each copy before it is created. So after a restart, the move knows to
/// which topic a copy belongs, and which topics on Apache Kafka it may delete.
/// </summary>
internal sealed class TopicCopies(MoveRun run, long number)
{
    private const int TopicsAtOnce = 8;

    private readonly MoveBack _back = new(run);

    // The mirror looks at a topic's partitions and settings again when it gets another object for it.
    private Dictionary<string, (MovedTopic Entry, SampledTopic Sample, FederatedTopic Topic)> _copied = [];
    private List<FederatedTopic> _topics = [];
    private TopicTrial? _trial;

    /// <summary>The mirror's progress at the last <see cref="Follow"/>.</summary>
    public Dictionary<(string Topic, int Partition), PartitionMirrorStatus> Status { get; private set; } = [];

    private string Name => $"tenant-move-{number}";

    private RegionId Region => run.Machine.Region;

    /// <summary>Creates and deletes copies, and has the mirror fill them.</summary>
    /// <param name="source">With the topics' settings.</param>
    public IEnumerable<RegionCall> Match(ClusterTopics source, ClusterTopics target)
    {
        if (_trial is null)
        {
            var defaults = MovePlan.TryDefaults(run.Tenant, run.To);
            yield return defaults;
            _trial = defaults.Result[0];
        }

        var wanted = source.Topics.Values.Select(sample => WithSharedCopy(EntryOf(sample), target)).OfType<MovedTopic>()
            .Select(entry => WithReplaced(entry, source.Topics[entry.Name]))
            .ToDictionary(static topic => topic.Name, StringComparer.Ordinal);
        var outdated = run.Move.Topics.Values.Where(topic => wanted.TryGetValue(topic.Name, out var same)
            ? !same.IsSameAs(topic) || (topic.KafkaId is { } id && target.Topics.GetValueOrDefault(topic.Name)?.Id != id) : run.Bug != MoveBug.DeletedTopicKept).ToList();
        var unwanted = target.Topics.Values.Where(copy => IsOwn(copy) && (outdated.Exists(topic => topic.Name == copy.Name) || !IsKnown(copy))).ToList();
        if (outdated.Count + unwanted.Count > 0)
        {
            Choose(source, except: [.. outdated.Select(static topic => topic.Name)]);
            yield return All.One(Follow());
            yield return All.One(Delete(target, unwanted, first: []));
            yield return run.Note(MoveNotes.None with { RemovedTopics = [.. outdated.Select(static topic => topic.Name)] });
        }

        yield return All.One(_back.Borrow(source, target, wanted));
        var added = wanted.Values
            .Where(topic => !run.Move.Topics.ContainsKey(topic.Name) && !_back.IsOld(target.Topics.GetValueOrDefault(topic.Name))).ToList();
        if (added.Count > 0)
        {
            bool IsTaken(MovedTopic topic) => target.Topics.GetValueOrDefault(topic.Name) is { } other && !unwanted.Contains(other)
                && run.SharedCopyOf(topic.Name) is null;
            yield return added.Find(IsTaken) is { } taken
                ? new Fail($"{run.To} has another topic {MovePlan.NamedOn(run.Machine.Image, run.To, [taken.Name])}, which is left unchanged. Save its records, and delete it on that cluster")
                : run.Note(MoveNotes.None with { Topics = added });
        }

        var changed = (
            from topic in run.Move.Topics.Values
            let now = wanted.GetValueOrDefault(topic.Name) ?? topic
            where now.FirstId != topic.FirstId || (now.Replaced is not null && topic.Replaced?.SequenceEqual(now.Replaced) != true)
            select topic with { FirstId = now.FirstId, Replaced = now.Replaced ?? topic.Replaced }).ToList();
        if (changed.Count > 0)
        {
            yield return run.Note(MoveNotes.None with { Topics = changed });
        }

        var creation = new All(run.Move.Topics.Values.Where(topic => !IsReady(topic) && wanted.ContainsKey(topic.Name)).Select(topic => Create(topic, source.Topics[topic.Name])), TopicsAtOnce);
        yield return creation with { Cluster = run.To };
        Choose(source, except: []);
        yield return All.One(Follow());
    }

    /// <summary>Has the mirror run, and reads its progress.</summary>
    public IEnumerable<RegionCall> Follow()
    {
        var (copy, image) = (new CopyTopics(Name, run.From, run.To, _topics) { Tenant = run.Tenant }, run.Machine.Image);
        var attached = run.Attached.Where(topic => image.IsReadableOn(topic, Region, run.From) && image.IsReadableOn(topic, Region, run.To))
            .Select(topic => image.Between(topic, Region, copy));
        copy = copy with { Attached = [.. attached] };
        yield return copy;
        Status = copy.Result.ToDictionary(static status => (status.Topic, status.Partition));
    }

    public StopCopying Stop() => new(Name);

    /// <summary>Deletes all copies that the move has created, and before them, their groups.</summary>
    public IEnumerable<RegionCall> DeleteAll(GroupCopies groups)
    {
        yield return All.One(_back.ReturnAll());
        var target = run.Target();
        yield return target.Read();
        yield return All.One(Delete(target, [.. target.Topics.Values.Where(IsOwn)], groups.DeleteAll()));
    }

    /// <summary>The procedure that deletes a copy.</summary>
    /// <param name="isSure">Otherwise the ledger has only its name, and a client may have created the topic.</param>
    internal static IEnumerable<RegionCall> Delete(string cluster, SampledTopic copy, bool isSure)
    {
        var isOwn = isSure;
        if (!isSure)
        {
            yield return All.One(KafkaSettings.ReadMark(new(copy.Name), found => isOwn = found)) with { Cluster = cluster };
        }

        if (isOwn)
        {
            yield return All.One(OldCopies.Delete(cluster, copy));
        }
    }

    /// <summary>Why the mirror has not reached the offsets of a reading yet; null if it has.</summary>
    /// <param name="goal">The offset that a partition has to reach.</param>
    public string? WhyBehind(ClusterTopics source, Func<MovedTopic, SampledLog, long> goal) => source.Topics.Values.SelectMany(topic => topic.Logs.Select((log, i) =>
        !_copied.TryGetValue(topic.Name, out var copy) ? $"{topic.Name} is being created, or gets another home"
        : Status.GetValueOrDefault((topic.Name, i)) is var status && status?.Error is { } error ? $"{topic.Name}-{i} is not copied: {error}"
        : status is not { SourceLogEnd: >= 0 } || status.CopyLogEnd < goal(copy.Entry, log) ? $"{run.To} does not have the last records of {topic.Name}-{i} yet"
        : null)).FirstOrDefault(static why => why is not null);

    /// <summary>Whether the ledger has this topic of the target as a copy.</summary>
    public bool IsKnown(SampledTopic copy) => run.Move.Topics.TryGetValue(copy.Name, out var entry) && (run.IsToKafka ? entry.KafkaId ?? copy.Id : entry.Id) == copy.Id;

    /// <summary>Gives the copies the settings with which they accept writes. Call it after the mirror has stopped. When that starts again, it sets its own.</summary>
    /// <param name="target">With the topics' settings.</param>
    public All Settle(ClusterTopics target) => new All(_copied.Values.Select(copy =>
    {
        var topic = copy.Topic with { Configs = DefaultsOf(copy.Sample).SetItems(copy.Sample.Settings) };
        if (copy.Entry.IsMirror)
        {
            if (run.IsToKafka || run.Machine.Image.Topics.GetValueOrDefault(topic.ClusterName) is not { } known || !known.IsOnKafka(Region))
            {
                return [];
            }

            // It may become the home before the link has given it the home's settings again.
            topic = topic with { Configs = KafkaSettings.Restore(topic.Configs, MirroredConfigs.Of(known)) };
        }

        if (_back.Find(topic.ClusterName) is { } before)
        {
            // The move away has turned the cluster's defaults into settings of the topic.
            var defaults = topic.Configs.Intersect(_trial!.Settings).Select(static setting => setting.Key);
            var added = defaults.Intersect(ClusterTopics.KeptDefaults).Except(before.Settings.Keys);
            topic = topic with { Configs = topic.Configs.RemoveRange(added) };
        }

        return target.Topics[topic.ClusterName].Settings.SequenceEqual(topic.Configs) ? [] : Settle(topic);
    }), 2 * TopicsAtOnce) { Cluster = run.To };

    private IEnumerable<RegionCall> Settle(FederatedTopic topic)
    {
        if (!run.IsToKafka)
        {
            var open = new OpenReplica(topic, topic.Partitions);
            yield return open;
            yield return All.Calls(open.Result is { } refusal ? [new Fail($"{run.To} refuses the settings of {topic.ClusterName}: {refusal}")] : []);
            yield break;
        }

        yield return All.Calls(KafkaRpo.TakeOver(run.Machine.Image, topic));
        var kafka = new KafkaTopic(topic.ClusterName);
        var settings = new KafkaSettings(kafka, topic.Configs);
        yield return kafka.Find();
        yield return All.One(settings.Apply());
        yield return All.Calls(settings.Remark is { } remark ? [new Log($"{topic.ClusterName} on {run.To}: {remark}", IsWarning: true)] : []);
    }

    /// <summary>Null for a topic that cannot be copied now.</summary>
    private MovedTopic? EntryOf(SampledTopic sample) => run.Machine.Image.Topics.GetValueOrDefault(sample.Name) is not { } known || !known.IsIn(Region)
        ? new(sample.Name, sample.Id, sample.Id, FencingEpoch: 1, MoveConflicts.IsFork(run.Machine.Image, Region, run.Tenant, sample))
        {
            FirstId = FirstIdOf(sample.Id),
        }
        : MoveConflicts.IsChanging(known, Region) || known.IdIn(Region) != sample.Id ? null
        : new(sample.Name, sample.Id, known.HomeId!.Value, known.FencingEpoch, known.Home != Region);

    private Guid? FirstIdOf(Guid id) =>
        run.Machine.HasSafeDefaults ? run.Machine.Image.MovesOf(Region, run.Tenant.Name)?.FirstIdOf(id) ?? id : null;

    private MovedTopic WithReplaced(MovedTopic entry, SampledTopic sample) => run.IsToKafka && !entry.IsMirror
        ? entry with { Replaced = KafkaSettings.ReplacedIn(DefaultsOf(sample).SetItems(sample.Settings)) } : entry;

    /// <summary>
    /// If the target has the topic for its readers, the move waits until that copy follows the source. It also gives up one that Apache
    /// Kafka has lost, because <see cref="CopyKeeper"/> does not create a copy again while it is in a move.
    /// </summary>
    internal MovedTopic? WithSharedCopy(MovedTopic? entry, ClusterTopics target)
    {
        if (entry is null || run.SharedCopyOf(entry.Name) is not { } copy)
        {
            return entry;
        }

        var isUsable = copy.State == SharedCopyState.Ready && run.Machine.Image.IsCurrent(copy, Region)
            && (!copy.IsOnKafka || target.Topics.GetValueOrDefault(entry.Name)?.Id == copy.KafkaId);
        return isUsable ? entry with { KafkaId = copy.KafkaId } : null;
    }

    /// <summary>Only the federation creates topics on its own brokers. On Apache Kafka, a copy whose id the ledger has not got yet has never had a record.</summary>
    private bool IsOwn(SampledTopic copy) => run.SharedCopyOf(copy.Name) is null && (!run.IsToKafka
        || (!_back.IsOld(copy) && run.Move.Topics.TryGetValue(copy.Name, out var entry)
            && (entry.KafkaId is { } id ? id == copy.Id : copy is { IsComplete: true, EndSum: 0 })));

    /// <summary>Mirrors have the defaults of their homes, so the topics of one cluster can have different ones.</summary>
    private ImmutableSortedDictionary<string, string> DefaultsOf(SampledTopic sample) =>
        KafkaRpo.Complete(MovePlan.DefaultsToKeep(sample, _trial!), run.Machine.Image.Topics.GetValueOrDefault(sample.Name), Region)
            .SetItems(CarriedSettings.Of(run.Machine.Image.MovesOf(Region, run.Tenant.Name), sample))
            .SetItems(_back.Find(sample.Name) is { } before ? before.Settings.Where(one => before.LeftOut.Contains(one.Key)) : []);

    private bool IsReady(MovedTopic topic) => !run.IsToKafka || topic is { KafkaId: not null, IsFilling: false };

    /// <param name="first">Runs once it is known that the copies are not needed.</param>
    private IEnumerable<RegionCall> Delete(ClusterTopics target, List<SampledTopic> copies, IEnumerable<RegionCall> first)
    {
        var last = new LastCopy(run.Machine, run.Tenant, run.To, run.Move.Topics);
        yield return All.One(last.Check(target, copies));
        yield return last.WhyKept is { } why ? new Fail(why) : All.One(first);
        bool IsSure(SampledTopic copy) => run.Move.Topics.GetValueOrDefault(copy.Name)?.KafkaId is not null || !run.IsToKafka;

        yield return new All(copies.Select(copy => Delete(run.To, copy, IsSure(copy))), TopicsAtOnce);
    }

    private IEnumerable<RegionCall> Create(MovedTopic entry, SampledTopic sample)
    {
        var (kafka, starts) = (new KafkaTopic(entry.Name), Array.ConvertAll(sample.Logs, static log => log.Start));
        if (entry.KafkaId is null)
        {
            yield return All.One(KafkaReplicas.Create(TopicOf(entry, sample), kafka));
            entry = entry with { KafkaId = kafka.Id, IsFilling = starts.Max() > Limits.MaxKafkaMarkersAtStart };
            yield return run.Note(MoveNotes.None with { Topics = [entry] });
        }

        if (entry.IsFilling)
        {
            yield return kafka.Find();
            yield return kafka.Id == entry.KafkaId ? All.One(KafkaReplicas.SkipTo(run.Machine, kafka, starts)) : new Fail($"{run.To} does not know {entry.Name} yet");
            yield return run.Note(MoveNotes.None with { Topics = [entry with { IsFilling = false }] });
        }
    }

    private void Choose(ClusterTopics source, HashSet<string> except)
    {
        var copied = new Dictionary<string, (MovedTopic Entry, SampledTopic Sample, FederatedTopic Topic)>(StringComparer.Ordinal);
        foreach (var entry in run.Move.Topics.Values.Where(topic => IsReady(topic) && !except.Contains(topic.Name) && source.Topics.ContainsKey(topic.Name)))
        {
            var sample = source.Topics[entry.Name];
            var isSame = _copied.TryGetValue(entry.Name, out var last) && last.Entry.IsSameAs(entry) && last.Entry.KafkaId == entry.KafkaId
                && last.Sample.Logs.Length == sample.Logs.Length && last.Sample.Settings.SequenceEqual(sample.Settings)
                && last.Topic.Configs.SequenceEqual(DefaultsOf(sample));
            copied[entry.Name] = (entry, sample, isSame ? last.Topic : TopicOf(entry, sample));
        }

        List<FederatedTopic> topics = [.. copied.Values.Select(static copy => copy.Topic)];
        (_copied, _topics) = (copied, topics.SequenceEqual(_topics, ReferenceEqualityComparer.Instance) ? _topics : topics);
    }

    /// <summary>For the mirror, the source is a region with the mirror's name.</summary>
    private FederatedTopic TopicOf(MovedTopic entry, SampledTopic sample)
    {
        var home = entry.IsMirror ? run.Machine.Image.Topics.GetValueOrDefault(entry.Name)?.Home ?? Region : Region;
        var (name, kept) = (QualifiedName.Parse(entry.Name).Name, DefaultsOf(sample));
        var topic = new FederatedTopic(run.Tenant, name, sample.Logs.Length, home, [], entry.FencingEpoch, kept) { HomeId = entry.Id };
        if (run.SharedCopyOf(entry.Name) is { } shared && run.Machine.Image.TopicOf(shared) is { } known)
        {
            topic = topic with { IsRebuilt = run.Machine.Image.IsRebuiltIn(known, Region) };
        }

        topic = entry.SourceId == entry.Id ? topic : topic.WithKafkaReplica(new(Name), new(new(Name), entry.SourceId, IsFilling: false));
        return entry.KafkaId is { } id ? topic.WithKafkaReplica(Region, new(Region, id, IsFilling: false)) : topic;
    }
}
