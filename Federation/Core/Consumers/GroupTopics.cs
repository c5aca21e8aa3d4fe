using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Federation.Core.Consumers;

/// <summary>
/// Decides what a tenant's operators see of its groups' topics. A group keeps its offsets in a topic that is no longer shared, and a
/// classic member's assignment can name any topic. Pure.
/// </summary>
internal static class GroupTopics
{
    /// <summary>The tenant's name for a topic; null if the topic is neither its own nor attached.</summary>
    public static string? NameOf(FederationImage image, string tenant, string clusterName) =>
        QualifiedName.IsOf(clusterName, tenant) ? QualifiedName.Parse(clusterName).Name : image.Attached(tenant, clusterName)?.Alias;

    /// <summary>The group with the aliases of its shared topics, and without anything else of other tenants.</summary>
    public static GroupLag Visible(GroupLag group, FederationImage image)
    {
        var tenant = QualifiedName.Parse(group.Name).Tenant;
        bool IsOwn(string topic) => QualifiedName.IsOf(topic, tenant);
        bool IsVisible(string topic) => NameOf(image, tenant, topic) is not null;
        if (group.Topics.All(IsOwn) || image.Tenants.Find(tenant) is null)
        {
            return group;
        }

        var partitions = group.Partitions.Where(at => IsVisible(at.Partition.Topic)).Select(at =>
            at.Transaction is { } open && !IsOwn(at.Partition.Topic) ? at with { Transaction = open with { TransactionalId = null } } : at);
        return new(
            group.Name, group.Type, group.State, group.Members, [.. partitions], [.. group.Topics.Where(IsVisible)],
            [.. group.CrashLoops.Where(loop => IsVisible(loop.Partition.Topic))])
        {
            IdleMembers = group.IdleMembers, AssignedTopics = group.AssignedTopics,
            Readings = [.. group.Readings.Where(reading => IsVisible(reading.Topic))],
            Aliases = group.Topics.Select(topic => image.Attached(tenant, topic)).OfType<TopicGrant>()
                .ToDictionary(static grant => grant.ClusterName, static grant => grant.Alias!),
        };
    }
}
