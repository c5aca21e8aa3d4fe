using Federation.Core.Clusters;
using Federation.Core.Homes;

namespace Federation.Core.Bundles;

/// <summary>
/// Decides which bundles have a consistent cut. Apache Kafka neither writes a commit log nor truncates. So there, a bundle's members move
/// together, but fail over as other topics do, and the link copies all offsets of its groups. Pure.
/// </summary>
internal static class CutRules
{
    public const string NeedsCut =
        "a bundle has rpo.max and automatic failover only with a consistent cut, which needs Federation's own brokers in all its regions";

    /// <summary>Whether a commit log has all transactions of its bundle, and each of its regions can truncate.</summary>
    public static bool HasCut(this FederatedTopic log) =>
        !log.IsRebuilt && !log.KafkaReplicas.Any(replica => log.HasReplicaIn(replica.Region));

    /// <summary>The bundle of a topic if that has a consistent cut; otherwise null.</summary>
    public static FederatedBundle? CutBundleOf(this FederationImage image, FederatedTopic topic) =>
        image.BundleOf(topic) is { } bundle && image.LogOf(bundle).HasCut() ? bundle : null;

    /// <summary>Whether a member would promise more than a bundle without a cut can keep.</summary>
    public static bool ReliesOnCut(FederatedTopic member) => member.Failover == FailoverMode.Auto || RpoRules.Applies(member.Configs);

    /// <summary>Why a topic cannot have its settings and its failover mode in its bundle; null if it can, or is in none.</summary>
    public static string? WhyRefused(FederationImage image, FederatedTopic topic) =>
        ReliesOnCut(topic) && image.BundleOf(topic) is { } bundle && WhyNoCut(image.LogOf(bundle)) is { } why ? $"{NeedsCut}: {why}" : null;

    /// <summary>What operators have to know about a bundle without a cut; null if it has one.</summary>
    public static string? WhyNoCut(FederatedTopic log)
    {
        if (log.KafkaReplicas.Any(replica => log.HasReplicaIn(replica.Region)))
        {
            return ClusterAbilities.Of(ClusterKind.ApacheKafka).WhyNot(Guarantee.ConsistentCut);
        }

        return log.HasCut() ? null : "the bundle has been on Apache Kafka, so its failover is not atomic. To change that, run "
            + "`fed bundle delete`, which keeps its topics, and create it again";
    }
}
