using Consensus;
using Kernel.Machines;

namespace Tests.Simulation.Consensus;

/// <summary>
/// The kinds of faults in one run, and how often they happen. Every seed draws its own mix and leaves some kinds out, because a fault that is always there hides
/// the bugs that only show without it.
/// </summary>
internal sealed record Swarm
{
    public int Voters { get; init; } = 3;
    public int Observers { get; init; }
    public double Loss { get; init; }
    public double Duplicates { get; init; }
    public int MaxDelayMs { get; init; } = 5;
    public int MaxDiskMs { get; init; } = 3;

    /// <summary>Mean time between two crashes in milliseconds; 0: no crashes. The same holds for the other properties that end in EveryMs.</summary>
    public int CrashEveryMs { get; init; }
    public int PartitionEveryMs { get; init; }
    public int PauseEveryMs { get; init; }
    public int FullDiskEveryMs { get; init; }
    public int LostDiskEveryMs { get; init; }
    public int VoterChangeEveryMs { get; init; }
    public int SnapshotEveryMs { get; init; }
    public int ProposalEveryMs { get; init; } = 30;

    /// <summary>A crash may come between two effects of one step.</summary>
    public bool CrashesWithinSteps { get; init; }

    /// <summary>How long faults go on before everything heals.</summary>
    public int FaultsMs { get; init; } = 5000;

    /// <summary>Each node has the two before it as relays.</summary>
    public bool IsDistant { get; init; }

    public PlantedBug Planted { get; init; }

    /// <summary>A planted bug of the simulated network: every pre-vote is granted, as if replicas started a new epoch without asking.</summary>
    public bool SkipsPreVotes { get; init; }

    public static Swarm Draw(Prng random, PlantedBug planted)
    {
        int[] sizes = [3, 3, 3, 1, 2, 4, 5, 5];
        return new Swarm
        {
            Voters = sizes[random.Next(sizes.Length)],
            Observers = random.Next(3),
            Loss = One(random, 0, 0, 0.02, 0.1, 0.3),
            Duplicates = One(random, 0, 0, 0.05, 0.5),
            MaxDelayMs = (int)One(random, 1, 5, 20, 100),
            MaxDiskMs = (int)One(random, 0, 3, 3, 30),
            CrashEveryMs = (int)One(random, 0, 200, 500, 1500),
            PartitionEveryMs = (int)One(random, 0, 200, 500, 1500),
            PauseEveryMs = (int)One(random, 0, 0, 500),
            FullDiskEveryMs = (int)One(random, 0, 0, 0, 700),
            LostDiskEveryMs = (int)One(random, 0, 0, 1000),
            VoterChangeEveryMs = (int)One(random, 0, 0, 100, 400),
            SnapshotEveryMs = (int)One(random, 0, 100, 400),
            ProposalEveryMs = (int)One(random, 5, 30, 30, 200),
            CrashesWithinSteps = random.Chance(0.5),
            Planted = planted,
        };
    }

    private static double One(Prng random, params ReadOnlySpan<double> choices) => choices[random.Next(choices.Length)];
}
