using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.ClusterCalls;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Core.TenantMoves;

/// <summary>
/// The procedures with which a move borrows the topics of the old copy on its target, and appends to them. They stay a part of the old copy
/// until the switch. So a move that does not need a topic any more returns it, and never deletes it as one of its own copies.
/// </summary>
internal sealed class MoveBack(MoveRun run)
{
    private const int AtOnce = 8;

    // An entry with the settings and ends of its topic is much larger than other notes.
    private const int TopicsPerNote = 10;

    // After a client's write, the mirror stops with its next batch or its next request of markers.
    private const int OffsetsAfterDirectWrite = 4_096;
    private const int PausePerReviewTime = 4;

    private (string Why, Instant Until)? _refused;

    /// <summary>The old copy that the move continues; null if there is none.</summary>
    private OldCopy? Old => run.Machine.Image.MovesOf(run.Machine.Region, run.Tenant.Name)?.ContinuedCopy();

    /// <summary>Whether a topic of the target belongs to the old copy that the move continues.</summary>
    public bool IsOld(SampledTopic? copy) => copy is not null && Old?.Has(copy) == true && run.SharedCopyOf(copy.Name) is null;

    /// <summary>Null if the move has not borrowed the topic.</summary>
    public BorrowedTopic? Find(string name) => Old?.Topics.GetValueOrDefault(name) is { } entry && IsInMove(entry) ? entry.Borrowed : null;

    /// <summary>Kafka takes no offsets for a group until the sessions of the members that have left with the tenant are over.</summary>
    public IEnumerable<RegionCall> RemoveFormerMembers(ClusterTopics target)
    {
        if (Old is not { } old)
        {
            yield break;
        }

        var groups = new ReadGroups(run.Tenant) { Cluster = run.To };
        yield return groups;
        var former = groups.Result.Where(group => group.Members.Count > 0 && OldCopies.IsLeft(group, old, target));
        yield return OldTopicReview.WhyGroupsInUse(run.Machine, old, target, groups.Result) is { } why ? new Fail(why)
            : new All(former.Select(static group => new[] { new RemoveMembers(group) }), AtOnce) { Cluster = run.To };
    }

    /// <summary>Adds the old topics to the move that it lacks. Fails, and deletes nothing, if one of them is in the way.</summary>
    /// <param name="source">With the topics' settings.</param>
    /// <param name="wanted">The entries for those of the source's topics that can be copied now.</param>
    public IEnumerable<RegionCall> Borrow(ClusterTopics source, ClusterTopics target, Dictionary<string, MovedTopic> wanted)
    {
        bool IsDue(SampledTopic copy) => IsOld(copy) && !run.Move.Topics.ContainsKey(copy.Name)
            && (wanted.ContainsKey(copy.Name) || !source.Topics.ContainsKey(copy.Name));

        yield return All.One(ReturnUnused());
        if (!target.Topics.Values.Any(IsDue))
        {
            yield break;
        }

        var (began, step) = (run.Machine.Now, run.Step);
        yield return _refused is { } last && began < last.Until ? new Fail(last.Why) : (target = run.Target()).Read(withSettings: true);
        target.RequireLeaders();
        var (old, due) = (Old!, target.Topics.Values.Where(IsDue).ToList());
        var review = new OldTopicReview(run.Machine, run.Tenant, run.From, old, () => run.Present?.Step == step);
        yield return review.Run(source, due);
        var isOutdated = due.ToLookup(copy => review.Outdated.ContainsKey(copy.Name));
        var lastCopy = new LastCopy(run.Machine, run.Tenant, run.To, old.Topics, old with { IsGivenUp = true });
        yield return All.One(lastCopy.Check(target, isOutdated[true]));
        if ((lastCopy.WhyKept ?? review.WhyRefused(run.Options.ReplacesOutdated)) is { } why)
        {
            _refused = (why, run.Machine.Now + (PausePerReviewTime * (run.Machine.Now - began)));
            yield return new Fail(why);
        }

        // The last note also shows that this process has the present ledger, before it deletes anything.
        yield return All.One(Remember(source, [.. isOutdated[false]]));
        var entries = isOutdated[false].Select(copy => wanted[copy.Name] with { KafkaId = copy.Id });
        yield return run.Note(MoveNotes.None with { Topics = [.. entries] });
        yield return new All(isOutdated[true].Select(copy => OldCopies.Delete(run.To, copy)), AtOnce);
    }

    /// <summary>For a cancelled move whose mirror has stopped. The old copy keeps the records and commits that it has got.</summary>
    public IEnumerable<RegionCall> ReturnAll()
    {
        if (Old is not { } old)
        {
            yield break;
        }

        var borrowed = old.Topics.Values.Where(IsInMove).Select(static entry => entry.Name);
        yield return run.Note(MoveNotes.None with { RemovedTopics = [.. borrowed] });
        yield return All.One(ReturnUnused());
        var groups = new ReadGroups(run.Tenant) { Cluster = run.To };
        yield return groups;
        var sums = groups.Result.Where(group => old.Groups.ContainsKey(group.Name))
            .Select(static group => new MovedGroup(group.Name, GroupCopies.SumOf(group)));
        yield return new All(sums.Chunk(TenantMoveLimits.MaxNotes).Select(some => Record(MoveNotes.None with { Groups = some })), AtOnce);
    }

