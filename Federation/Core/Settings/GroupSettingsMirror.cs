using System.Collections.Immutable;
using Federation.Core.Groups;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Kernel.Ids;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;
using Key = (string Group, string Name);

namespace Federation.Core.Settings;

/// <summary>
/// The procedure that gives a region's groups the settings that they get in other regions, if their tenant reads a topic in both. A group
/// has no home, so each region follows the changes of all others. It follows one only if its own value is the replaced one, or if it has
/// none. So no clock decides, and two values that clients have set independently both stay.
/// </summary>
internal sealed class GroupSettingsMirror
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);

    private readonly RegionMachine _machine;
    private readonly Dictionary<RegionId, Source> _sources = [];

    // Other regions must not take these for changes of clients: one that has changed its value again would go back.
    private volatile ImmutableDictionary<Key, string?> _copied = ImmutableDictionary<Key, string?>.Empty;

    public GroupSettingsMirror(RegionMachine machine)
    {
        _machine = machine;
        machine.Repeat(Watch, Interval);
    }

    /// <summary>The procedure that answers <see cref="ReadRegionSettings"/>. It may run in another machine.</summary>
    public IEnumerable<RegionCall> Answer(FederationImage image, IReadOnlyList<string> topics, Action<RegionSettings> result)
    {
        var reader = new SettingsReader(image, _machine.Region, topics);
        yield return reader.Read();
        var settings = ByKey(reader.Result);
        foreach (var (key, value) in _copied.Where(copy => settings.GetValueOrDefault(copy.Key)?.Value == copy.Value))
        {
            settings[key] = new(key.Group, key.Name, value, IsCopy: true);
        }

        result(reader.Result with { Groups = [.. settings.Values] });
    }

    /// <summary>Whether the region takes another region's value. Null stands for no value.</summary>
    /// <param name="earlier">The other region's value at the last reading.</param>
    /// <param name="isAfterGap">One of the clusters has not answered or has restarted in between, and may have lost its disk.</param>
    internal static bool Follows(string? own, string? earlier, GroupSetting other, bool isAfterGap)
    {
        if (own == other.Value || (isAfterGap && other.Value is null))
        {
            return false;
        }

        var isChanged = other.Value != earlier && !other.IsCopy;
        return own is null ? isChanged || isAfterGap : isChanged && own == earlier;
    }

    private static Dictionary<Key, GroupSetting> ByKey(RegionSettings settings) =>
        settings.Groups.ToDictionary(static setting => (setting.Group, setting.Name));

    private IEnumerable<RegionCall> Watch()
    {
        yield return new Pause(Interval);
        var others = _machine.Image.Regions.Keys.Where(name => name != _machine.Region.Name && !_machine.Image.Topics.IsEmpty)
            .Select(static name => new ReadRegionSettings(new(name), []) { MayFail = true, Limit = 2 * Interval }).ToList();
        yield return All.Calls(others);
        foreach (var other in others)
        {
            _sources.TryAdd(other.Region, new(other.Region));
            yield return All.One(Follow(_sources[other.Region], other.Known));
        }
    }

    private IEnumerable<RegionCall> Follow(Source source, RegionSettings other)
    {
        var (image, theirs, before) = (_machine.Image, ByKey(other), source.Clusters);
        var keys = theirs.Keys.Union(source.Values.Keys).ToList();
        if (keys.Count == 0 || other.Clusters.Count == 0)
        {
            source.Clusters = [.. other.Clusters, .. image.ClustersOf(_machine.Region).Select(static cluster => cluster.Name)];
            yield break;
        }

        var reader = new SettingsReader(image, _machine.Region, []);
        yield return reader.Read();
        var own = ByKey(reader.Result);
        source.Clusters = [.. other.Clusters, .. reader.Result.Clusters];

        // A restart can be shorter than the time between two rounds.
        var intact = new HashSet<string>();
        foreach (var (cluster, position) in other.Positions.Concat(reader.Result.Positions))
        {
            if (source.Positions.TryGetValue(cluster, out var last))
            {
                if (position.MayLack(last))
                {
                    before.Remove(cluster);
                }
                else
                {
                    intact.Add(cluster);
                }
            }

            source.Positions[cluster] = position;
        }

        // An old disk brings former values back. They must not count as changes of clients.
        var old = other.Clusters.Except(intact).Except(before).ToList();
        keys.FindAll(key => old.Contains(image.PlacementOf(source.Region, QualifiedName.Parse(key.Group).Tenant)))
            .ForEach(key => source.Values.Remove(key));

        _copied = _copied.RemoveRange(_copied.Keys.Where(key => own.GetValueOrDefault(key)?.Value != _copied[key]));
        source.AfterGap.IntersectWith(keys);

        // So can the removal of a lost cluster. Its tenants have no settings on their next one.
        bool HasMoved(string tenant) => source.Image is { } last
            && new[] { _machine.Region, source.Region }.Any(one => last.PlacementOf(one, tenant) != image.PlacementOf(one, tenant));
        source.AfterGap.UnionWith(keys.Where(key => HasMoved(QualifiedName.Parse(key.Group).Tenant)));
        source.Image = image;

        // A cluster that refuses the dead-letter topic still gets the group's other settings.
        foreach (var some in keys.GroupBy(static key => (key.Group, key.Name is DeadLetter.TopicSetting or DeadLetter.CopySetting)))
        {
            var tenant = new TenantId(QualifiedName.Parse(some.Key.Group).Tenant);
            string[] clusters = [image.PlacementOf(_machine.Region, tenant.Name), image.PlacementOf(source.Region, tenant.Name)];
            var isShared = image.Tenants.Find(tenant.Name)?.IsSweepDue(source.Region) != true && image.OwnAndSharedTopics(tenant.Name)
                .Any(topic => image.IsReadIn(topic, tenant.Name, _machine.Region) && topic.HasReplicaIn(source.Region));
            source.AfterGap.UnionWith(some.Where(_ => !before.IsSupersetOf(clusters)));
            if (isShared && source.Clusters.IsSupersetOf(clusters) && !_machine.Image.IsHeld(_machine.Region, tenant))
            {
                var settings = some.ToDictionary(static key => key, key => theirs.GetValueOrDefault(key) ?? new(key.Group, key.Name, null));
                yield return All.One(Copy(source, settings, own)) with { Cluster = clusters[0], MayFail = true };
            }
        }
    }

    /// <summary>If the cluster refuses a change, the next round finds the same change again.</summary>
    private IEnumerable<RegionCall> Copy(Source source, Dictionary<Key, GroupSetting> settings, Dictionary<Key, GroupSetting> own)
    {
        var changes = settings.Where(one => own.GetValueOrDefault(one.Key)?.Value is var value && !WouldBlock(value, one.Value)
            && Follows(value, source.Values.GetValueOrDefault(one.Key), one.Value, source.AfterGap.Contains(one.Key)))
            .ToList();
        if (changes.Count > 0)
        {
            source.AfterGap.UnionWith(changes.Select(static one => one.Key).Where(key => !own.ContainsKey(key)));
            _copied = _copied.SetItems(changes.Select(static one => KeyValuePair.Create(one.Key, one.Value.Value)));
            var (values, isRefused) = (changes.Select(static one => (one.Key.Name, one.Value.Value)), false);
            yield return All.One(GroupSettings.Alter(changes[0].Key.Group, values, validateOnly: false, _ => isRefused = true));
            if (isRefused)
            {
                yield break;
            }
        }

        foreach (var (key, setting) in settings)
        {
            source.AfterGap.Remove(key);
            source.Values.Remove(key);
            if (setting.Value is { } value)
            {
                source.Values[key] = value;
            }
        }
    }

    /// <summary>A group that reads in two regions needs a dead-letter topic in each, because brokers write only to homes.</summary>
    private bool WouldBlock(string? own, GroupSetting other)
    {
        bool IsHere(string? topic) =>
            topic is { Length: > 0 } && (_machine.Image.Topics.GetValueOrDefault(topic)?.Home ?? _machine.Region) == _machine.Region;

        return other.Name == DeadLetter.TopicSetting && IsHere(own) && !IsHere(other.Value);
    }

    /// <summary>What this region remembers about another one.</summary>
    private sealed record Source(RegionId Region)
    {
        public Dictionary<Key, string> Values { get; } = [];

        /// <summary>
        /// The settings that were not compared since a cluster may have lost its disk, and those that this region lacks and its cluster has
        /// not accepted yet.
        /// </summary>
        public HashSet<Key> AfterGap { get; } = [];

        public Dictionary<string, MetadataPosition> Positions { get; } = [];

        /// <summary>The ledger at the last comparison.</summary>
        public FederationImage? Image { get; set; }

        /// <summary>The clusters of both regions that have answered in the last round.</summary>
        public HashSet<string> Clusters { get; set; } = [];
    }
}
