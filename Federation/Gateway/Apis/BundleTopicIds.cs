using Federation.Core.Bundles;
using Federation.Gateway.Connections;
using Protocol.Wire.Codec;

namespace Federation.Gateway.Apis;

/// <summary>Translates the topic ids that a bundle's coordinator gets and returns: see <see cref="HomeTopicIds"/>.</summary>
internal static class BundleTopicIds
{
    /// <summary>The ids for a group or a transaction, by the cluster's name.</summary>
    public static HomeTopicIds Of(GatewayRequest r, string? key)
    {
        if (key is null || !BundleRoutes.Exist(r) || !r.Tenant.Names.Owns(key) || r.Connection.Image is not { } image)
        {
            return HomeTopicIds.None;
        }

        var bundle = BundleRoutes.OfId(r, r.Tenant.Names.ToTenant(key));
        return bundle is not null && image.Topics.GetValueOrDefault(bundle.LogClusterName) is { } log && log.Home != r.Tenant.View.Region
            ? r.Tenant.TopicIdsIn(image, log.Home) : HomeTopicIds.None;
    }

    /// <summary>Gives the home's ids to a request that has those of this region's cluster.</summary>
    public static void ToHome(this GatewayRequest r, IWireMessage request, HomeTopicIds ids)
    {
        if (!ids.IsEmpty)
        {
            request.Visit(new IdVisitor(ids.ToHome), r.Version);
        }
    }

    /// <summary>Undoes <see cref="ToHome"/> in the answer.</summary>
    public static void FromHome(this GatewayRequest r, IWireMessage answer, HomeTopicIds ids)
    {
        if (!ids.IsEmpty)
        {
            answer.Visit(new IdVisitor(id => LearnName(r, ids, ids.FromHome(id))), r.Version);
        }
    }

    /// <summary>The gateway would ask the coordinator whose topic it is, and that does not know this region's id.</summary>
    private static Guid LearnName(GatewayRequest r, HomeTopicIds ids, Guid id)
    {
        if (ids.OwnNameOf(id) is { } name && r.Names.Shows(name))
        {
            r.Tenant.TopicIds.Learn(r.Translation.IdToTenant(id), r.Names.ToTenant(name));
        }

        return id;
    }

    private sealed class IdVisitor(Func<Guid, Guid> translate) : EntityVisitor
    {
        public override Guid TopicId(Guid id) => translate(id);
    }
}
