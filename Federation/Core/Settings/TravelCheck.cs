using System.Collections.Immutable;
using Federation.Core.ApacheKafka;
using Federation.Core.Bundles;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Federation.Core.Mirroring;
using Federation.Core.RegionControl;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Records;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.Settings;

/// <summary>What a difference between a topic's home and its mirror means for a planned move.</summary>
internal enum DifferenceEffect
{
    /// <summary>The move is refused, unless the mirror follows within seconds.</summary>
    NotCopied,

    /// <summary>The move is refused.</summary>
    DeletesRecords,

    /// <summary>The move is refused, unless the operator accepts that clients wait.</summary>
    BlocksGroup,

    /// <summary>A group may have a dead-letter topic in each region, so the move goes on.</summary>
    Chosen,
}

/// <summary>
/// The procedure that finds what would change for topics and their groups with other homes. Planned moves are refused for it, and the
/// failover plan lists it. A region that does not answer is not compared. Create one for each check. Pure.
/// </summary>
internal sealed class TravelCheck(RegionMachine machine, IReadOnlyList<(FederatedTopic Topic, RegionId To)> moves)
{
    private const int TopicsPerCall = 1_000;
    private const int AtOnce = 4;
    private static readonly TimeSpan AnswerLimit = 2 * SettingsReader.AnswerLimit;
    private static readonly TimeSpan CopyLimit = 3 * GroupSettingsMirror.Interval;
    private static readonly TimeSpan LookAgainAfter = TimeSpan.FromMilliseconds(500);

    private readonly List<Execute> _notes = [];

    public List<(FederatedTopic Topic, DifferenceEffect Effect, string Text)> Differences { get; } = [];

    /// <summary>Refuses the planned moves with which something would not travel.</summary>
    public static IEnumerable<RegionCall> Refuse(RegionMachine machine, List<TopicOutcome> moves, bool acceptsWait)
    {
        var members = moves.SelectMany(move => machine.Image.LedBy(move.Topic).Select(topic => (Topic: topic, Move: move))).ToList();
        var end = machine.Now + CopyLimit;
        while (true)
        {
            var check = new TravelCheck(machine, members.ConvertAll(static one => (one.Topic, new RegionId(one.Move.To))));
            yield return check.Run();

            // When the ledger's settings change, the links read the home's at once.
            yield return All.Calls(check._notes);
            if (machine.Now < end && check.Differences.Exists(static one => one.Effect == DifferenceEffect.NotCopied))
            {
                yield return new Pause(LookAgainAfter);
                continue;
            }

            var reasons = check.Differences
                .Where(one => one.Effect != DifferenceEffect.Chosen && !(acceptsWait && one.Effect == DifferenceEffect.BlocksGroup))
                .ToLookup(static one => one.Topic.ClusterName, static one => one.Text);
            members.ForEach(one => one.Move.Refusal ??= reasons[one.Topic.ClusterName].FirstOrDefault());
            yield break;
        }
    }

    public All Run() => new(
        moves.GroupBy(static move => (move.Topic.Home, move.To), static move => move.Topic)
            .SelectMany(route => route.Chunk(TopicsPerCall).Select(topics => Compare(topics, route.Key.Home, route.Key.To))),
        AtOnce);

    private IEnumerable<RegionCall> Compare(FederatedTopic[] topics, RegionId from, RegionId to)
    {
        var names = Array.ConvertAll(topics, static topic => topic.ClusterName);
        var source = new ReadRegionSettings(from, names) { MayFail = true, Limit = AnswerLimit };
        var target = source with { Region = to };
        yield return All.Calls([source, target]);
        var (home, mirror) = (source.Known, target.Known);
        foreach (var topic in topics)
        {
            var read = home.Topics.GetValueOrDefault(topic.ClusterName)?.ToImmutableSortedDictionary(StringComparer.Ordinal);
            var there = mirror.Topics.GetValueOrDefault(topic.ClusterName);
            var differs = there is not null && CompareTopic(topic, to, read ?? MirroredConfigs.Of(topic), there);

            // A new home on Apache Kafka takes settings from the ledger, so no move there begins before the ledger has the home's.
            if (read is not null && (differs || topic.IsOnKafka(to)))
            {
                _notes.Add(new(SettingsRules.Note(topic, read)) { MayFail = !topic.IsOnKafka(to) });
            }

            if (there is null)
            {
                continue;
            }

            CompareGroups(topic, to, home, mirror);
            if (read is not null && topic.IsOnKafka(to))
            {
                var starts = Enumerable.Range(0, topic.Partitions).Select(partition => CompareStart(topic, to, partition, read));
                yield return new All(starts, AtOnce) { MayFail = true };
            }
        }
    }

