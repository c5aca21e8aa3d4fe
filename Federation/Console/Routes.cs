using Federation.WebConsole.Changes;
using Federation.WebConsole.Pages;
using Federation.WebConsole.Parts;
using Federation.WebConsole.Records;

namespace Federation.WebConsole;

/// <summary>The pages by their paths. Names are parameters of the query, because those of groups and subjects can have any characters.</summary>
internal static class Routes
{
    private static readonly Dictionary<string, Type> Pages = new(StringComparer.Ordinal)
    {
        ["/console"] = typeof(OverviewPage),
        ["/console/doctor"] = typeof(DoctorPage),
        ["/console/topics"] = typeof(TopicsPage),
        ["/console/topic"] = typeof(TopicPage),
        ["/console/shared-topics"] = typeof(SharedTopicsPage),
        ["/console/record"] = typeof(RecordPage),
        ["/console/bundles"] = typeof(BundlesPage),
        ["/console/bundle"] = typeof(BundlePage),
        ["/console/groups"] = typeof(GroupsPage),
        ["/console/group"] = typeof(GroupPage),
        ["/console/dead-letters"] = typeof(DeadLetterTopicsPage),
        ["/console/dead-letter-topic"] = typeof(DeadLettersPage),
        ["/console/schemas"] = typeof(SchemasPage),
        ["/console/schema"] = typeof(SchemaPage),
        ["/console/tenants"] = typeof(TenantsPage),
        ["/console/tenant"] = typeof(TenantPage),
        ["/console/usage"] = typeof(UsagePage),
        ["/console/regions"] = typeof(RegionsPage),
        ["/console/clusters"] = typeof(ClustersPage),
        ["/console/cluster"] = typeof(ClusterPage),
        ["/console/brokers"] = typeof(BrokersPage),
        ["/console/broker"] = typeof(BrokerPage),
        ["/console/failover"] = typeof(FailoverPage),
        ["/console/losses"] = typeof(LossesPage),
        ["/console/drills"] = typeof(DrillsPage),
        ["/console/drill"] = typeof(DrillPage),
        ["/console/audit"] = typeof(AuditPage),
        ["/console/sign-ins"] = typeof(SignInsPage),

        // The script loads these into a page.
        ["/console/part/notice"] = typeof(FederationNotice),
        ["/console/part/records"] = typeof(RecordScan),
        ["/console/part/onboarding"] = typeof(OnboardingSteps),
    };

    /// <summary>Null if there is no such page.</summary>
    public static Type? Find(string path) => Pages.GetValueOrDefault(path) ?? (ChangeList.Find(path) is null ? null : typeof(ChangePage));
}
