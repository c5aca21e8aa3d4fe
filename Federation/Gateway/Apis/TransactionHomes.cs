using Federation.Gateway.Connections;

namespace Federation.Gateway.Apis;

/// <summary>
/// Keeps a transaction in one cluster: its coordinator writes markers only to the partitions of its own. The plain name of an active-active topic counts as the regional
/// topic that it means in this region.
/// </summary>
internal static class TransactionHomes
{
    /// <summary>Why the client's transactions cannot write to a topic; null if they can. Finds the topic by the tenant's id or, if that is empty, by the tenant's name.</summary>
    public static string? WhyRefused(GatewayRequest r, string name, Guid id = default)
    {
        var remote = r.Connection.Homes.Topics;
        if (remote.IsEmpty || remote.Find(id == Guid.Empty ? r.Connection.View.Names.TopicToCluster(name) : "", r.Tenant.TopicIds.ToCluster(id)) is not { } topic
            || topic.Tenant != r.Tenant.Names.Tenant)
        {
            return null;
        }

        var region = r.Tenant.View.Region;
        return $"Topic '{topic.Name}' has its home in region {topic.Home}, and transactions in {region} can write only to topics whose home is {region}. "
            + $"Connect the client to {topic.Home}, or move the topic: fed topic move {topic.Name} --tenant {topic.Tenant.Name} --to {region}";
    }
}
