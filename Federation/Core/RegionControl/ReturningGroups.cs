using System.Collections.Immutable;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.Settings;
using Kernel.Ids;
using Kernel.Machines;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.RegionControl;

/// <summary>
/// The procedure that makes groups wait at a broker that has lost its disk, until other regions have given back their offsets and settings
/// (rule N9). A group that began earlier would find no offset, and could skip records. Create one for each start of a broker. Pure.
/// </summary>
internal sealed class ReturningGroups
{
    /// <summary>How long groups wait for offsets and settings that do not arrive, once the region has the records.</summary>
    public static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    /// <summary>How long they wait for a refill that gets no records.</summary>
    private static readonly TimeSpan StuckLimit = TimeSpan.FromMinutes(15);

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan LongestPause = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan AnswerLimit = 2 * SettingsReader.AnswerLimit;

    private readonly RegionMachine _machine;
    private readonly FederationImage _start;
    private readonly Func<FederationImage> _whole;
    private readonly Func<Guid, bool> _isHeld;
    private readonly bool _hasEmptyDisk;
    private readonly Dictionary<string, Instant> _comparedSince = [];
    private readonly Dictionary<string, (long EndSum, Instant Since)> _refills = [];

    // A region's offsets when a topic was first compared with it. The newest ones of a group that reads there would never be reached.
    private readonly Dictionary<(RegionId Region, string Topic), List<RegionOffset>> _wanted = [];
    private readonly HashSet<string> _restored = [];
    private volatile ImmutableHashSet<string> _awaited;

    /// <param name="image">The ledger before the broker starts.</param>
    /// <param name="isHeld">Whether the broker still refuses writes to a topic, because it has not compared it with its mirrors.</param>
    /// <param name="whole">Returns the ledger with the tenants of all clusters, whose topics may have copies here.</param>
    public ReturningGroups(
        RegionMachine machine, FederationImage image, Func<Guid, bool> isHeld, bool hasEmptyDisk, Func<FederationImage> whole)
    {
        (_machine, _start, _isHeld, _hasEmptyDisk, _whole) = (machine, image, isHeld, hasEmptyDisk, whole);
        _awaited = [.. whole().Topics.Values.Where(topic => IsMirroredHere(topic, image)).Select(static topic => topic.ClusterName)];
        machine.Start(Release());
    }

    /// <summary>Whether groups must not begin to read a topic, given by its name on the cluster. Thread-safe.</summary>
    public bool Awaits(string topic) => _awaited is { IsEmpty: false } awaited && awaited.Contains(topic);

    private bool IsMirroredHere(FederatedTopic topic, FederationImage cluster) =>
        topic is { HomeId: not null, IsCommitLog: false } && !topic.Replicas().IsEmpty && TenantsOf(topic, cluster).Any();

    /// <summary>The tenants of a cluster whose groups can read a topic.</summary>
    private IEnumerable<string> TenantsOf(FederatedTopic topic, FederationImage cluster) => cluster.ReadersOf(topic)
        .Prepend(topic.Tenant.Name).Where(tenant => cluster.Holds(tenant) && _whole().IsReadIn(topic, tenant, _machine.Region));

    private IEnumerable<RegionCall> Release()
    {
        for (var pause = FirstPause; !_awaited.IsEmpty; pause = 2 * pause < LongestPause ? 2 * pause : LongestPause)
        {
            var topics = _awaited.Order(StringComparer.Ordinal).Select(_whole().Topics.GetValueOrDefault).OfType<FederatedTopic>()
                .Where(topic => IsMirroredHere(topic, _machine.Image)).ToList();
            _restored.UnionWith(topics.Where(IsRestoring).Select(static topic => topic.ClusterName));
            var unready = topics.FindAll(topic => _isHeld(topic.HomeId!.Value) || IsRestoring(topic));
            var compared = topics.Except(unready).Where(MayLackGroups).ToList();
            compared.ForEach(topic => _comparedSince.TryAdd(topic.ClusterName, _machine.Now));
            var late = compared.FindAll(topic => _machine.Now - _comparedSince[topic.ClusterName] >= Limit);
            compared = [.. compared.Except(late)];
            _awaited = [.. unready.Concat(compared).Select(static topic => topic.ClusterName)];
            if (late is [var first, ..])
            {
                yield return new Log(
                    $"groups continue in {late.Count} topics, such as {first.ClusterName}, although {_machine.Region} may lack some of "
                    + "their offsets or settings after the loss of a disk",
                    IsWarning: true);
            }

            yield return All.One(compared.Count == 0 ? [] : Compare(compared));
            yield return new Pause(_awaited.IsEmpty ? TimeSpan.Zero : pause);
        }
    }