    private bool CompareTopic(
        FederatedTopic topic, RegionId to, ImmutableSortedDictionary<string, string> home, Dictionary<string, string> mirror)
    {
        var before = Differences.Count;
        foreach (var name in HomeDefaults.Standard.Keys.Where(name => !(topic.IsOnKafka(to) && KafkaSettings.IsReplacedInMirrors(name))))
        {
            var (wanted, present) = (HomeDefaults.ValueOf(home, name), HomeDefaults.ValueOf(mirror, name));
            if (wanted is not null && !Members(wanted).SetEquals(Members(present ?? "")))
            {
                Differences.Add((topic, DifferenceEffect.NotCopied, $"topic {topic.Name} has {name}={wanted}, but {present} in {to}. "
                    + "Give it a value that both clusters accept, with `fed topic alter --config`"));
            }
        }

        return Differences.Count > before;

        static HashSet<string> Members(string value) => [.. value.Split(',', StringSplitOptions.TrimEntries)];
    }

    /// <summary>The old home would follow the new home's log start, and so delete the last copy of the records before it.</summary>
    private IEnumerable<RegionCall> CompareStart(
        FederatedTopic topic, RegionId to, int partition, ImmutableSortedDictionary<string, string> settings)
    {
        var mirror = new ReadRecords(to, topic, partition, 0);
        yield return mirror;
        if (mirror.Result.From is > 0 and var start)
        {
            var home = new ReadRecords(topic.Home, topic, partition, start - 1);
            yield return home;
            if (Retention.Keeps(topic, settings, home.Result.Records, machine.WallMs))
            {
                Differences.Add((topic, DifferenceEffect.DeletesRecords, $"{to} lacks the records of {topic.Name}-{partition} before "
                    + $"offset {start}, so {topic.Home} would delete them. Remove the mirror, and add it again"));
            }
        }
    }

    private void CompareGroups(FederatedTopic topic, RegionId to, RegionSettings home, RegionSettings mirror)
    {
        var hasAnswered = mirror.Clusters.Contains(machine.Image.PlacementOf(to, topic.Tenant.Name));

        // Another tenant must not be able to keep a shared topic from moving.
        var groups = home.Readers.Where(reader => QualifiedName.IsOf(reader.Name, topic.Tenant));
        foreach (var reader in groups.Where(reader => hasAnswered && reader.Topics.Contains(topic.ClusterName)))
        {
            foreach (var (group, name, value, _) in home.Groups.Where(one => one.Group == reader.Name && one.Value is not null))
            {
                var there = mirror.Groups.Find(one => one.Group == group && one.Name == name)?.Value;
                if (there is null)
                {
                    var remedy = name == DeadLetter.TopicSetting ? $"Give that topic a mirror in {to}" : "Change the value";
                    Differences.Add((topic, DifferenceEffect.NotCopied, $"group {group} has {name}={value}, which {to} has not "
                        + $"accepted. {remedy}, give the group another one there, or delete the setting"));
                }
                else if (there != value)
                {
                    // A region that was down has missed the changes of that time.
                    var text = $"group {group} has {name}={value}, but {there} in {to}";
                    Differences.Add(name == DeadLetter.TopicSetting ? (topic, DifferenceEffect.Chosen, text)
                        : (topic, DifferenceEffect.NotCopied, $"{text}. Set the value that you want in both regions"));
                }
            }
        }

        foreach (var setting in home.Groups.Where(one => one.Name == DeadLetter.TopicSetting && one.Value == topic.ClusterName))
        {
            if (home.Readers.Find(one => one.Name == setting.Group) is { } reader && (reader.HasMembers || reader.Topics.Any(Stays)))
            {
                Differences.Add((topic, DifferenceEffect.BlocksGroup, $"{topic.Name} is the dead-letter topic of group {reader.Name}, "
                    + $"whose rejected records would wait while it reads in {topic.Home}. Stop its members there, and move the topics "
                    + "that it reads too, or accept the wait with --accept-wait"));
            }
        }

        bool Stays(string name) => (machine.Image.Topics.GetValueOrDefault(name)?.Home ?? topic.Home) == topic.Home
            && !moves.Any(move => move.Topic.ClusterName == name)
            && !(machine.Image.Attached(topic.Tenant.Name, name) is { } shared && machine.Image.Serves(shared, to));
    }
}
