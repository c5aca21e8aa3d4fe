using Federation.Core.Homes;
using Kernel.Machines;
using Tests.Simulation.Federated.Operating;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Searching;

/// <summary>Draws the scenario of a seed: first its rounds, and then a world that has what they need and little else.</summary>
internal sealed class ScenarioDraw
{
    private const int MaxPerRound = 3;
    private const double LargeWorldChance = 0.01;
    private const double OtherFeatureChance = 0.6;
    private const double OtherActionChance = 0.12;

    private readonly Prng _random;
    private readonly Aim _aim;
    private readonly Func<string, int> _countOf;

    private ScenarioDraw(Prng random, Aim aim, Func<string, int> countOf) => (_random, _aim, _countOf) = (random, aim, countOf);

    /// <param name="focus">Null lets the seed choose the aim.</param>
    /// <param name="countOf">See <see cref="Coverage.CountOf"/>. It prefers what earlier runs have had less often.</param>
    public static Scenario Of(ulong seed, Aim? focus, Func<string, int> countOf)
    {
        var random = new Prng(seed);

        // The aims take turns, so that a short series has each of them.
        var aim = focus ?? (random.Chance(LargeWorldChance) ? Aim.Anything : Aim.Small[(int)(seed % (ulong)Aim.Small.Count)]);
        return new ScenarioDraw(random, aim, countOf).Draw(seed);
    }

    /// <summary>The feature without which a fault, a command or another feature has no effect.</summary>
    private static Feature? NeedOf(Enum kind) => kind switch
    {
        Feature.AutoFailover or Command.RemoveMirror or Command.RemoveRegion or Command.ChangeFailover => Feature.ThreeRegions,
        Feature.TwoReplicas or Fault.EmptyDiskOfOne or Fault.OldDiskOfOne => Feature.ThreeBrokers,
        Feature.KafkaDisks or Fault.LateRequests or Fault.WritesToMirror => Feature.ApacheKafka,
        Fault.DirectWrites or Command.MoveTenant => Feature.SecondCluster,
        Command.MoveBundle or Command.AlterBundle => Feature.Bundle,
        Command.DeleteRecords or Command.DeleteTopic => Feature.Deletions,
        Command.MoveReader or Command.Revoke => Feature.SharedTopics,
        Command and >= Command.SwitchClients => Feature.Followers,
        _ => null,
    };

    /// <summary>The features with which a fault is impossible.</summary>
    private static Feature[] ObstaclesOf(Fault fault) => fault switch
    {
        Fault.OldLedger => [Feature.ThreeRegions, Feature.SecondCluster],
        Fault.LoseCluster => [Feature.ApacheKafka],
        Fault.DirectWrites => [Feature.ThreeBrokers],
        Fault.WritesToMirror => [Feature.Transactions, Feature.Compaction],
        _ => [],
    };

    /// <summary>The command that has to come before another one.</summary>
    private static Command? ForerunnerOf(Command command) => command switch
    {
        Command.CleanUpTenant => Command.MoveTenant,
        Command.AddMirror => Command.RemoveMirror,
        Command.GrantAgain => Command.Revoke,
        Command.SwitchBack => Command.SwitchClients,
        _ => null,
    };

    /// <summary>The step that ends the work of a command which returns earlier; null for other commands.</summary>
    private static string? EndOf(Command? command) => command switch
    {
        Command.Failover => nameof(FederationRecord.ReplicaRejoined),
        Command.MoveTenant or Command.MoveReader => nameof(FederationRecord.TenantMoveEnded),
        _ => null,
    };

