using Federation.Core.Bundles;
using Federation.Core.Homes;
using Federation.Core.Tenancy.Accounts;
using Decision = Kernel.Machines.Decision<Federation.Core.Homes.FederationRecord, Federation.Core.Homes.FederationReply>;

namespace Federation.Core.Tenancy.Policies;

/// <summary>The policy data-regions: no other region gets a home or a mirror of the tenant's topics. Pure.</summary>
internal static class DataRegions
{
    /// <summary>The tenant's rule; null if it has none.</summary>
    public static string? Of(TenantAccount? account) => account?.Policies.GetValueOrDefault("")?.DataRegions;

    public static bool Allow(TenantAccount? account, string region) => Of(account) is not { } rule || rule.Split(',').Contains(region);

    /// <summary>Why a region may not store the tenant's data; null if it may.</summary>
    public static string? WhyRefused(TenantAccount? account, string region) => Allow(account, region) ? null
        : $"tenant {account!.Id} may store no data in {region}, because of its policy {TopicPolicy.DataRegionsRule}={Of(account)}";

    /// <summary>Refuses a decision that breaks the rule. This looks at the records, so that it covers every command.</summary>
    public static Decision Check(FederationImage image, FederationCommand command, Decision decision)
    {
        // These report what clusters have done already, or find the last copy of a record (N7).
        if (command is FederationCommand.OfMove and not (FederationCommand.MoveTopic or FederationCommand.FailOverTopic))
        {
            return decision;
        }

        foreach (var (tenant, regions) in decision.Records.Select(record => PlacesOf(record, command)))
        {
            if (regions.Select(region => WhyRefused(image.Tenants.Find(tenant), region)).OfType<string>().FirstOrDefault() is { } why)
            {
                // A drain joins the reasons of many topics.
                var subject = command is FederationCommand.OfMove move ? $"{NameOf(image, move)} stays: " : "";
                return new([], FederationReply.Refused(FederationError.Conflict, subject + why));
            }
        }

        return decision;
    }

    private static string NameOf(FederationImage image, FederationCommand.OfMove move) =>
        image.BundleOfTopic(move.Tenant, move.Name) is { } bundle ? $"bundle {bundle.Name}" : $"topic {move.Name}";

    private static (string Tenant, IEnumerable<string> Regions) PlacesOf(FederationRecord record, FederationCommand command) =>
        record switch
        {
            // A topic that is elsewhere already needs a mirror before it can leave.
            FederationRecord.TopicCreated topic when command is FederationCommand.CreateTopic { ExistsInHome: true } =>
                (topic.Tenant, topic.Mirrors),
            FederationRecord.TopicCreated topic => (topic.Tenant, topic.Mirrors.Prepend(topic.Home)),
            FederationRecord.MirrorAdded mirror => (mirror.Tenant, [mirror.Region]),
            FederationRecord.RegionsJoined when command is FederationCommand.AddWriters add => (add.Tenant, add.Regions),
            FederationRecord.MoveBegun move => (move.Tenant, [move.To]),
            FederationRecord.HomeMoved move => (move.Tenant, [move.Home]),
            FederationRecord.DrillBegun drill => (drill.Tenant, [drill.Drill.To, drill.Drill.Lost]),
            FederationRecord.ClusterImported cluster => (cluster.Tenant, [cluster.Region]),
            _ => ("", []),
        };
}
