using Federation.Core.ApacheKafka;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Federation.Core.Terms;
using Kernel;
using static Federation.Core.Grants.SharedCopyState;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Grants;

/// <summary>
/// The procedures that create, repair and delete one copy. Each can be repeated, also by another process. Their calls go to the copy's
/// cluster unless they name another one. Create one for each step. Pure.
/// </summary>
internal sealed class CopySteps(RegionMachine machine, SharedCopy copy)
{
    // A request of the link that is on its way would create a deleted copy again.
    private static readonly TimeSpan LateRequests = TimeSpan.FromSeconds(1);

    private readonly FederatedTopic? _topic = machine.Image.TopicOf(copy);
    private readonly string _source = machine.Image.PlacementOf(machine.Region, copy.Owner.Name);
    private SharedCopy _copy = copy;

    private FederatedTopic Topic => _topic!;

    /// <summary>Adds a copy to the ledger. It continues what a move of the owner has created or left on the cluster.</summary>
    public static IEnumerable<RegionCall> Begin(RegionMachine machine, string cluster, FederatedTopic topic)
    {
        var kind = new ReadKind();
        yield return SharedCopyRules.WhyNoCopy(machine.Image.FindCluster(cluster)!, topic) is { } why ? new Fail(why) : kind;
        var (name, owner) = (topic.ClusterName, topic.Tenant.Name);
        var copy = new SharedCopy(cluster, name, topic.HomeId!.Value, kind.Result == ClusterKind.ApacheKafka);
        var moved = machine.Image.MoveOf(machine.Region, owner) is { } move && move.To == cluster ? move.Topics : null;
        if (moved?.GetValueOrDefault(name) is { } entry && entry.Id == topic.HomeId)
        {
            var state = copy.IsOnKafka && entry is { KafkaId: not null, IsFilling: false } ? Filling : Creating;
            copy = copy with { KafkaId = entry.KafkaId, FencingEpoch = entry.FencingEpoch, State = state };
        }
        else if (machine.Image.OldCopyOn(machine.Image.FindCluster(cluster)!, owner) is { } old && old.Topics.TryGetValue(name, out entry))
        {
            copy = copy with { FencingEpoch = entry.FencingEpoch };
            copy = copy.IsOnKafka ? copy with { KafkaId = entry.SourceId, State = Filling } : copy;
            yield return All.One(new CopyComparison(machine, topic, copy).CheckOldCopy(old));
        }

        yield return new CopySteps(machine, copy).Note(copy);
    }

    /// <summary>Creates the copy, or removes the records from it that the topic lacks. Then the link may append to it.</summary>
    /// <param name="linkProblem">Why the running link does not append. This fails with it if it finds nothing to repair.</param>
    /// <param name="hasWaited">Whether the step has failed for a while.</param>
    public IEnumerable<RegionCall> Align(string? linkProblem, bool hasWaited)
    {
        var logs = new CopyComparison(machine, Topic, _copy);
        yield return logs.Read();
        if (_copy.IsOnKafka && (logs.Own is null || _copy.State == Creating))
        {
            yield return All.One(CreateOnKafka(logs));
            yield break;
        }

        if (!_copy.IsOnKafka && logs.Own is not null)
        {
            yield return All.One(Fence());
            yield return logs.Read();
        }

        yield return All.One(logs.Compare());
        if (logs.Differing.Count > 0 && _copy.FencingEpoch == Topic.FencingEpoch)
        {
            // A home with an old disk should first get its records back from its mirrors.
            var cause = $"the copy on {_copy.Cluster} has records that {_source} lacks";
            yield return hasWaited ? RaiseEpoch(cause) : new Fail(cause);
        }

        if (logs.Differing.Count + logs.Endless.Count > 0)
        {
            var cut = logs.Differing.Count > 0 ? TermRules.CutOf(Topic, machine.Region, Topic.FencingEpoch, logs.Differing) : _copy.Cut;
            yield return Note(_copy with { State = Filling, Source = null, Cut = cut });
            yield return All.One(new CopyFork(machine, Topic, _copy).Keep(logs));
            var removed = logs.Differing.Concat(logs.Endless).ToList();
            yield return All.One(_copy.IsOnKafka ? GiveUp(removed) : Truncate(removed));
            yield break;
        }

        // Members that check no leader epochs would keep their positions beyond the truncation.
        if (_copy is { IsOnKafka: false, Cut: { } last } && last.FencingEpoch > _copy.FencingEpoch && logs.Own is not null)
        {
            yield return All.One(Truncate([], last.Offsets));
        }

        var isUnchanged = linkProblem is not null && machine.Image.IsCurrent(_copy, machine.Region);
        yield return isUnchanged ? new Fail(linkProblem!) : NoteCompared(_copy.State == Ready && logs.Own is not null ? Ready : Filling);
    }

    /// <summary>Lets readers use a copy that has caught up.</summary>
    public IEnumerable<RegionCall> Open()
    {
        yield return All.One(SavedOffsets.Restore(_copy));
        yield return All.One(_copy is { IsOnKafka: true, Cut: not null } ? SavedOffsets.RemoveReaders(machine.Image, _copy.Topic) : []);
        yield return Note(_copy with { State = Ready });
    }