    private Scenario Draw(ulong seed)
    {
        // A further feature costs less than a further run. But one can hide the failure of another, so some scenarios have few.
        var density = _aim == Aim.Anything ? 0.5 : _random.Pick([0.4, 0.9, 0.9]);
        var often = _aim.Often.OfType<Feature>().Where(_ => _random.Chance(density));
        var features = _aim.Always.OfType<Feature>().Concat(often).ToHashSet();
        var rounds = Enumerable.Range(0, _random.Pick(_aim.Rounds)).Select(_ => DrawRound(features)).ToList();

        // Only a cluster to which the tenant has moved can be lost.
        if (rounds.Exists(static round => round.Faults.Any(static fault => fault.Kind == Fault.LoseCluster)))
        {
            rounds = [new([], [new(Command.MoveTenant) { Seed = NextSeed() }]), .. rounds.TakeLast(Math.Max(1, rounds.Count - 1))];
        }

        var faults = rounds.SelectMany(static round => round.Faults).Select(static fault => fault.Kind).ToList();
        var commands = rounds.SelectMany(static round => round.Commands).Select(static command => (Enum)command.Kind).ToList();
        if (!_aim.IsExclusive && _random.Chance(OtherFeatureChance))
        {
            features.Add(DrawNewPartner([.. commands, .. features.Cast<Enum>()]));
        }

        features.UnionWith([.. faults.Cast<Enum>().Concat(commands).Concat(features.Cast<Enum>()).Select(NeedOf).OfType<Feature>()]);
        features.ExceptWith(faults.Where(fault => _aim != Aim.Anything).SelectMany(ObstaclesOf).Except(_aim.Always.OfType<Feature>()));
        if (!features.Contains(Feature.ThreeRegions))
        {
            features.Remove(Feature.AutoFailover);
        }

        // If the operator has to bring the metadata back from one broker, the partitions without a replica there need unclean elections.
        if (!_aim.IsExclusive && faults.Contains(Fault.OldDiskOfOne) && faults.Exists(static fault => fault <= Fault.FreezeMachine))
        {
            features.Remove(Feature.TwoReplicas);
        }

        List<Feature> listed = [];
        foreach (var feature in _random.Shuffle(features.Order()).Where(static feature => !feature.IsOfMachines()))
        {
            listed.AddRange(listed.TrueForAll(other => Plan.CanCombine(feature, other)) ? [feature] : []);
        }

        // The only region with the ledger cannot be failed over.
        string[] regions = features.Contains(Feature.ThreeRegions) ? ["eu", "us", "ap"] : ["eu", "us"];
        var mayBeKeeper = !_aim.Always.Contains(Command.Failover) && _random.Chance(0.3);
        var home = regions.Length > 2 ? _random.Pick(regions) : regions[mayBeKeeper ? 0 : 1];
        var needsKafkaMirror = faults.Exists(static fault => fault is Fault.LateRequests or Fault.WritesToMirror);
        var clusters = DrawClusters(regions, home, features, needsKafkaMirror);
        return new(seed, home, _random.Pick([20, 50, 100]), clusters, [.. listed.Order()], rounds);
    }

    /// <summary>Of some features, it takes the one with the rarest pair among these features and commands.</summary>
    private Feature DrawNewPartner(List<Enum> kinds) => _random.Shuffle(Aim.UsualKinds.OfType<Feature>()).Take(4)
        .MinBy(feature => kinds.Append(feature).Min(kind => _countOf(Coverage.KeyOf(kind, feature))));

    private List<ClusterPlan> DrawClusters(string[] regions, string home, HashSet<Feature> features, bool needsKafkaMirror)
    {
        string MostlyHome() => _random.Chance(0.5) ? home : _random.Pick(regions);
        var clusters = regions.Select(static region => new ClusterPlan(region, region, Brokers: 1, Replicas: 1, IsKafka: false)).ToList();
        if (features.Contains(Feature.SecondCluster) && MostlyHome() is var shared)
        {
            clusters.Add(clusters[0] with { Name = $"{shared}-b", Region = shared });
        }

        var large = !features.Contains(Feature.ThreeBrokers) ? null : _random.Chance(0.7) ? home : _random.Pick(clusters).Name;
        var kafka = _random.Pick(clusters.Where(one => !needsKafkaMirror || (one.Name == one.Region && one.Region != home)));
        return clusters.ConvertAll(one => one with
        {
            Brokers = one.Name == large ? 3 : 1,
            Replicas = one.Name != large ? 1 : features.Contains(Feature.TwoReplicas) ? 2 : 3,
            IsKafka = features.Contains(Feature.ApacheKafka) && (one == kafka || _random.Chance(0.3)),
        });
    }

