using Federation.Control.Groups;
using Federation.Core.Clusters;
using Federation.Core.Homes;
using Federation.Core.Importing;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Importing;

/// <summary>How an imported tenant gets a cluster of another region, and nothing of what that has. Pure.</summary>
internal sealed class MirrorClusterPlan
{
    /// <summary>Throws <see cref="RefusedException"/> if the cluster has names that would become the tenant's.</summary>
    /// <param name="isNew">Whether the tenant does not exist yet. Then a schema log with its name is left from another one.</param>
    public MirrorClusterPlan(FederatedCluster cluster, string tenant, bool isNew, ClusterContents contents)
    {
        var present = new ForeignNames(
            [.. contents.Topics.Where(static topic => !topic.IsReserved).Select(static topic => topic.Name)],
            [.. contents.Groups.Where(static group => !group.IsReserved).Select(static group => group.Name)]);
        var prefix = QualifiedName.PrefixOf(new TenantId(tenant));
        var topics = isNew ? contents.Topics.Select(static topic => topic.Name) : present.Topics;
        var taken = topics.Concat(present.Groups).FirstOrDefault(name => name.StartsWith(prefix, StringComparison.Ordinal));
        if (cluster.Owner is null && taken is not null)
        {
            throw RefusedException.Conflict(
                $"cluster {cluster.Name} has the topic or group {taken}. A mirror cluster must have none that begins with {prefix} "
                + $"If it is a mirror from an earlier import, delete it on {cluster.Name}: it is then copied again");
        }

        Command = new(cluster.Name, tenant, cluster.Foreign ?? present);
    }

    /// <summary>Repeating it changes nothing.</summary>
    public FederationCommand.AddMirrorCluster Command { get; }

    /// <summary>What the operator should know.</summary>
    /// <param name="image">The ledger before the import.</param>
    public IEnumerable<ImportRemark> Notes(FederationImage image, ImportPlan plan)
    {
        var (cluster, tenant, foreign) = (Command.Cluster, Command.Tenant, Command.Foreign);
        var needsMove = ImportRules.OriginOf(image, tenant) is not null
            && TenantPlacements.WhyNotOn(image, new(tenant), cluster) is not null;
        yield return new(
            [],
            $"On cluster {cluster}, the tenant's names have no prefix. The {foreign.Topics.Count} topic(s) and {foreign.Groups.Count} "
                + "group(s) that it had before are hidden from the tenant, and stay as they are.",
            needsMove ? $"The tenant lives on another cluster there until you run `fed tenant move {tenant} --to-cluster {cluster}`."
                : "Let only the federation's user write to the mirrors there.");
        string[] taken =
        [
            .. plan.Topics.Select(static topic => topic.Name).Intersect(foreign.Topics).Select(static name => $"topic {name}"),
            .. plan.Groups.Intersect(foreign.Groups).Select(static name => $"group {name}"),
        ];
        if (taken.Length > 0)
        {
            yield return new(
                taken,
                $"Cluster {cluster} has these names already, so the tenant's own ones get the prefix '{tenant}.' there.",
                "Clients of gateways do not notice that. A name is only plain if you delete it there before the import.");
        }
    }
}
