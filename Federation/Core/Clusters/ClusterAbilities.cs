using Federation.Core.Homes;

namespace Federation.Core.Clusters;

/// <summary>A guarantee that needs the help of a cluster's brokers.</summary>
public enum Guarantee
{
    EqualBytes,
    FencingAtBroker,
    Forks,
    ConsistentCut,
    BoundedLoss,
    AutomaticFailover,
}

/// <summary>
/// What a kind of cluster can do. Commands read it before they act. docs/reference/apache-kafka.md has the same as a table. Immutable.
/// </summary>
public sealed class ClusterAbilities
{
    private static readonly ClusterAbilities Own = new([]);

    private static readonly ClusterAbilities OfKafka = new(new()
    {
        [Guarantee.EqualBytes] = "Apache Kafka gets the same committed records at the same offsets, but in other batches, and without open "
            + "and aborted transactions",
        [Guarantee.FencingAtBroker] = "Apache Kafka cannot refuse writes to a mirror or a former home, so all clients must write through gateways",
        [Guarantee.Forks] = "Apache Kafka cannot truncate a log, so a region with records that the home lacks follows again only after `fed moves discard`",
        [Guarantee.ConsistentCut] = "with Apache Kafka, a bundle's failover is not atomic: the new home may have parts of its last "
            + "transactions, and its groups may repeat or skip their input. Planned moves are exact",
    });

    private readonly Dictionary<Guarantee, string> _missing;

    private ClusterAbilities(Dictionary<Guarantee, string> missing) => _missing = missing;

    public static ClusterAbilities Of(ClusterKind kind) => kind == ClusterKind.ApacheKafka ? OfKafka : Own;

    /// <summary>Why the cluster cannot give a guarantee, for operators; null if it can.</summary>
    public string? WhyNot(Guarantee guarantee) => _missing.GetValueOrDefault(guarantee);

    /// <summary>Why the cluster can be neither the home nor a mirror of a topic; null if it can.</summary>
    /// <param name="isInBundle">Whether the topic belongs to a bundle.</param>
    public string? WhyNoReplica(FederatedTopic topic, bool isInBundle) =>
        this == OfKafka && (isInBundle || topic.IsCommitLog) && Bundles.CutRules.ReliesOnCut(topic) ? Bundles.CutRules.NeedsCut : null;
}
