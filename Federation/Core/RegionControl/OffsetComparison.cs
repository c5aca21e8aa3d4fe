using Federation.Core.Bundles;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>A group's offset in a partition of one region. The group has the tenant's name, and the topic the cluster's.</summary>
/// <param name="Offset">At most the end of the partition, because other regions store no more.</param>
internal sealed record RegionOffset(string Group, TopicPartition Partition, long Offset, bool HasMembers, bool IsShare)
{
    /// <summary>The group's tenant if the topic is a shared one of another tenant; otherwise null.</summary>
    public string? Reader { get; init; }

    /// <summary>The topics in which a region lacks offsets, or has lower ones. A bundle's groups get theirs from its commit log.</summary>
    public static HashSet<string> TopicsBehind(
        IEnumerable<RegionOffset> wanted, IEnumerable<RegionOffset> present, FederationImage image, RegionId region)
    {
        bool IsCopied(RegionOffset offset) => image.Topics.GetValueOrDefault(offset.Partition.Topic) is not { } topic
            || (offset.Reader is { } reader
                ? image.IsReadIn(topic, reader, region)
                : image.CutBundleOf(topic)?.HasId(offset.Group) != true);

        var offsets = present.ToLookup(static offset => (offset.Reader, offset.Group, offset.Partition), static offset => offset.Offset);
        var behind = wanted.Where(one => one.Offset >= 0 && !offsets[(one.Reader, one.Group, one.Partition)].Any(at => at >= one.Offset));
        return [.. behind.Where(IsCopied).Select(static offset => offset.Partition.Topic)];
    }
}

/// <summary>Reads the offsets of a region's groups.</summary>
/// <param name="Tenant">Null for all tenants.</param>
internal sealed record ReadGroupOffsets(RegionId Region, string? Tenant) : Of<IReadOnlyList<RegionOffset>>;

/// <summary>
/// The procedure with which a planned move waits until the new home has the offsets that groups have committed in the old one (rule N9).
/// The link copies them. Create one for each wait. Pure.
/// </summary>
internal sealed class OffsetComparison(RegionMachine machine, RegionId from, RegionId to, IEnumerable<FederatedTopic> topics)
{
    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(1);

    private readonly Dictionary<string, FederatedTopic> _topics = topics.ToDictionary(static topic => topic.ClusterName);

    // The offsets that have not arrived, as both regions had them at the first reading.
    private List<(RegionOffset Source, long? Target)>? _missing;
    private HashSet<(string, TopicPartition)> _inBothRegions = [];
    private string? _failure;

    /// <summary>The tenant whose groups are compared, also in the topics that it has attached; null for the topics' owners.</summary>
    public string? Tenant { get; init; }

    /// <summary>Says which groups are compared, by the tenant's names.</summary>
    public Func<string, bool> Includes { get; init; } = static _ => true;

    /// <summary>The consumer groups run in neither region, so their offsets have to be equal.</summary>
    public bool IsExact { get; init; }

    /// <summary>The move has ended before. Groups may have continued in the new home since, and the old one may be stopped.</summary>
    public bool IsRepeated { get; init; }

    /// <summary>Why a group may not continue at its last commit, by the topic's name on the clusters.</summary>
    public Dictionary<string, string> Problems() => _missing is null
        ? _topics.Keys.ToDictionary(static name => name, _ => $"its groups' offsets cannot be compared with those in {from}: {_failure}")
        : _missing.DistinctBy(static offset => offset.Source.Partition.Topic).ToDictionary(
            static offset => offset.Source.Partition.Topic, offset => $"it lacks the last commit of group {offset.Source.Group} in {from}");

    /// <summary>Ends when the offsets have arrived, or after a time. Does not fail.</summary>
    public IEnumerable<RegionCall> Run(TimeSpan timeout)
    {
        var end = machine.Now + timeout;
        var tenant = _topics.Values.Select(topic => Tenant ?? topic.Tenant.Name).Distinct().ToList() is [var only] ? only : null;
        for (var pause = FirstPause; machine.Now < end; pause = 2 * pause < LongestPause ? 2 * pause : LongestPause)
        {
            var source = new ReadGroupOffsets(from, tenant) { Limit = end - machine.Now };
            var target = source with { Region = to };
            var read = All.Calls([source, target]) with { MayFail = true };
            yield return read;
            _failure ??= read.Failure?.Message;
            if (read.Failure is not null && IsRepeated)
            {
                _missing ??= [];
                yield break;
            }

            if (read.Failure is null && Compare(Index(source.Result), Index(target.Result)))
            {
                yield break;
            }

            yield return new Pause(pause);
        }

        // Crashed members look like running ones at first, but do not hold the commit back for long. So these groups read in both regions.
        _missing?.RemoveAll(offset => (!IsExact || offset.Source.IsShare) && _inBothRegions.Contains(KeyOf(offset.Source)));
    }

    private static (string, TopicPartition) KeyOf(RegionOffset offset) => (offset.Group, offset.Partition);

    private bool HasArrived((RegionOffset Source, long? Target) first, RegionOffset? source, RegionOffset? target)
    {
        if (source is null || target is null)
        {
            return source is null;
        }

        if (IsExact && !source.IsShare)
        {
            return target.Offset == source.Offset;
        }

        var isEqual = target.Offset == source.Offset || target.Offset == first.Source.Offset;
        var followsSource = source.Offset > first.Source.Offset && target.Offset > first.Source.Offset && target.Offset != first.Target;
        var hasOwnOffsets = target.IsShare != source.IsShare
            || (target.HasMembers && (target.Offset != first.Target || (source.HasMembers && target.Offset > source.Offset)));
        return isEqual || followsSource || hasOwnOffsets || (IsRepeated && target.Offset > source.Offset);
    }

    private bool Compare(
        Dictionary<(string, TopicPartition), RegionOffset> source, Dictionary<(string, TopicPartition), RegionOffset> target)
    {
        _missing ??= [.. source.Select(offset => (offset.Value, target.GetValueOrDefault(offset.Key)?.Offset))];
        _missing.RemoveAll(first =>
            HasArrived(first, source.GetValueOrDefault(KeyOf(first.Source)), target.GetValueOrDefault(KeyOf(first.Source))));
        _inBothRegions = [.. source.Keys.Where(key => source[key].HasMembers && target.GetValueOrDefault(key)?.HasMembers == true)];
        return _missing.Count == 0;
    }

    private Dictionary<(string, TopicPartition), RegionOffset> Index(IReadOnlyList<RegionOffset> offsets) =>
        offsets.Where(IsCompared).DistinctBy(KeyOf).ToDictionary(KeyOf);

    private bool IsCompared(RegionOffset offset) => offset.Offset >= 0 && Includes(offset.Group) && (offset.Reader ?? Tenant) == Tenant
        && _topics.ContainsKey(offset.Partition.Topic);
}