    private bool IsRestoring(FederatedTopic topic) => topic.Home == _machine.Region && topic.Move is { IsRestore: true };

    /// <summary>After an old disk, the cluster has a new incarnation. A broker may also restart while it refills.</summary>
    private bool MayLackGroups(FederatedTopic topic) => _hasEmptyDisk || _restored.Contains(topic.ClusterName)
        || IncarnationIn(_machine.Image, topic) != IncarnationIn(_start, topic) || LossRules.HasLostDisk(topic, _machine.Region);

    private int IncarnationIn(FederationImage image, FederatedTopic topic) =>
        image.ClusterOf(_machine.Region, new(TenantsOf(topic, _machine.Image).FirstOrDefault(topic.Tenant.Name))).Incarnation;

    /// <summary>A region that does not answer is not waited for if another one has the topic.</summary>
    private IEnumerable<RegionCall> Compare(List<FederatedTopic> topics)
    {
        var tenant = topics.SelectMany(topic => TenantsOf(topic, _machine.Image)).Distinct().ToList() is [var only] ? only : null;
        var readings = topics.SelectMany(static topic => topic.Replicas().Add(topic.Home)).Distinct().ToDictionary(
            static region => region,
            region => new Reading(
                new(region, tenant) { MayFail = true, Limit = AnswerLimit }, new(region, []) { MayFail = true, Limit = AnswerLimit }));
        yield return All.Calls(readings.Values.SelectMany(static reading => (RegionCall[])[reading.Offsets, reading.Settings]));
        var own = readings[_machine.Region];
        if (own.Offsets.Failure is not null)
        {
            yield break;
        }

        var settings = own.Settings.Known.Groups.Select(static setting => (setting.Group, setting.Name)).ToHashSet();
        var (compared, lacking) = (new HashSet<string>(), new HashSet<string>());
        foreach (var (region, other) in readings.Where(one => one.Key != _machine.Region && one.Value.Offsets.Failure is null))
        {
            // A region that has to remove records may have offsets among them.
            var shared = topics.FindAll(topic => topic.HasReplicaIn(region) && topic.CutOf(region) is null);
            var byTopic = other.Offsets.Result
                .Where(offset => _machine.Image.Holds(offset.Reader ?? QualifiedName.Parse(offset.Partition.Topic).Tenant))
                .ToLookup(static offset => offset.Partition.Topic);
            shared.ForEach(topic => _wanted.TryAdd((region, topic.ClusterName), [.. byTopic[topic.ClusterName]]));
            var wanted = shared.SelectMany(topic => _wanted[(region, topic.ClusterName)]);
            var behind = RegionOffset.TopicsBehind(wanted, own.Offsets.Result, _whole(), _machine.Region);
            var tenants = other.Settings.Known.Groups.Where(one => one.Value is not null && !settings.Contains((one.Group, one.Name)))
                .Select(static setting => QualifiedName.Parse(setting.Group).Tenant).ToHashSet();
            compared.UnionWith(shared.Select(static topic => topic.ClusterName));
            lacking.UnionWith(shared
                .Where(topic => behind.Contains(topic.ClusterName) || tenants.Overlaps(TenantsOf(topic, _machine.Image)))
                .Select(static topic => topic.ClusterName));
        }

        _awaited = _awaited.Except(compared.Except(lacking));
        yield return All.One(WaitForRecords(topics.FindAll(topic => lacking.Contains(topic.ClusterName) && topic.Home != _machine.Region)));
    }

    /// <summary>A mirror stores no offset beyond its end, and a group that began there would read most records again.</summary>
    private IEnumerable<RegionCall> WaitForRecords(List<FederatedTopic> mirrors)
    {
        var links = new ReadReports([_machine.Region]) { MayFail = true, Limit = AnswerLimit };
        yield return All.Calls(mirrors.Count == 0 ? [] : [links]);
        foreach (var topic in mirrors.Where(_ => links.Failure is null))
        {
            var partitions = links.Result.Of(topic, _machine.Region);
            var endSum = partitions.Sum(static mirror => mirror.CopyLogEnd);
            if (!_refills.TryGetValue(topic.ClusterName, out var last) || endSum > last.EndSum)
            {
                _refills[topic.ClusterName] = last = (endSum, _machine.Now);
            }

            if (partitions.Any(static mirror => mirror is { IsFilling: true, LagRecords: > 0 }) && _machine.Now - last.Since < StuckLimit)
            {
                _comparedSince[topic.ClusterName] = _machine.Now;
            }
        }
    }

    private sealed record Reading(ReadGroupOffsets Offsets, ReadRegionSettings Settings);
}