    private PlannedRound DrawRound(HashSet<Feature> features)
    {
        var commandKinds = DrawCommandKinds();
        var faultKinds = DrawFaultKinds(commandKinds);
        var hasLongJob = features.Contains(Feature.LongTransactions) && features.Overlaps([Feature.Transactions, Feature.Bundle]);
        var commands = commandKinds.Select((kind, at) => DrawCommand(kind, at > 0 ? commandKinds[at - 1] : null, faultKinds, hasLongJob));
        var round = new PlannedRound([], [.. commands]);
        foreach (var kind in faultKinds)
        {
            var fault = DrawFault(kind, round, isLast: kind == faultKinds[^1]);
            round = round with { Faults = [.. round.Faults, AimAtStep(fault, StepsFor(round, hasLongJob))] };
        }

        return round;
    }

    private List<T> DrawKinds<T>(int[] counts)
    {
        var always = _aim.Always.OfType<T>().ToList();
        var often = _random.Shuffle(_aim.Often.OfType<T>()).Take(_random.Pick(always.Count == 0 ? counts : [0, 1, 1]));
        var other = _random.Shuffle(Aim.UsualKinds.OfType<T>()).Take(!_aim.IsExclusive && _random.Chance(OtherActionChance) ? 1 : 0);
        return [.. _random.Shuffle(always.Union(often).Union(other)).Take(MaxPerRound)];
    }

    private List<Command> DrawCommandKinds()
    {
        var drawn = DrawKinds<Command>([1, 2, 2, 3]);
        var kinds = drawn.SelectMany(static kind => ForerunnerOf(kind) is { } other ? [other, kind] : new[] { kind }).Distinct().ToList();

        // Mostly, the other commands meet what a failover has left behind.
        if (kinds.Contains(Command.Failover) && _random.Chance(0.8))
        {
            return [.. kinds.OrderBy(static kind => kind != Command.Failover)];
        }

        // A further move comes back while the last one has still left something behind.
        var move = kinds.FindIndex(IsMove);
        while (move >= 0 && kinds.Count < MaxPerRound && _random.Chance(0.7))
        {
            kinds.Insert(move, kinds[move]);
        }

        return kinds;

        static bool IsMove(Command kind) => kind is Command.MoveTopic or Command.MoveBundle or Command.MoveTenant or Command.MoveReader;
    }

    private List<Fault> DrawFaultKinds(List<Command> commands)
    {
        // A round loses disks only once, and a restored ledger has no other fault beside it.
        var kinds = DrawKinds<Fault>([1, 1, 2]).OrderBy(kind => !_aim.Always.Contains(kind))
            .DistinctBy(static kind => kind >= Fault.EmptyDisks ? Fault.EmptyDisks : kind).ToList();
        if (kinds.Contains(Fault.OldLedger) && !_aim.Always.Contains(Feature.FaultsBesideOldLedger))
        {
            kinds = kinds[0] == Fault.OldLedger ? [Fault.OldLedger] : [.. kinds.Except([Fault.OldLedger])];
        }

        if (commands.Contains(Command.Failover))
        {
            return kinds.Count == 0 ? [Fault.KillRegion] : kinds;
        }

        // Without a fault, clients can rely on more.
        if (commands.Count > 0 && !_aim.Always.OfType<Fault>().Any() && _random.Chance(0.25))
        {
            return [];
        }

        // Mostly, a disk is lost first, and the other faults meet its repair.
        return _random.Chance(0.8) ? [.. kinds.OrderBy(static kind => kind < Fault.EmptyDisks)] : kinds;
    }

