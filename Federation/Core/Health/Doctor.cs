using Federation.Core.Consumers;
using Federation.Core.Homes;
using Federation.Core.Measurements;
using Kernel.Ids;

namespace Federation.Core.Health;

/// <summary>What a region has measured about the way in which it is used. Immutable.</summary>
public sealed record DoctorFacts(RegionId Region, FederationImage Image, ClusterSample Cluster)
{
    public IReadOnlyList<DiskForecast> Disks { get; init; } = [];

    public IReadOnlyList<HotPartition> Hot { get; init; } = [];

    public IReadOnlyList<WatchedProducer> Producers { get; init; } = [];

    public IReadOnlyList<GroupLag> Groups { get; init; } = [];

    /// <summary>The settings of the topics that have the policy max-retention.</summary>
    internal IReadOnlyList<TopicRetention> Retentions { get; init; } = [];

    /// <summary>Whether clients write to the topic on this region's cluster: it is the home, or the topic is not federated.</summary>
    public bool IsHomeOf(string clusterName) => Image.Topics.GetValueOrDefault(clusterName) is not { } topic || topic.Home == Region;
}

/// <summary>Finds the usual mistakes in how a region is used. `fed doctor` shows them with the findings of the health checks. They do not make a region degraded. Pure.</summary>
public static class Doctor
{
    /// <summary>The findings that an audience may see. The others are left out before the summary, which would count them.</summary>
    public static IReadOnlyList<Finding> Examine(DoctorFacts facts, Audience audience)
    {
        bool Sees(FindingSubject subject) => audience.Sees(subject, facts.Image);
        bool IsShown(string topic) => IsApplications(topic, facts.Image) && Sees(FindingSubject.Topic(topic));
        var groups = facts.Groups.Where(group => Sees(FindingSubject.Group(group.Name))).ToList();
        var findings = FindingSummary.Of(
        [
            .. facts.Producers.Where(producer => IsShown(producer.Topic)).SelectMany(ProducerChecks.Of),
            .. facts.Hot.Where(hot => IsShown(hot.Partition.Topic)).Select(ProducerChecks.Of),
            .. groups.SelectMany(group => ConsumerChecks.Of(group, facts)),
            .. facts.Retentions.Where(topic => IsShown(topic.Name)).Select(topic => PolicyChecks.Of(topic, facts.Image)).OfType<Finding>(),
            .. RedundancyChecks.Of([.. facts.Cluster.Topics.Values.Where(topic => IsShown(topic.Name) && facts.IsHomeOf(topic.Name))], facts, audience),

            // The health checks have the crash loops of all tenants, but only a summary of them.
            .. audience.Tenants is null ? CapacityChecks.Of(facts.Cluster.Brokers, facts.Disks) : groups.Select(GroupChecks.Of).OfType<Finding>(),
        ]);
        return [.. findings.Select(finding => finding with { Remedy = finding.Remedy + WhoCanRemedy(finding, audience) })];
    }

    /// <summary>
    /// What an audience may see of the findings of the health checks. Their words are for operators, and may quote brokers and name other topics. So a tenant's client only learns
    /// that its topic has a problem.
    /// </summary>
    public static IEnumerable<Finding> OfHealth(IEnumerable<Finding> findings, Audience audience, FederationImage image) => audience.Tenants is null ? findings
        : TenantFindings.For(findings.Where(static finding => finding.Code != FindingKind.GroupCrashLoop.Code), audience.Sees, image)
            .Select(finding => audience.Principal is null || finding.Subject.Split().Tenant is null ? finding
                : !audience.Sees(finding.Subject, image) ? null
                : finding with
                {
                    Evidence = $"the health checks report this problem for {Phrases.Named(finding.Subject)}",
                    Remedy = "Tell the federation's operators. `fed status` shows them the cause.",
                }).OfType<Finding>();

    /// <summary>
    /// The findings of all regions without repetitions. The offsets of a group are in all regions that have its topics, but its members are in one. So the others take a group
    /// that lags for one that has stopped.
    /// </summary>
    public static IEnumerable<Finding> Join(IEnumerable<Finding> findings)
    {
        FindingKind[] withMembers =
        [
            FindingKind.GroupStalled, FindingKind.GroupBlocked, FindingKind.GroupFallingBehind, FindingKind.GroupNeedsPartitions,
            FindingKind.GroupCrashLoop,
        ];
        var all = findings.DistinctBy(static finding => finding.Code == FindingKind.RecordsDeletedUnread.Code ? finding with { Region = null } : finding).ToList();
        var consumed = all.Where(finding => withMembers.Any(kind => kind.Code == finding.Code)).Select(static finding => finding.Subject).ToHashSet();
        return all.Where(finding => finding.Code != FindingKind.GroupStopped.Code || finding.More > 0 || !consumed.Contains(finding.Subject));
    }

    /// <summary>Whether an application has chosen the topic and its settings. The cluster and the federation create the others.</summary>
    public static bool IsApplications(string clusterName, FederationImage image) => QualifiedName.Parse(clusterName) is var (tenant, name)
        && name != FederatedTopic.SchemaLogName && !Tenancy.TenantNames.IsInternalTopic(name) && !TopicFork.IsNameOfFork(name)
        && !image.Leaving.ContainsKey(clusterName) && image.Tenants.Find(tenant) is { State: not Tenancy.Accounts.TenantState.Deleted };

    /// <summary>A further sentence if the audience may not run the remedy's commands; else empty.</summary>
    private static string WhoCanRemedy(Finding finding, Audience audience) =>
        audience.Tenants is not null && (finding.Code == FindingKind.TopicOneReplica.Code || finding.Code == FindingKind.ClusterOneBroker.Code)
            ? " Only an operator of the whole federation can do that."
        : audience.Principal is not null && finding.Code != FindingKind.HotKey.Code && finding.Remedy.Contains("`fed ", StringComparison.Ordinal)
            ? " `fed` needs an operator's token for that, not a credential."
        : "";
}
