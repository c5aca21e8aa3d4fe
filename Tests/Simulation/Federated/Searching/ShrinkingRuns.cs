using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Searching;

/// <summary>The runs with which <see cref="Shrinker"/> shrinks one failure. No scenario runs twice.</summary>
internal sealed class ShrinkingRuns(SimulatorProcess simulator, Scenario failed, RunResult failure)
{
    /// <summary>Waiting in vain is most of the cost of a run that breaks a rule in this way.</summary>
    private const int ShortWaitMs = 40_000;

    private readonly string _rule = failure.Failure!.Rule;
    private readonly Dictionary<string, RunResult> _results = [];
    private int _runs;
    private TimeSpan _time;

    public async Task<Scenario> ShrinkAsync()
    {
        var first = Remember(failed with { Breaks = _rule }, failure);
        if (failure.Failure!.IsTimeout)
        {
            // A shorter wait could mistake a slow repair for the failure, so the result has to be confirmed with the whole wait.
            var small = await Shrinker.ShrinkAsync(first with { MaxWaitMs = ShortWaitMs }, ConfirmAsync);
            if (await ConfirmAsync(small with { MaxWaitMs = null }) is { } confirmed)
            {
                // A planted bug keeps the short wait if that tells it from the product, because CI replays it.
                var isShortEnough = small.Bugs.Count > 0 && await ConfirmAsync(small with { Bugs = [] }) is null;
                return isShortEnough && await ConfirmAsync(small) is not null ? small : confirmed;
            }
        }

        return await Shrinker.ShrinkAsync(first, ConfirmAsync);
    }

    public async Task<RunResult> ResultOfAsync(Scenario scenario)
    {
        if (!_results.TryGetValue($"{scenario}", out var result))
        {
            result = _results[$"{scenario}"] = await simulator.RunAsync(scenario);
            (_runs, _time) = (_runs + 1, _time + result.ProcessorTime);
        }

        return result;
    }

    public override string ToString() => $"{_runs} runs in {_time.TotalSeconds:0} s of a processor";

    private async Task<Scenario?> ConfirmAsync(Scenario scenario) =>
        await ResultOfAsync(scenario) is var result && result.Failure?.Rule == _rule ? Remember(scenario, result) : null;

    /// <summary>Returns the scenario without the rounds and the bugs that its run has not reached. It has the same result.</summary>
    private Scenario Remember(Scenario scenario, RunResult result)
    {
        var rounds = scenario.Rounds.Take(result.Counts.GetValueOrDefault(RunResult.RoundsKey));
        var smaller = scenario with { Rounds = [.. rounds], Bugs = [.. scenario.Bugs.Except(result.IdleBugs)] };
        _results[$"{smaller}"] = result;
        return smaller;
    }
}
