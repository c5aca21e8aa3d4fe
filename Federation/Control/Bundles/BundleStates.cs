using Federation.Core.Bundles;
using Federation.Core.Homes;
using Kernel.Ids;
using Protocol.Contracts.Control;

namespace Federation.Control.Bundles;

/// <summary>Describes bundles for the API. Pure.</summary>
internal static class BundleStates
{
    public const string Ready = "ready";
    public const string AtRisk = "at-risk";

    /// <param name="topics">The descriptions of federated topics, by their names on the clusters.</param>
    /// <param name="clusters">The topics of the regions that have answered.</param>
    public static BundleResource Describe(
        FederationImage image, FederatedBundle bundle, IReadOnlyDictionary<string, TopicResource> topics, IReadOnlyDictionary<RegionId, IReadOnlyDictionary<string, int>> clusters)
    {
        var log = image.LogOf(bundle);
        BundleMember[] members =
        [
            .. image.MembersOf(bundle).Select(member => topics.GetValueOrDefault(member.ClusterName) is { } topic
                ? new BundleMember(member.Name, member.Partitions, topic.State, topic.Reason)
                : new(member.Name, member.Partitions, "creating", "it has just joined")),
            .. log.Mirrors.Prepend(log.Home).Where(clusters.ContainsKey).SelectMany(region => image.Unadopted(bundle, clusters[region])
                .Select(topic => new BundleMember(topic.Name, topic.Partitions, AtRisk, WhyAtRisk(image, bundle, region, topic)))),
        ];
        var worst = Array.Find(members, static member => member.State == "failed") ?? Array.Find(members, static member => member.State == AtRisk)
            ?? Array.Find(members, static member => member.State != Ready);
        return Describe(bundle, log, image.FailsOverByItself(log)) with
        {
            State = image.IsMoving(bundle) ? "moving" : worst?.State ?? Ready,
            Reason = image.IsMoving(bundle) ? $"{log.Move!.To} is taking it over" : worst is null ? null : worst.Name == log.Name ? worst.Reason : $"topic {worst.Name}: {worst.Reason}",
            Members = members,
            Warning = CutRules.WhyNoCut(log),
        };
    }

    /// <summary>A bundle that was just deleted.</summary>
    public static BundleResource DescribeDeleted(FederatedBundle bundle, FederatedTopic log) => Describe(bundle, log, log.IsLeased) with { State = "deleted" };

    private static BundleResource Describe(FederatedBundle bundle, FederatedTopic log, bool isAutomatic) => new()
    {
        Tenant = bundle.Tenant.Name,
        Name = bundle.Name,
        Prefix = bundle.Prefix,
        Topics = [.. bundle.Topics],
        Home = log.Home.Name,
        Mirrors = [.. log.Mirrors.Select(static mirror => mirror.Name)],
        Failover = log.Failover == FailoverMode.Manual ? "manual" : isAutomatic ? "auto" : "pending",
        State = Ready,
        Members = [],
    };

    private static string WhyAtRisk(FederationImage image, FederatedBundle bundle, RegionId region, (string Name, int Partitions) topic) =>
        region != image.LogOf(bundle).Home ? $"only {region} has it, which is not the home: it may have records that a failover has removed. Delete it with a Kafka client in {region}"
        : FederationLedger.Preview(image, image.AdoptionOf(bundle, topic.Name, topic.Partitions), default).Message is { } refusal ? $"only {region} has it: {refusal}"
        : $"only {region} has it, and it is not adopted yet";
}
