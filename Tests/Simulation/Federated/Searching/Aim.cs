using Tests.Simulation.Federated.Operating;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Searching;

/// <summary>The features, faults and commands of one protocol. Few kinds meet far more often in a run than many do. Immutable.</summary>
/// <param name="Always">Each scenario has these.</param>
/// <param name="Often">Most scenarios have most of these features. A round has some of these faults, and of these commands.</param>
internal sealed record Aim(Enum[] Always, Enum[] Often)
{
    private Aim(string always, string often)
        : this(KindsOf(always), KindsOf(often))
    {
    }

    /// <summary>All features, faults and commands.</summary>
    public static IReadOnlyList<Enum> Kinds { get; } =
        [.. Enum.GetValues<Feature>().Cast<Enum>(), .. Enum.GetValues<Fault>().Cast<Enum>(), .. Enum.GetValues<Command>().Cast<Enum>()];

    /// <summary>Those that can be in a scenario of any aim.</summary>
    public static IReadOnlyList<Enum> UsualKinds { get; } = [.. Kinds.Where(static one => one is not Feature it || !it.IsOnlyOnRequest())];

    public static IReadOnlyList<Aim> Small { get; } =
    [
        // Moves of topics: without a fault, where more is promised, with faults, and on Apache Kafka.
        new("MoveTopic", "Transactions LongTransactions Groups ShareGroups OtherDefaults AppendTime DrainRegion"),
        new("", "Transactions Groups OtherDefaults SecondGateway SlowLinks ActiveActive MoveTopic DrainRegion CancelMove "
            + "KillMachine RestartMachine FreezeMachine CutRegion CutIncoming CutLink"),
        new("ApacheKafka", "Groups Bundle AppendTime SecondGateway MoveTopic MoveBundle FreezeMachine LateRequests WritesToMirror"),

        // Failovers by the operator: of records, of open transactions, and of a bundle.
        new("Failover SlowLinks", "Tiering Compaction Schemas ActiveActive MoveTopic KillRegion CutRegion"),
        new("Failover MoveTopic Transactions LongTransactions", "SlowLinks Tiering KillRegion CutRegion"),
        new("Bundle Failover SlowLinks", "MoveBundle AlterBundle KillRegion CutRegion EmptyDisks"),

        // Automatic failovers: while the operator changes the topic, and after a mirror has lost its disks.
        new("AutoFailover", "SlowLinks RpoZero RemoveMirror AddMirror ChangeFailover RemoveRegion KillRegion CutRegion"),
        new("AutoFailover OneMirror SlowLinks EmptyDisks KillRegion", ""),

        // Moves of tenants.
        new("MoveTenant", "Transactions Groups ShareGroups SlowCopies CleanUpTenant MoveTopic DirectWrites FreezeMachine"),
        new("LoseCluster", "Transactions Groups SlowCopies MoveTenant"),

        // Lost disks: of a cluster, of one broker, and of the ledger.
        new("OldDisks", "SlowLinks Groups ChangeSetting AddPartitions DeleteRecords DeleteTopic"),
        new("EmptyDisks", "SlowLinks Groups Bundle ChangeSetting DeleteRecords DeleteTopic KillRegion CutRegion"),
        new("ThreeBrokers", "Transactions SlowLinks Zones OldDiskOfOne EmptyDiskOfOne KillMachine FreezeMachine"),
        new("TwoReplicas OldDiskOfOne", "Transactions SlowLinks"),
        new("OldLedger", "ApacheKafka AppendTime MoveTopic MoveBundle DeleteTopic ChangeSetting"),

        // Shared topics: while their reader moves, and while their sharing or their home changes.
        new("SharedTopics SecondCluster SlowCopies MoveReader", "ShareGroups"),
        new("SharedTopics", "SecondCluster ShareGroups MoveReader MoveTopic Revoke GrantAgain KillMachine KillRegion"),

        new("Followers", "SwitchClients SwitchBack DrainClients Drill Failover KillRegion CutRegion FreezeMachine"),
    ];

    /// <summary>A large world. Its run costs as much as ten others.</summary>
    public static Aim Anything { get; } = new([], [.. UsualKinds]) { Rounds = [1, 2, 3] };

    /// <summary>A scenario has one of these numbers of rounds.</summary>
    public int[] Rounds { get; init; } = [1, 1, 1, 1, 2];

    /// <summary>Whether its scenarios have no other kinds, except those that these need.</summary>
    public bool IsExclusive { get; init; }

    /// <summary>An aim with exactly the named features, faults and commands, which are separated by spaces.</summary>
    public static Aim Focus(string names) => new(names, "") { IsExclusive = true };

    private static Enum[] KindsOf(string names) =>
    [
        .. names.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(static name => Kinds.FirstOrDefault(kind => $"{kind}" == name)
            ?? throw new ArgumentException($"{name} is unknown. The names for a focus are {string.Join(", ", Kinds)}")),
    ];
}