    private PlannedCommand DrawCommand(Command kind, Command? previous, List<Fault> faults, bool hasLongJob)
    {
        var at = kind switch
        {
            Command.Failover => ProtocolSteps.FaultBegun,
            Command.CleanUpTenant => EndOf(Command.MoveTenant),

            // A restored ledger forgets what has happened since its fault began.
            _ when faults is [Fault.OldLedger, ..] => _random.Chance(0.8) ? ProtocolSteps.FaultBegun : null,
            _ when EndOf(previous) is { } end && _random.Chance(0.8) => end,
            _ when hasLongJob && previous is null && _random.Chance(0.7) => ProtocolSteps.LongTransaction,
            _ when faults.Count > 0 && _random.Chance(0.15) => _random.Pick([ProtocolSteps.FaultBegun, ProtocolSteps.FaultEnded]),
            _ => null,
        };
        return new(kind) { At = at, AfterMs = _random.Next(at is null && previous is null ? 4_000 : 2_000), Seed = NextSeed() };
    }

    /// <param name="round">Its commands, and its earlier faults.</param>
    private PlannedFault DrawFault(Fault kind, PlannedRound round, bool isLast)
    {
        var isFailedOver = round.Faults.Count == 0 && round.Commands.Any(static command => command.Kind == Command.Failover);
        var failsOverByItself = _aim.Always.Contains(Feature.AutoFailover);
        var homeChance = round.Faults switch
        {
            _ when isFailedOver => 1,
            _ when failsOverByItself => isLast ? 0.85 : 0.15,

            // Two faults do most harm to different replicas.
            [.., var previous] => previous.In == Place.Home ? 0.2 : 0.8,
            _ => 0.7,
        };
        Place[] mirrors = _aim.Always.Contains(Feature.OneMirror) ? [Place.Mirror] : [Place.Mirror, Place.OtherMirror];
        var place = _random.Chance(homeChance) ? Place.Home : _random.Pick(mirrors);
        int[] durationsMs = place switch
        {
            _ when isFailedOver => [4_000, 4_000, 4_000, 12_000],

            // Long enough for its lease to end.
            Place.Home when failsOverByItself => [12_000, 12_000, 25_000],
            _ => [500, 500, 500, 500, 4_000, 4_000, 4_000, 4_000, 12_000, 12_000, 25_000],
        };
        return new(kind, place, _random.Pick(durationsMs)) { AfterMs = _random.Next(8_000), Seed = NextSeed() };
    }

    /// <summary>The steps at which the next fault of a round can begin.</summary>
    private List<string> StepsFor(PlannedRound round, bool hasLongJob)
    {
        if (round.Faults.Count > 0)
        {
            var steps = round.Commands.SelectMany(static one => ProtocolSteps.Of(one.Kind)).ToList();
            var meetsRepair = round.Faults[0].Kind >= Fault.EmptyDisks && _random.Chance(0.6);
            List<string> ofFaults = meetsRepair ? [ProtocolSteps.FaultEnded] : [ProtocolSteps.FaultBegun, ProtocolSteps.FaultEnded];
            return steps.Count > 0 && _random.Chance(0.4) ? steps : ofFaults;
        }

        // The first fault cannot wait for a command that waits for it.
        var early = round.Commands.TakeWhile(static command => command.At is not (ProtocolSteps.FaultBegun or ProtocolSteps.FaultEnded));
        string[] ofClients = hasLongJob ? [ProtocolSteps.LongTransaction] : [];
        return [.. early.SelectMany(static one => ProtocolSteps.Of(one.Kind)), .. ofClients];
    }

    private PlannedFault AimAtStep(PlannedFault fault, List<string> steps)
    {
        if (steps.Count == 0 || _random.Chance(0.15))
        {
            return fault;
        }

        // Of two steps, it takes the one at which this fault has begun less often.
        var step = new[] { _random.Pick(steps), _random.Pick(steps) }.MinBy(one => _countOf(Coverage.KeyOf(one, fault.Kind)));

        // A protocol's next step follows within milliseconds, but a repair takes seconds.
        var withinMs = step == ProtocolSteps.FaultEnded ? 5_000 : _random.Pick([1, 30, 300, 3_000]);
        return fault with { At = step, AfterMs = _random.Next(withinMs) };
    }

    private ulong NextSeed() => (ulong)_random.Next(1_000);
}
