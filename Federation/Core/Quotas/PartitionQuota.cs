using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;

namespace Federation.Core.Quotas;

/// <summary>The limits for the numbers of a tenant's topics and partitions. Replicas in other regions do not count. Pure.</summary>
public static class PartitionQuota
{
    private const string Dimension = "partitions";
    private const string TopicsDimension = "topics";

    /// <summary>The most partitions that a tenant may have; null if there is no limit.</summary>
    public static long? LimitOf(FederationImage image, string tenant) => LimitOf(image, tenant, Dimension);

    /// <summary>The most topics that a tenant may have; null if there is no limit.</summary>
    public static long? TopicLimitOf(FederationImage image, string tenant) => LimitOf(image, tenant, TopicsDimension);

    /// <summary>The topics whose partitions count in a region, by their names on the cluster: those that the cluster has, and all federated ones.</summary>
    /// <param name="isCounted">Whether a tenant's topics are counted.</param>
    /// <param name="present">The topics of these tenants that the cluster has.</param>
    public static Dictionary<string, int> TopicsOf(FederationImage image, Func<string, bool> isCounted, IEnumerable<(string Name, int Partitions)> present)
    {
        var topics = image.Topics.Values.Where(topic => isCounted(topic.Tenant.Name) && !topic.IsCommitLog)
            .ToDictionary(static topic => topic.ClusterName, static topic => topic.Partitions, StringComparer.Ordinal);
        foreach (var (name, partitions) in present.Where(topic => image.Topics.GetValueOrDefault(topic.Name) is not { IsCommitLog: true }))
        {
            topics[name] = Math.Max(topics.GetValueOrDefault(name), partitions);
        }

        return topics;
    }

    /// <summary>The reason why a tenant cannot have more partitions; null if it can.</summary>
    public static string? WhyRefused(string tenant, long limit, long used, long more) => WhyRefused(tenant, limit, used, more, "partition(s)", Dimension);

    /// <summary>The reason why a tenant cannot have more topics; null if it can.</summary>
    public static string? WhyTopicsRefused(string tenant, long limit, long used, long more) => WhyRefused(tenant, limit, used, more, "topic(s)", TopicsDimension);

    /// <summary>Refuses a decision that gives a tenant too many topics or partitions. The ledger knows only federated topics; gateways also count the others.</summary>
    internal static Decision<FederationRecord, FederationReply> Check(FederationImage image, Decision<FederationRecord, FederationReply> decision)
    {
        var (tenant, more, topics) = ("", 0L, 0);
        foreach (var record in decision.Records)
        {
            // The schema registry creates its log itself, and does not work without it. Neither does a bundle.
            if (record is FederationRecord.TopicCreated { Name: not FederatedTopic.SchemaLogName } created && !Bundles.FederatedBundle.IsLog(created.Name))
            {
                (tenant, more, topics) = (created.Tenant, more + created.Partitions, topics + 1);
            }
            else if (record is FederationRecord.PartitionsAdded added)
            {
                (tenant, more) = (added.Tenant, more + added.Partitions - image.Topics[QualifiedName.Of(added.Tenant, added.Name)].Partitions);
            }
        }

        // A topic that is replaced does not count.
        var names = decision.Records.OfType<FederationRecord.TopicCreated>().Select(static created => created.Name);
        var present = image.TopicsOf(new(tenant)).Where(topic => !topic.IsCommitLog && !names.Contains(topic.Name));
        var why = topics > 0 && TopicLimitOf(image, tenant) is { } most ? WhyTopicsRefused(tenant, most, present.Count(), topics) : null;
        why ??= more > 0 && LimitOf(image, tenant) is { } limit ? WhyRefused(tenant, limit, present.Sum(static topic => (long)topic.Partitions), more) : null;
        return why is null ? decision : new([], FederationReply.Refused(FederationError.Invalid, why));
    }

    private static long? LimitOf(FederationImage image, string tenant, string dimension) => image.Quotas.GetValueOrDefault(FederatedQuota.KeyOf(tenant, "", "", dimension))?.Rate;

    private static string? WhyRefused(string tenant, long limit, long used, long more, string what, string dimension) =>
        used + more <= limit ? null : $"Tenant {tenant} has {used} {what} and its quota is {limit}: it cannot have {more} more. {FederatedQuota.HowToChange(tenant, dimension)}";
}
