using System.Text.Json;
using Tests.Simulation.Federated.Operating;
using Tests.Simulation.Federated.Scenarios;
using Tests.Simulation.Federated.Searching;

namespace Tests.Simulation.Federated;

/// <summary>Draws, reads and shrinks scenarios without running them.</summary>
public sealed class ScenarioTests
{
    private static readonly List<Scenario> Drawn = [.. Enumerable.Range(1, 1_000).Select(static seed => Draw(seed, focus: null))];

    [Fact]
    public void Each_drawn_scenario_can_be_stored_and_read() =>
        Assert.All(Drawn, static scenario => Assert.Equal($"{scenario}", $"{Scenario.Parse($"{scenario}")}"));

    [Fact]
    public void Seeds_draw_each_usual_feature_fault_and_command() => Assert.Empty(Aim.UsualKinds.Except(Drawn.SelectMany(KindsOf)));

    [Fact]
    public void A_focus_has_only_its_kinds_and_what_they_need()
    {
        Enum[] expected = [Feature.Bundle, Fault.CutRegion, Command.MoveBundle];
        var kinds = Enumerable.Range(1, 20).SelectMany(static seed => KindsOf(Draw(seed, Aim.Focus("MoveBundle CutRegion"))));
        Assert.Equal(expected.ToHashSet(), kinds.ToHashSet());
    }

    [Theory]
    [InlineData("\"Home\": \"us\"", "\"Home\": \"ap\"")]
    [InlineData("\"Home\": \"us\"", "\"Home\": null")]
    [InlineData("\"Timing\"", "\"Timeing\"")]
    [InlineData("\"KillRegion\"", "\"KillAll\"")]
    [InlineData("\"KillRegion\"", "3")]
    [InlineData("\"FaultBegun\"", "\"FaultBegins\"")]
    [InlineData("\"Groups\"", "\"AutoFailover\"")]
    [InlineData("\"Groups\"", "\"ApacheKafka\"")]
    [InlineData("\"Brokers\": 1", "\"Brokers\": 2")]
    [InlineData("\"Bugs\": []", "\"Bugs\": [\"NoSuchBug\"]")]
    public void A_wrong_edit_is_refused(string right, string wrong)
    {
        var text = $"{Draw(1, Aim.Focus("Groups KillRegion Failover"))}";
        Assert.Contains(right, text, StringComparison.Ordinal);
        Assert.Throws<JsonException>(() => Scenario.Parse(text.Replace(right, wrong, StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Shrinking_leaves_only_what_the_failure_needs()
    {
        Enum[] needed = [Feature.Transactions, Fault.KillRegion, Command.Failover];
        var bug = PlantedBugs.First[5];
        bool Fails(Scenario scenario) => scenario.Bugs.Contains(bug) && !needed.Except(KindsOf(scenario)).Any();

        var failing = Drawn.Select(static scenario => scenario with { Bugs = PlantedBugs.First }).Where(Fails).Take(20).ToList();
        Assert.NotEmpty(failing);
        foreach (var scenario in failing)
        {
            var small = await Shrinker.ShrinkAsync(scenario, smaller => Task.FromResult(Fails(smaller) ? smaller : null));
            Assert.Equal(needed.ToHashSet(), KindsOf(small).ToHashSet());
            Assert.Equal((2, bug), (small.Size, Assert.Single(small.Bugs)));
        }
    }

    [Fact]
    public void A_replay_names_the_first_second_that_differs()
    {
        var run = new RunResult(Failure: null, "", [7, 8, 9], []);
        Assert.Null(run.DifferenceFrom(run with { Fingerprints = [7, 8, 9] }));
        Assert.Equal("other packets in second 1", run.DifferenceFrom(run with { Fingerprints = [7, 0, 9] }));
        Assert.Equal("it breaks N3", run.DifferenceFrom(run with { Failure = new("N3", "") }));
    }

    private static Scenario Draw(int seed, Aim? focus) => ScenarioDraw.Of((ulong)seed, focus, static _ => 0);

    private static IEnumerable<Enum> KindsOf(Scenario scenario) =>
    [
        .. new Plan(scenario).Features.Cast<Enum>(),
        .. scenario.Rounds.SelectMany(static round => round.Faults).Select(static fault => (Enum)fault.Kind),
        .. scenario.Rounds.SelectMany(static round => round.Commands).Select(static command => (Enum)command.Kind),
    ];
}
