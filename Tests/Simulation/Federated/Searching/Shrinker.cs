using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Searching;

/// <summary>Removes the parts of a scenario that it does not need to break its rule.</summary>
internal static class Shrinker
{
    /// <summary>Tries to remove each round, machine, feature, fault, command and bug. Runs are expensive, so each gets one try.</summary>
    /// <param name="confirm">Runs a scenario. Returns null unless it breaks the rule; otherwise it, perhaps without needless bugs.</param>
    public static async Task<Scenario> ShrinkAsync(Scenario scenario, Func<Scenario, Task<Scenario?>> confirm)
    {
        // Earlier ones make the runs of later ones cheaper.
        Func<Scenario, IEnumerable<Scenario>>[] reductions =
            [FewerRounds, FewerMachines, HalfOfFeatures, FewerFeatures, FewerActions, HalfOfBugs, FewerBugs];
        foreach (var reduce in reductions)
        {
            for (var at = 0; reduce(scenario).ElementAtOrDefault(at) is { } smaller;)
            {
                var better = smaller.WhyInvalid() is null ? await confirm(smaller) : null;
                (scenario, at) = better is null ? (scenario, at + 1) : (better, reduce == HalfOfBugs || reduce == HalfOfFeatures ? 0 : at);
            }
        }

        return scenario;
    }

    /// <summary>A search may plant many bugs at once, and mostly one of them is to blame. So halves go first.</summary>
    private static IEnumerable<Scenario> HalfOfBugs(Scenario one) => HalvesOf(one.Bugs, from: 2).Select(bugs => one with { Bugs = bugs });

    private static IEnumerable<Scenario> FewerBugs(Scenario one) => WithoutOne(one.Bugs).Select(bugs => one with { Bugs = bugs });

    private static IEnumerable<Scenario> FewerRounds(Scenario one) => WithoutOne(one.Rounds).Select(rounds => one with { Rounds = rounds });

    private static IEnumerable<Scenario> HalfOfFeatures(Scenario one) =>
        HalvesOf(one.Features, from: 7).Select(left => one with { Features = left });

    private static IEnumerable<Scenario> FewerFeatures(Scenario one) =>
        WithoutOne(one.Features).Select(left => one with { Features = left });

    private static IEnumerable<Scenario> FewerMachines(Scenario one)
    {
        var simpler = WithOne(one.Clusters, static cluster =>
            new[] { cluster with { Brokers = 1, Replicas = 1 }, cluster with { IsKafka = false } }.Except([cluster]));

        // Only the last region can go. If that is the home, the one before it takes over.
        var home = one.Home == "ap" ? "us" : one.Home;
        var withoutThird = one.Clusters.Where(static cluster => cluster.Region != "ap").ToList();
        var withoutSecond = one.Clusters.Where(static cluster => cluster.Name == cluster.Region).ToList();
        var twoRegions = one with { Clusters = withoutThird, Home = home, Features = [.. one.Features.Except([Feature.AutoFailover])] };
        Scenario[] fewer = [twoRegions, one with { Clusters = withoutSecond }];
        return fewer.Where(other => other.Clusters.Count < one.Clusters.Count)
            .Concat(simpler.Select(clusters => one with { Clusters = clusters }));
    }

    private static IEnumerable<Scenario> FewerActions(Scenario one) => WithOne(one.Rounds, static round =>
            WithoutOne(round.Faults).Select(faults => round with { Faults = faults })
                .Concat(WithoutOne(round.Commands).Select(commands => round with { Commands = commands })))
        .Select(rounds => one with { Rounds = rounds });

    private static IReadOnlyList<T>[] HalvesOf<T>(IReadOnlyList<T> all, int from) =>
        all.Count < from ? [] : [[.. all.Take(all.Count / 2)], [.. all.Skip(all.Count / 2)]];

    private static IEnumerable<IReadOnlyList<T>> WithoutOne<T>(IReadOnlyList<T> all) =>
        all.Select(IReadOnlyList<T> (_, at) => [.. all.Take(at), .. all.Skip(at + 1)]);

    private static IEnumerable<IReadOnlyList<T>> WithOne<T>(IReadOnlyList<T> all, Func<T, IEnumerable<T>> replacements) =>
        all.SelectMany((one, at) => replacements(one).Select(IReadOnlyList<T> (other) => [.. all.Take(at), other, .. all.Skip(at + 1)]));
}
