using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Federation.Gateway.Grants;

/// <summary>
/// Checks the topic ids that a coordinator has stored for a group and returns without names. One of them may be that of a topic which is no
/// longer shared. If it were encrypted as an own id, the tenant could read, write and delete that topic.
/// </summary>
internal static class StoredTopicIds
{
    /// <summary>Those of the cluster's ids that the tenant must not get. Throws <see cref="IOException"/>.</summary>
    /// <param name="coordinator">Other brokers may not know a new topic yet.</param>
    public static async ValueTask<HashSet<Guid>> FindForeignAsync(GatewayRequest r, UpstreamBroker? coordinator, IEnumerable<Guid> ids)
    {
        HashSet<Guid> unknown = r.Connection.Image is null ? [] : [.. ids.Where(id => !r.KnowsName(r.Translation.IdToTenant(id)))];
        if (unknown.Count == 0)
        {
            return unknown;
        }

        var question = MetadataLookUp.OfIds(unknown);
        using var reply = coordinator is null ? null
            : await r.AskFirstAsync<MetadataResponse>(coordinator, question, RequestRoutes.MetadataVersion).ConfigureAwait(false);
        var topics = reply?.Message.Topics ?? throw new IOException("the coordinator does not say whose topics a group has");
        foreach (var own in topics.Where(topic => topic.Name is { } name && r.Names.Owns(name) && r.Names.Shows(name)))
        {
            unknown.Remove(own.TopicId);
            r.Tenant.TopicIds.Learn(r.Translation.IdToTenant(own.TopicId), r.Names.ToTenant(own.Name!));
        }

        return unknown;
    }
}
