using Federation.Core.ApacheKafka;
using Federation.Core.Bundles;
using Federation.Core.Consumers;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.Settings;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;
using static Federation.Core.TenantMoves.TenantCall;

namespace Federation.Core.TenantMoves;

/// <summary>
/// The procedures that give the target of a move the offsets and settings of the source's groups. The mirror has copied most offsets before, with the times of their commits,
/// which decide between regions. But it does not say when it has all, and it deletes none.
/// </summary>
internal sealed class GroupCopies(MoveRun run)
{
    private const int GroupsAtOnce = 8;

    private static readonly TimeSpan MirrorLimit = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(50);

    private ImportedOffsets _imported = new([]);
    private ClusterTopics? _target;

    /// <summary>
    /// Whether a higher sum of a group's offsets shows a commit on this cluster. Links import commits for mirrored topics, and brokers themselves advance share groups.
    /// </summary>
    public static bool CommitsHere(GroupSample group, FederationImage image) => group.Type != GroupType.Share
        && (group.Members.Count > 0 || group.Offsets.Keys.All(partition => image.Topics.GetValueOrDefault(partition.Topic) is null or { Mirrors.IsEmpty: true }));

    /// <summary>Whether a group's partition belongs to another tenant.</summary>
    public static bool IsShared(GroupSample group, TopicPartition partition) =>
        QualifiedName.Parse(partition.Topic).Tenant is { Length: > 0 } owner && owner != QualifiedName.Parse(group.Name).Tenant
        && TenantId.IsLegal(owner);

    public static long SumOf(GroupSample group) => group.Offsets.Values.Aggregate(0L, static (sum, committed) => unchecked(sum + committed.Offset));

    /// <summary>Takes the source's groups when the gateways hold their commits.</summary>
    public void Hold(IReadOnlyList<GroupSample> source) => _imported = new(source);

    /// <summary>Takes the target's topics when they have all records that the move copies.</summary>
    public void LimitTo(ClusterTopics target) => _target = target;

    /// <summary>
    /// Gives the mirror time for the offsets that other regions have too. It keeps their place among the commits of all regions. An offset
    /// that the move sets is a new commit, and would replace the later ones of a group that consumes elsewhere (rule N9).
    /// </summary>
    /// <param name="result">Gets the last reading of the source.</param>
    public IEnumerable<RegionCall> AwaitMirror(IReadOnlyList<GroupSample> source, Action<IReadOnlyList<GroupSample>> result)
    {
        // Apache Kafka keeps no times with the start offsets of share groups, so the move can set these itself.
        bool IsAwaited(GroupSample group, TopicPartition partition) => IsMirrored(partition) && IsCopied(group, partition)
            && !(group.Type == GroupType.Share && run.IsToKafka);

        var isDue = source.Any(group => group.Offsets.Keys.Any(partition => IsAwaited(group, partition)));
        for (var end = run.Machine.Now + MirrorLimit; isDue && run.Machine.Now < end;)
        {
            var (own, copies) = (new ReadGroups(run.Tenant) { Cluster = run.From }, new ReadGroups(run.Tenant) { Cluster = run.To });
            yield return All.Calls([own, copies]);
            var present = copies.Result.ToDictionary(static group => group.Name);
            source = own.Result;
            isDue = source.Any(group => group.Offsets.Keys.Any(partition =>
                IsAwaited(group, partition) && !Has(present.GetValueOrDefault(group.Name), group, partition)));
            yield return run.Wait(isDue ? Poll : TimeSpan.Zero);
        }

        result(source);
    }

    /// <summary>The calls that make the target's offsets equal to the source's; empty if they are.</summary>
    public List<IEnumerable<RegionCall>> Differences(IReadOnlyList<GroupSample> source, IReadOnlyList<GroupSample> target)
    {
        var (wanted, present, topics) = (source.ToDictionary(static group => group.Name), target.ToDictionary(static group => group.Name), run.Move.Topics);
        var changes = new List<IEnumerable<RegionCall>>();
        foreach (var name in wanted.Keys.Union(present.Keys))
        {
            var (group, copy) = (wanted.GetValueOrDefault(name), present.GetValueOrDefault(name));
            var offsets = group?.Offsets.Where(offset => IsCopied(group, offset.Key)).ToDictionary() ?? [];
            var isShare = group?.Type == GroupType.Share;

            // A group with offsets for other topics is not the move's.
            var isOutdated = copy is not null && copy.Offsets.Keys.All(at => topics.ContainsKey(at.Topic) || IsShared(copy, at))
                && (!copy.Offsets.Keys.All(offsets.ContainsKey) || (offsets.Count > 0 && isShare != (copy.Type == GroupType.Share)));
            var missing = offsets.Where(offset => isOutdated || !Has(copy, group!, offset.Key))
                .ToDictionary(static at => at.Key, at => IsMirrored(at.Key) ? Limited(at.Key, at.Value) : CommitMarks.Without(at.Value));
            RegionCall?[] calls = [isOutdated ? new DeleteGroup(copy!) : null, missing.Count > 0 ? new SetOffsets(name, isShare, missing) : null];
            if (calls.OfType<RegionCall>().ToList() is { Count: > 0 } some)
            {
                changes.Add(some);
            }
        }

        return changes;
    }

