namespace Tests.Simulation.Federated.Scenarios;

internal enum Feature
{
    // A scenario's clusters show these.
    ThreeRegions,
    ThreeBrokers,
    TwoReplicas,
    SecondCluster,
    ApacheKafka,

    Transactions,
    Bundle,
    Groups,
    ShareGroups,
    Compaction,
    Tiering,
    RpoZero,
    AutoFailover,
    OtherDefaults,
    SkewedClocks,
    LongTransactions,
    SecondGateway,
    AppendTime,
    Deletions,
    Schemas,
    SecondLink,
    Followers,
    Zones,
    Policies,
    SharedTopics,
    SlowLinks,

    // A scenario has these only if its aim names them.
    SlowCopies,

    /// <summary>Two regions write to one topic under the same name.</summary>
    ActiveActive,

    /// <summary>`orders` begins with one mirror, also in three regions.</summary>
    OneMirror,

    /// <summary>Old disks are from before the first round.</summary>
    OlderDisks,

    /// <summary>Brokers of Apache Kafka lose their disks too.</summary>
    KafkaDisks,

    /// <summary>A round with a restored ledger has further faults.</summary>
    FaultsBesideOldLedger,
}

internal static class FeatureKinds
{
    public static bool IsOfMachines(this Feature feature) => feature <= Feature.ApacheKafka;

    public static bool IsOnlyOnRequest(this Feature feature) => feature >= Feature.SlowCopies;
}