    /// <summary>The procedure that gives a borrowed topic its former settings, unless it was deleted.</summary>
    public static IEnumerable<RegionCall> RestoreSettings(MovedTopic entry)
    {
        var (kafka, settings) = (new KafkaTopic(entry.Name), entry.Borrowed!.Settings.ToImmutableSortedDictionary(StringComparer.Ordinal));
        yield return kafka.Find();
        yield return All.One(kafka.Id == entry.SourceId || kafka.Id == entry.KafkaId ? new KafkaSettings(kafka, settings).Apply() : []);
    }

    private bool IsInMove(MovedTopic old) => run.Move.Topics.GetValueOrDefault(old.Name)?.KafkaId == old.SourceId;

    /// <summary>Records the topics' state before the mirror changes it.</summary>
    private IEnumerable<RegionCall> Remember(ClusterTopics source, List<SampledTopic> copies)
    {
        ImmutableSortedDictionary<string, string> Lacked(SampledTopic copy) =>
            copy.Settings.RemoveRange(source.Topics[copy.Name].Settings.Keys.Concat(ClusterTopics.KeptDefaults));

        // The tenant has removed a setting only if its cluster accepts that setting.
        var (lacked, name) = (copies.SelectMany(Lacked).Distinct().ToList(), MovePlan.TryDefaults(run.Tenant, run.From).Topics[0].Name);
        var tried = lacked.Select((setting, i) => new TriedTopic($"{name}-{i}", 1, new Dictionary<string, string>([setting])));
        var trials = new TryTopics([.. tried]) { Cluster = run.From };
        yield return trials;
        var leftOut = lacked.Where((_, i) => trials.Result[i].Error != ErrorCode.None).ToHashSet();
        var entries = copies.Select(copy => Old!.Topics[copy.Name] with
        {
            Borrowed = new(
                copy.Settings, [.. Lacked(copy).Where(leftOut.Contains).Select(static setting => setting.Key)],
                [.. copy.Logs.Select(static log => log.End)]),
        });
        yield return new All(entries.Chunk(TopicsPerNote).Select(some => Record(MoveNotes.None with { Topics = some })), AtOnce);
    }

    private IEnumerable<RegionCall> ReturnUnused()
    {
        if (Old?.Topics.Values.Where(entry => entry.Borrowed is not null && !IsInMove(entry)).ToList() is not { Count: > 0 } unused)
        {
            yield break;
        }

        // A request of the mirror may still be on its way.
        yield return run.Wait(TimeSpan.FromSeconds(1));
        var target = run.Target();
        yield return target.Read();
        target.RequireLeaders();
        yield return new All(unused.Select(entry => Return(entry, target.Topics.GetValueOrDefault(entry.Name))), AtOnce)
        {
            Cluster = run.To,
        };
    }

    private IEnumerable<RegionCall> Return(MovedTopic entry, SampledTopic? copy)
    {
        if (copy?.Id == entry.SourceId)
        {
            var (logs, before, direct) = (new TopicLogs(run.Machine, copy.Name), entry.Borrowed!, 0L);
            yield return All.One(RestoreSettings(entry));
            var counts = copy.Logs.Select((log, i) => CountDirect(logs, i, before.Ends.ElementAtOrDefault(i), log.End, n => direct += n));
            yield return new All(counts, AtOnce: 1);
            entry = entry with { EndSum = copy.EndSum - direct };
        }

        yield return All.One(Record(MoveNotes.None with { Topics = [entry with { Borrowed = null }] }));
    }

    /// <summary>Counts the offsets that clients have written at the end of a log. They must still keep it from being deleted.</summary>
    private static IEnumerable<RegionCall> CountDirect(TopicLogs logs, int partition, long from, long end, Action<long> add)
    {
        if (from >= end)
        {
            yield break;
        }

        byte[] last = [];
        yield return All.One(logs.Read(partition, end - 1, read => last = read.Records, maxBytes: 1));
        var isOfClient = last.Length == 0 || !GapMarkers.IsOfLink(new RecordBatchHeader(last).ProducerId);
        var first = isOfClient ? from : Math.Max(from, new RecordBatchHeader(last).BaseOffset - OffsetsAfterDirectWrite);
        yield return All.One(logs.Reader(partition, first, end).Run(batches =>
        {
            add(RebuiltBatches.Split([batches]).Sum(static batch =>
                new RecordBatchHeader(batch.Span) is var header && GapMarkers.IsOfLink(header.ProducerId) ? 0L
                    : header.LastOffsetDelta + 1));
            return [];
        }));
    }

    private IEnumerable<RegionCall> Record(MoveNotes notes)
    {
        var command = new FederationCommand.AdvanceTenantMove(run.Tenant.Name, run.Machine.Region, run.Move.Step, run.Move.Phase);
        var execute = new Execute(command with { Notes = notes with { AreOfOldCopy = true } });
        yield return execute;
        if (execute.Result.Error != FederationError.None)
        {
            yield return new Fail(execute.Result.Message!);
        }
    }
}