    public All CopyOffsets(IReadOnlyList<GroupSample> source, IReadOnlyList<GroupSample> target) => new(Differences(source, target), GroupsAtOnce) { Cluster = run.To };

    public IEnumerable<RegionCall> CopySettings()
    {
        var (source, target) = (new ReadGroupSettings(run.Tenant) { Cluster = run.From }, new ReadGroupSettings(run.Tenant) { Cluster = run.To });
        yield return All.Calls([source, target]);
        var changes = source.Result.Concat(target.Result).SelectMany(static group => group.Value.Keys.Select(setting => (Group: group.Key, Setting: setting))).Distinct()
            .Select(one => (one.Group, one.Setting, Value: source.Result.GetValueOrDefault(one.Group)?.GetValueOrDefault(one.Setting)))
            .Where(one => target.Result.GetValueOrDefault(one.Group)?.GetValueOrDefault(one.Setting) != one.Value).ToList();
        foreach (var group in changes.GroupBy(static change => change.Group, static change => (change.Setting, change.Value)))
        {
            string? refusal = null;
            var alter = GroupSettings.Alter(group.Key, group, validateOnly: false, why => refusal = why);
            yield return All.One(alter) with { Cluster = run.To };
            if (refusal is not null)
            {
                yield return new Fail(WhyNotCopied(run.To, group.Key, refusal));
            }
        }
    }

    public static string WhyNotCopied(string cluster, string group, string refusal) =>
        $"{cluster} does not accept the settings of group {group}. Change or delete them: {refusal}";

    /// <summary>Deletes the groups whose offsets are all for the move's copies.</summary>
    public IEnumerable<RegionCall> DeleteAll()
    {
        var read = new ReadGroups(run.Tenant) { Cluster = run.To };
        yield return read;
        yield return CopyOffsets([], [.. read.Result.Where(static group => group.Members.Count == 0)]);
    }

    /// <summary>
    /// Outside a bundle's home, its groups have outdated offsets, which only this cluster knows not to send to other regions. The target
    /// gets the present ones from the link and the commit log. A bundle without a cut has no such offsets, and its failover needs these.
    /// </summary>
    private bool IsCopied(GroupSample group, TopicPartition partition)
    {
        var image = run.Machine.Image;
        var runsElsewhere = image.BundleOfId(run.Tenant.Name, QualifiedName.Parse(group.Name).Name) is { } bundle
            && image.LogOf(bundle) is var log && log.Home != run.Machine.Region && log.HasCut();
        var isAttached = image.Attached(run.Tenant.Name, partition.Topic) is { } grant && image.Serves(grant, run.Machine.Region);
        return (isAttached || run.Move.Topics.ContainsKey(partition.Topic)) && !(runsElsewhere && IsMirrored(partition));
    }

    private bool IsMirrored(TopicPartition partition) =>
        run.Machine.Image.Topics.GetValueOrDefault(partition.Topic) is { Mirrors.IsEmpty: false };

    /// <summary>
    /// A mirror on Apache Kafka ends before its first open transaction. A group that is further would skip the records that are written
    /// there after a failover (rule N9).
    /// </summary>
    private SampledOffset Limited(TopicPartition at, SampledOffset offset) =>
        run.IsToKafka && run.Move.Topics.GetValueOrDefault(at.Topic) is { IsMirror: true }
        && _target?.Topics.GetValueOrDefault(at.Topic)?.Logs is { } logs && at.Partition < logs.Length
        && logs[at.Partition].End is >= 0 and var end && end < offset.Offset ? offset with { Offset = end } : offset;

    /// <summary>Only other regions need the time in the metadata of a copied commit.</summary>
    private bool Has(GroupSample? copy, GroupSample group, TopicPartition partition) => IsMirrored(partition)
        ? IsStored(copy, partition, Limited(partition, group.Offsets[partition])) || _imported.Follows(copy, group, partition)
        : IsStored(copy, partition, group.Offsets[partition])
            && (!CommitMarks.Has(copy!.Offsets[partition]) || CommitMarks.Has(group.Offsets[partition]));

    private static bool IsStored(GroupSample? copy, TopicPartition partition, SampledOffset wanted) => copy is not null && copy.Offsets.TryGetValue(partition, out var stored)
        && stored.Offset == wanted.Offset && ImportedCommits.Read(stored.Metadata ?? "").Metadata == ImportedCommits.Read(wanted.Metadata ?? "").Metadata;
}