    /// <summary>Deletes the copy. Unless the topic was deleted, it first checks that another place has the records (rule N7).</summary>
    /// <param name="isReplaced">Readers need it, so it is created again.</param>
    public IEnumerable<RegionCall> Delete(bool isReplaced)
    {
        if (_copy.State != Deleting)
        {
            yield return All.One(_topic is null ? [] : KeepLastRecords());
        }

        yield return Note(_copy with { State = Deleting });
        yield return new Pause(LateRequests);
        var present = new KafkaTopic(_copy.Topic);
        yield return present.Find();
        var isOwn = _copy.Id is not null;
        if (!isOwn && present.Id != Guid.Empty)
        {
            yield return All.One(KafkaSettings.ReadMark(present, found => isOwn = found));
        }

        // The owner may have taken the copy over meanwhile.
        yield return Note(_copy);
        yield return All.One(isOwn ? OldCopies.Delete(_copy.Cluster, new(_copy.Topic, _copy.Id ?? present.Id, Replicas: 0, [])) : []);
        yield return Note(_copy with { State = Creating, KafkaId = null, Source = null }, isDeleted: !isReplaced);
    }

    private IEnumerable<RegionCall> KeepLastRecords()
    {
        var logs = new CopyComparison(machine, Topic, _copy);
        yield return logs.ReadOwn();
        if (logs.Own is null || (_copy.IsOnKafka && _copy.State == Creating) || logs.Own.Logs.All(static log => log.Start == log.End))
        {
            yield break;
        }

        if (!Topic.IsIn(machine.Region))
        {
            yield return All.One(logs.CompareWithHome());
            yield break;
        }

        yield return logs.Read();
        yield return All.One(logs.Compare());
        yield return All.One(new CopyFork(machine, Topic, _copy).Keep(logs));
    }

    private IEnumerable<RegionCall> CreateOnKafka(CopyComparison logs)
    {
        var (kafka, starts) = (new KafkaTopic(_copy.Topic), Array.ConvertAll(logs.Source.Logs, static log => log.Start));
        if (Array.FindIndex(starts, static start => start > Limits.MaxKafkaLogStart) is >= 0 and var partition)
        {
            yield return new Fail(GapSupport.WhyTooHigh(partition, starts[partition]));
        }

        yield return All.One(kafka.FindSurely());
        if (kafka.Id != _copy.KafkaId)
        {
            yield return All.One(KafkaReplicas.Create(Topic with { Partitions = starts.Length }, kafka));
            yield return Note(_copy with { State = Creating, KafkaId = kafka.Id });
        }

        // Otherwise the broker that was asked first did not know the copy yet.
        if (_copy.State == Creating)
        {
            yield return All.One(starts.Max() > Limits.MaxKafkaMarkersAtStart ? KafkaReplicas.SkipTo(machine, kafka, starts) : []);
            yield return NoteCompared(Filling);
        }
    }

    /// <summary>Afterwards, the brokers refuse producers, and the link's appends of earlier epochs.</summary>
    private IEnumerable<RegionCall> Fence()
    {
        var read = new ReadReplicas(null, [_copy.TopicId]);
        yield return read;

        // Within one epoch, brokers never let a former home accept writes again. So the owner could not move back.
        var replica = read.Result is [var only] ? only : throw new IOException($"{_copy.Cluster} does not describe it");
        var wasHome = replica.Source is null || (_copy.State == Creating && replica.Source == machine.Region.Name);
        yield return wasHome && replica.FencingEpoch == Topic.FencingEpoch
            ? RaiseEpoch($"the replica on {_copy.Cluster} becomes a copy for readers") : All.One(Truncate([]));
    }

    /// <summary>The brokers also lower the groups' offsets.</summary>
    private IEnumerable<RegionCall> Truncate(List<OffsetRange> ranges, IReadOnlyList<long>? highestCommits = null)
    {
        var task = new HomeTask(Topic.Home, Topic.FencingEpoch, HomeStep.None, []) { HighestCommits = highestCommits };
        var alter = new AlterHome(_copy.TopicId, task, ranges);
        yield return alter;
        if (alter.Result.Error != Protocol.Wire.ErrorCode.None)
        {
            yield return new Fail(alter.Result.Message ?? $"{alter.Result.Error}");
        }
    }

    /// <summary>Apache Kafka cannot truncate a log, so the copy is replaced.</summary>
    private IEnumerable<RegionCall> GiveUp(List<OffsetRange> ranges)
    {
        List<SavedOffset> offsets = [];
        yield return All.One(SavedOffsets.Read(machine.Image, _copy, ranges, offsets));
        foreach (var some in offsets.Except(_copy.Offsets).Chunk(SharedCopyRules.MaxOffsetsPerNote).ToList())
        {
            yield return Note(_copy, offsets: some);
        }

        yield return Note(_copy with { State = Deleting });
    }

    /// <summary>Always fails, because the step has to begin again in the new epoch.</summary>
    private All RaiseEpoch(string cause) => All.One(
    [
        new Execute(new FederationCommand.RaiseEpoch(Topic.Tenant.Name, Topic.Name, Topic.FencingEpoch, cause).About(Topic)),
        new Fail(cause),
    ]);

    private All NoteCompared(SharedCopyState state) =>
        Note(_copy with { State = state, FencingEpoch = Topic.FencingEpoch, Source = _source });

    private All Note(SharedCopy next, bool isDeleted = false, SavedOffset[]? offsets = null)
    {
        return All.One(Run());

        IEnumerable<RegionCall> Run()
        {
            var noted = next with { Offsets = [.. offsets ?? []] };
            var note = new Execute(new FederationCommand.NoteSharedCopy(next.Owner.Name, machine.Region, noted, isDeleted));
            yield return note;
            if (note.Result.Error != FederationError.None)
            {
                yield return new Fail(note.Result.Message!);
            }

            _copy = machine.Image.CopyOn(next.Cluster, next.Topic) ?? next;
        }
    }
}
