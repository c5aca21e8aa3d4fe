using Federation.Core.Homes;
using Kernel.Ids;
using static Federation.Core.Health.Phrases;

namespace Federation.Core.Health;

/// <summary>How long a topic keeps its records.</summary>
/// <param name="Name">Its name on the cluster.</param>
/// <param name="KeptMs">Negative if their age never deletes them.</param>
internal sealed record TopicRetention(string Name, long KeptMs, bool IsCompacted);

/// <summary>Finds the topics that keep records longer than their policy allows. An operator decides whether records are deleted.</summary>
internal static class PolicyChecks
{
    /// <summary>The rule max-retention of a topic, in milliseconds; null if it has none.</summary>
    public static long? MaxRetentionOf(string clusterName, FederationImage image)
    {
        var (tenant, name) = QualifiedName.Parse(clusterName);
        return image.Tenants.Find(tenant)?.PolicyOf(name, ActiveActiveTopic.WholeOf(image, new(tenant), name)).MaxRetentionMs;
    }

    public static Finding? Of(TopicRetention topic, FederationImage image)
    {
        var (clusterName, keptMs, isCompacted) = topic;
        if (MaxRetentionOf(clusterName, image) is not { } most || (keptMs >= 0 && keptMs <= most))
        {
            return null;
        }

        var (subject, (tenant, name)) = (FindingSubject.Topic(clusterName), QualifiedName.Parse(clusterName));
        var what = isCompacted ? "is compacted, and keeps the last record of each key" : "keeps records";
        return FindingKind.RetentionAbovePolicy.About(
            subject,
            $"{Named(subject)} {what} for {(keptMs < 0 ? "ever" : Roughly(keptMs / 1000.0))}, "
            + $"although its policy max-retention allows {Roughly(most / 1000.0)}",
            $"If its older records may be deleted, set {(isCompacted ? "cleanup.policy=compact,delete and " : "")}retention.ms={most}. "
            + $"Otherwise, an operator of the whole federation runs `fed policy set {tenant}/{name} max-retention=any`.");
    }
}
