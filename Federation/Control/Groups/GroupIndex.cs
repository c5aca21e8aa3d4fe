using Federation.Core.Consumers;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Groups;

/// <summary>The groups of all regions at one moment, with an index by the topics that they read. Immutable.</summary>
internal sealed class GroupIndex(GroupList list)
{
    /// <summary>Messages about one group begin with this, and with its name on the cluster.</summary>
    public const string AboutGroup = "group ";

    private readonly ILookup<string, GroupResource> _byTopic = list.Groups
        .SelectMany(static group => group.Regions.SelectMany(static place => place.Details?.Topics ?? place.Positions.Select(static at => at.Topic)).Distinct().Select(topic => (topic, group)))
        .ToLookup(static found => found.topic, static found => found.group, StringComparer.Ordinal);

    /// <summary>All groups, with all messages.</summary>
    public GroupList All => list;

    /// <summary>All groups, sorted by tenant and name.</summary>
    public IReadOnlyList<GroupResource> Groups => list.Groups;

    /// <summary>The highest lag where a group consumes; null if none is known.</summary>
    /// <param name="topic">Null for all its topics.</param>
    public static LagResource? LagOf(GroupResource group, string? topic = null) => group.Regions.Where(place => place.Members > 0 || group.Regions.All(static other => other.Members == 0))
        .Select(place => topic is null ? place.Details?.Lag
            : place.AllPartitions().Where(at => at.Topic == topic).Select(static at => at.Lag).OfType<LagResource>().ToList()
                is [_, ..] known ? GroupResources.Sum(known) : null)
        .OfType<LagResource>().MaxBy(static lag => lag.LagRecords);

    /// <summary>The groups that read a topic of their tenant with one of these names, in the same order.</summary>
    public IEnumerable<GroupResource> Reading(IEnumerable<string> topics) =>
        topics.Distinct().SelectMany(topic => _byTopic[topic]).DistinctBy(static group => (group.Tenant, group.Name)).OrderBy(static group => QualifiedName.Of(group.Tenant, group.Name), StringComparer.Ordinal);

    /// <summary>Sums up the groups of a topic; null if it has none.</summary>
    public TopicGroups? Describe(string tenant, string topic)
    {
        var lags = _byTopic[topic].Where(group => group.Tenant == tenant).Select(group => LagOf(group, topic)).ToList();
        return lags.Count == 0 ? null : new(tenant, topic, lags.Count, lags.Max(static lag => lag?.LagRecords), lags.Max(static lag => lag?.LagSeconds));
    }

    /// <summary>The messages about regions, and about the groups of some tenants.</summary>
    public string[] Troubles(Func<string, bool> isWanted) =>
        [.. list.Troubles.Where(text => !text.StartsWith(AboutGroup, StringComparison.Ordinal) || isWanted(QualifiedName.Parse(text[AboutGroup.Length..]).Tenant))];
}
