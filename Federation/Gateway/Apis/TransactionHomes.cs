using Federation.Core.Bundles;
using Federation.Gateway.Connections;
using Protocol.Wire;

namespace Federation.Gateway.Apis;

/// <summary>
/// Keeps a transaction in one cluster: its coordinator writes markers only to the partitions of its own. It also keeps it within a bundle or outside all bundles, because a
/// bundle's commit log has to know every transaction in its topics and groups. The plain name of an active-active topic counts as the regional topic that it means here.
/// </summary>
internal static class TransactionHomes
{
    /// <summary>Why a transaction cannot write to a topic; null if it can. Finds the topic by the tenant's id or, if that is empty, by the tenant's name.</summary>
    public static (ErrorCode Error, string Reason)? WhyRefused(GatewayRequest r, string? transactionalId, string name, Guid id = default)
    {
        if (BundleRoutes.Exist(r))
        {
            if ((id == Guid.Empty ? name : r.Tenant.TopicIds.NameOf(id)) is not { } topic)
            {
                return (ErrorCode.UnknownTopicId, "The topic's id is not known in this region.");
            }

            var (own, others) = (BundleRoutes.OfId(r, transactionalId), BundleRoutes.OfTopic(r, topic));
            if (own is not null || others is not null)
            {
                return own?.Name == others?.Name ? null
                    : others is not null ? (ErrorCode.PolicyViolation, OnlyWithPrefix($"Topic '{topic}'", others))
                    : (ErrorCode.PolicyViolation, $"Transactional id '{transactionalId}' belongs to bundle {own!.Name}, and topic '{topic}' does not. "
                        + $"An operator can add it: fed bundle alter {own.Name} --tenant {own.Tenant.Name} --topic {topic}");
            }
        }

        return WhyElsewhere(r, name, id) is { } why ? (ErrorCode.PolicyViolation, why) : null;
    }

    /// <summary>Why a transaction cannot commit a group's offsets; null if it can.</summary>
    public static string? WhyGroupRefused(GatewayRequest r, string transactionalId, string group)
    {
        var (own, others) = (BundleRoutes.OfId(r, transactionalId), BundleRoutes.OfId(r, group));
        return own?.Name == others?.Name ? null
            : others is not null ? OnlyWithPrefix($"Group '{group}'", others)
            : $"Transactional id '{transactionalId}' belongs to bundle {own!.Name}. It can commit offsets only for groups whose names begin with '{own.Prefix}'.";
    }

    /// <summary>Why this region's cluster cannot write markers to a topic; null if it can. Finds the topic as <see cref="WhyRefused"/> does.</summary>
    public static string? WhyElsewhere(GatewayRequest r, string name, Guid id = default)
    {
        var remote = r.Connection.Homes.Topics;
        if (remote.IsEmpty
            || remote.Find(id == Guid.Empty ? r.Connection.View.Names.TopicToCluster(name) : "", r.Translation.IdToCluster(id))
                is not { } topic
            || topic.Tenant != r.Tenant.Names.Tenant)
        {
            return null;
        }

        var region = r.Tenant.View.Region;
        return $"Topic '{topic.Name}' has its home in region {topic.Home}, and transactions in {region} can write only to topics whose home is {region}. "
            + $"Connect the client to {topic.Home}, or put the transaction's topics into a bundle and begin the transactional id with its prefix: "
            + $"fed bundle create NAME --tenant {topic.Tenant.Name} --prefix PREFIX --topic {topic.Name} --home {topic.Home} --mirror {region}";
    }

    private static string OnlyWithPrefix(string subject, FederatedBundle bundle) =>
        $"{subject} belongs to bundle {bundle.Name}. Only transactional ids that begin with '{bundle.Prefix}' can use it in a transaction.";
}
