using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Federation.Core.RegionControl;
using Kernel.Ids;
using static Federation.Core.RegionControl.RegionCall;

namespace Federation.Core.TenantMoves;

/// <summary>Finds what a move from Apache Kafka would silently leave behind: hidden topics and groups, and streams groups.</summary>
internal static class LeftBehind
{
    /// <summary>The call that fails if there is something. A cluster's ACLs may change while a move copies.</summary>
    public static All Refuse(MoveRun run) =>
        Find(run.Machine.Image, run.Tenant, run.From, run.Move.SourceKind, static why => throw new IOException(why));

    /// <param name="refuse">Gets the reason, if there is something.</param>
    public static All Find(FederationImage image, TenantId tenant, string cluster, ClusterKind kind, Action<string> refuse)
    {
        return All.One(kind == ClusterKind.ApacheKafka ? Run() : []) with { Cluster = cluster };

        IEnumerable<RegionCall> Run()
        {
            var listing = new ClusterListing(tenant);
            var rights = new ClusterRights(listing, isImported: image.FindCluster(cluster)?.Owner is not null);
            yield return All.One(listing.Read().Concat(rights.Find()));
            if (rights.WhyHidden() is { } why)
            {
                refuse($"on {cluster}, {why}");
            }
            else if (listing.StreamsGroups() is { Count: > 0 } groups)
            {
                refuse($"gateways do not serve streams groups: {MovePlan.Named(groups)}. {ClusterListing.StreamsRemedy}");
            }
        }
    }
}
