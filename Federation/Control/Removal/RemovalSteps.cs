using Federation.Control.Grants;
using Federation.Core.Grants;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Removal;

/// <summary>Describes a removal for the API, by comparing states of the ledger. Pure.</summary>
internal static class RemovalSteps
{
    /// <summary>The state of a step that the region has not finished.</summary>
    private const string Waiting = "waiting";

    /// <summary>The topics whose mirrors a command removes, if the region has any.</summary>
    public static IEnumerable<FederatedTopic> TopicsOf(FederationImage image, FederationCommand.OfRemoval command) => command switch
    {
        FederationCommand.RemoveMirror remove => (image.ActiveActive.GetValueOrDefault(QualifiedName.Of(remove.Tenant, remove.Name))?.AllNames() ?? [remove.Name])
            .Select(name => image.Topics.GetValueOrDefault(QualifiedName.Of(remove.Tenant, name))).OfType<FederatedTopic>(),
        FederationCommand.RemoveTenantRegion remove => image.Topics.Values.Where(topic => topic.Tenant.Name == remove.Tenant && !(remove.KeepsSchemaLog && topic.IsSchemaLog)),
        FederationCommand.RemoveRegion => image.Topics.Values,
        _ => [],
    };

    /// <summary>Whether the command gives up a region that does not answer.</summary>
    public static bool IsLost(FederationCommand.OfRemoval command) => command is FederationCommand.RemoveRegion { LocalTopics: null, AcceptsLoss: true };

    /// <param name="planned">The ledger if the command were executed on <paramref name="before"/>.</param>
    /// <param name="after">The ledger now; null for a plan.</param>
    public static RemovalResource Describe(FederationCommand.OfRemoval command, FederationImage before, FederationImage planned, FederationImage? after)
    {
        var (region, done) = (new RegionId(command.Region), after is null ? "planned" : "done");
        var steps = new List<RemovalStep>();
        if (command is FederationCommand.RemoveWriter writer && planned.Version > before.Version)
        {
            steps.Add(new("stop writes", writer.Tenant, writer.Name, done));
        }

        if (command is FederationCommand.RemoveTenantRegion { Tenant: var tenant } && !ReferenceEquals(before.Tenants.Find(tenant), planned.Tenants.Find(tenant)))
        {
            steps.Add(new("refuse clients", tenant, null, done));
        }

        foreach (var topic in TopicsOf(before, command))
        {
            if (topic.Replicas().Contains(region))
            {
                steps.Add(new("delete mirror", topic.Tenant.Name, topic.Name, after?.Topics.GetValueOrDefault(topic.ClusterName)?.FormerMirrorIn(region)?.State switch
                {
                    FormerMirrorState.Kept or FormerMirrorState.Deleting => Waiting,
                    FormerMirrorState.Abandoned => "abandoned",
                    _ => done,
                }));
            }

            if (IsLost(command) && LossRules.Open(topic).Any(report => report.Home!.Region == region))
            {
                steps.Add(new("close loss report", topic.Tenant.Name, topic.Name, done));
            }
        }

        if (command is FederationCommand.RemoveRegion && before.Regions.ContainsKey(region.Name))
        {
            steps.Add(new("remove region", null, null, after?.Regions.ContainsKey(region.Name) == true ? Waiting : done));
        }

        var grants = TopicsOf(before, command).SelectMany(topic => before.GrantsOf(topic.ClusterName));
        var readers = GrantResources.WarningsOfLoss(before, grants, region);
        return new(region.Name, [.. steps]) { Warnings = readers is [] ? null : readers };
    }
}
