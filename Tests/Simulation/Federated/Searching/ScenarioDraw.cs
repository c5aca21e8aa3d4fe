using Federation.Core.Homes;
using Kernel.Machines;
using Tests.Simulation.Federated.Operating;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Searching;

/// <summary>Draws the scenario of a seed: first its rounds, and then a world that has what they need and little else.</summary>
internal sealed class ScenarioDraw
{
    private const int MaxPerRound = 3;
    private const double LargeWorldChance = 0.02;
    private const double OtherFeatureChance = 0.08;
    private const double OtherActionChance = 0.12;

    private readonly Prng _random;
    private readonly Aim _aim;
    private readonly Func<string, Fault, int> _timesMet;

    private ScenarioDraw(Prng random, Aim aim, Func<string, Fault, int> timesMet) => (_random, _aim, _timesMet) = (random, aim, timesMet);

    /// <param name="focus">Null lets the seed choose the aim.</param>
    /// <param name="timesMet">How often a fault has begun at a step in earlier runs.</param>
    public static Scenario Of(ulong seed, Aim? focus, Func<string, Fault, int> timesMet)
    {
        var random = new Prng(seed);
        var aim = focus ?? (random.Chance(LargeWorldChance) ? Aim.Anything : random.Pick(Aim.Small));
        return new ScenarioDraw(random, aim, timesMet).Draw(seed);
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

    /// <summary>The command that has to come before another one.</summary>
    private static Command? ForerunnerOf(Command command) => command switch
    {
        Command.CleanUpTenant => Command.MoveTenant,
        Command.AddMirror => Command.RemoveMirror,
        Command.GrantAgain => Command.Revoke,
        Command.SwitchBack => Command.SwitchClients,
        _ => null,
    };

    private Scenario Draw(ulong seed)
    {
        var features = _aim.Always.OfType<Feature>().Concat(_aim.Often.OfType<Feature>().Where(_ => _random.Chance(0.5)))
            .Concat(Aim.UsualKinds.OfType<Feature>().Where(_ => !_aim.IsExclusive && _random.Chance(OtherFeatureChance))).ToHashSet();
        var rounds = Enumerable.Range(0, _random.Pick(_aim.Rounds)).Select(_ => DrawRound(features)).ToList();

        // Only a cluster to which the tenant has moved can be lost.
        if (rounds.Exists(static round => round.Faults.Any(static fault => fault.Kind == Fault.LoseCluster)))
        {
            rounds = [new([], [new(Command.MoveTenant) { Seed = NextSeed() }]), .. rounds.TakeLast(Math.Max(1, rounds.Count - 1))];
        }

        var faults = rounds.SelectMany(static round => round.Faults).Select(static fault => (Enum)fault.Kind).ToList();
        var commands = rounds.SelectMany(static round => round.Commands).Select(static command => (Enum)command.Kind);
        features.UnionWith([.. faults.Concat(commands).Concat(features.Cast<Enum>()).Select(NeedOf).OfType<Feature>()]);
        if (_aim.Always.Contains(Fault.OldLedger))
        {
            features.ExceptWith([Feature.ThreeRegions, Feature.AutoFailover, Feature.SecondCluster]);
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
        return new(seed, home, _random.Pick([20, 50, 100]), DrawClusters(regions, home, features), [.. listed.Order()], rounds);
    }

    private List<ClusterPlan> DrawClusters(string[] regions, string home, HashSet<Feature> features)
    {
        string MostlyHome() => _random.Chance(0.5) ? home : _random.Pick(regions);
        var clusters = regions.Select(static region => new ClusterPlan(region, region, Brokers: 1, Replicas: 1, IsKafka: false)).ToList();
        if (features.Contains(Feature.SecondCluster) && MostlyHome() is var shared)
        {
            clusters.Add(clusters[0] with { Name = $"{shared}-b", Region = shared });
        }

        var large = !features.Contains(Feature.ThreeBrokers) ? null : _random.Chance(0.5) ? home : _random.Pick(clusters).Name;
        var kafka = _random.Pick(clusters);
        return clusters.ConvertAll(one => one with
        {
            Brokers = one.Name == large ? 3 : 1,
            Replicas = one.Name != large ? 1 : features.Contains(Feature.TwoReplicas) ? 2 : 3,
            IsKafka = features.Contains(Feature.ApacheKafka) && (one == kafka || _random.Chance(0.3)),
        });
    }

    private PlannedRound DrawRound(HashSet<Feature> features)
    {
        var kinds = DrawKinds<Command>().SelectMany(static kind => ForerunnerOf(kind) is { } other ? [other, kind] : new[] { kind });
        var (commandKinds, faultKinds) = (kinds.Distinct().ToList(), DrawKinds<Fault>());

        // A second move comes back while the first one has still left something behind.
        if (commandKinds is [not Command.Failover and var first, ..] and { Count: < MaxPerRound } && _random.Chance(0.4))
        {
            commandKinds.Add(first);
        }

        var failsOver = commandKinds.Contains(Command.Failover);
        if (faultKinds.Count == 0 && failsOver)
        {
            faultKinds.Add(Fault.KillRegion);
        }

        // Without a fault, clients can rely on more.
        if (!failsOver && commandKinds.Count > 0 && !_aim.Always.OfType<Fault>().Any() && _random.Chance(0.2))
        {
            faultKinds.Clear();
        }

        var commands = commandKinds.Select((kind, at) => DrawCommand(kind, at > 0 ? commandKinds[at - 1] : null, faultKinds)).ToList();

        // The first fault cannot wait for a command that waits for it.
        var early = commands.TakeWhile(static command => command.At is not (ProtocolSteps.FaultBegun or ProtocolSteps.FaultEnded));
        var hasLongJob = features.Contains(Feature.LongTransactions) && features.Overlaps([Feature.Transactions, Feature.Bundle]);
        List<string> firstSteps = [.. early.SelectMany(static one => ProtocolSteps.Of(one.Kind))];
        firstSteps.AddRange(hasLongJob ? [ProtocolSteps.LongTransaction] : []);
        List<string> laterSteps =
            [ProtocolSteps.FaultBegun, ProtocolSteps.FaultEnded, .. commands.SelectMany(static one => ProtocolSteps.Of(one.Kind))];
        var faults = faultKinds.Select((kind, at) => DrawFault(kind, at == 0 ? firstSteps : laterSteps, failsOver && at == 0));
        return new([.. faults], commands);
    }

    private List<T> DrawKinds<T>()
    {
        var always = _aim.Always.OfType<T>().ToList();
        var often = _random.Shuffle(_aim.Often.OfType<T>()).Take(_random.Pick(always.Count == 0 ? [1, 1, 2] : (int[])[0, 1, 1]));
        var other = _random.Shuffle(Aim.UsualKinds.OfType<T>()).Take(!_aim.IsExclusive && _random.Chance(OtherActionChance) ? 1 : 0);
        return [.. _random.Shuffle(always.Union(often).Union(other)).Take(MaxPerRound)];
    }

    private PlannedCommand DrawCommand(Command kind, Command? previous, List<Fault> faults)
    {
        var at = kind switch
        {
            Command.Failover => ProtocolSteps.FaultBegun,
            Command.CleanUpTenant => nameof(FederationRecord.TenantMoveEnded),

            // A restored ledger forgets what has happened since its fault began.
            _ when faults is [Fault.OldLedger, ..] => _random.Chance(0.8) ? ProtocolSteps.FaultBegun : null,
            _ when previous == Command.Failover && _random.Chance(0.7) => nameof(FederationRecord.ReplicaRejoined),
            _ when faults.Count > 0 && _random.Chance(0.25) => _random.Pick([ProtocolSteps.FaultBegun, ProtocolSteps.FaultEnded]),
            _ => null,
        };
        return new(kind) { At = at, AfterMs = _random.Next(at is null ? 4_000 : 2_500), Seed = NextSeed() };
    }

    private PlannedFault DrawFault(Fault kind, List<string> steps, bool causesFailover)
    {
        var place = causesFailover || _random.Chance(0.55) ? Place.Home : _random.Pick([Place.Mirror, Place.OtherMirror]);
        var forMs = _random.Pick(causesFailover ? [4_000, 4_000, 12_000] : (int[])[500, 500, 4_000, 4_000, 12_000, 12_000, 25_000]);
        var fault = new PlannedFault(kind, place, forMs) { AfterMs = _random.Next(8_000), Seed = NextSeed() };
        if (steps.Count == 0 || _random.Chance(0.25))
        {
            return fault;
        }

        // Of two steps, it takes the one at which this fault has begun less often.
        var step = new[] { _random.Pick(steps), _random.Pick(steps) }.MinBy(one => _timesMet(one, kind));
        return fault with { At = step, AfterMs = _random.Next(_random.Pick([1, 30, 300, 3_000])) };
    }

    private ulong NextSeed() => (ulong)_random.Next(1_000);
}
