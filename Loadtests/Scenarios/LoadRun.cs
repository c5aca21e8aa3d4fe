using System.Collections.Concurrent;
using System.Diagnostics;
using Loadtests.Load;

namespace Loadtests.Scenarios;

/// <summary>
/// The load generator of `fed load`. Starts iterations of a scenario at a fixed rate, even if earlier ones have not finished (open load model).
/// </summary>
internal sealed class LoadRun
{
    /// <summary>How long to wait for unfinished iterations when the load ends.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly ConcurrentDictionary<string, StepFigures> _steps = new();

    private LoadRun(IReadOnlyList<Promise> promises, TimeSpan duration)
    {
        Promises = promises;
        Duration = duration;
    }

    /// <summary>The steps in the order of their promises.</summary>
    public IEnumerable<StepFigures> Steps => Promises.Select(p => StepOf(p.Step)).Concat(_steps.Values.Where(s => Promises.All(p => p.Step != s.Step)));

    /// <summary>The promises of the scenario.</summary>
    public IReadOnlyList<Promise> Promises { get; }

    /// <summary>The results for the whole run.</summary>
    public IReadOnlyList<Finding> Findings { get; private set; } = [];

    /// <summary>Duration of the measurement.</summary>
    public TimeSpan Duration { get; }

    /// <summary>How much later than scheduled the last iteration has started. If it is much, this machine cannot start so many iterations per second.</summary>
    public TimeSpan Late { get; private set; }

    /// <summary>Number of iterations that did not finish in time.</summary>
    public int Unfinished { get; private set; }

    /// <summary>Whether all promises hold, all results are in their ranges, and all iterations have finished.</summary>
    public bool IsKept => Unfinished == 0 && Promises.All(p => StepOf(p.Step).Keeps(p)) && Findings.All(f => f.IsKept);

    /// <summary>As <see cref="IsKept"/>, without the promises about latencies and rates, which depend on the machine.</summary>
    public bool HasNoFailure => Unfinished == 0
        && Promises.All(p => StepOf(p.Step).Keeps(p with { P99Below = double.PositiveInfinity })) && Findings.All(f => f.IsKept || f.IsRate);

    /// <summary>Runs a started scenario. Measures the iterations that are scheduled after the warm-up. Throws what an iteration throws.</summary>
    public static async Task<LoadRun> RunAsync(IScenario scenario, int rate, TimeSpan warmUp, TimeSpan measured, CancellationToken cancel)
    {
        var run = new LoadRun(scenario.Promises, measured);
        var schedule = new OpenLoopSchedule(rate);
        var total = (long)(rate * (warmUp + measured).TotalSeconds);
        var under = new ConcurrentDictionary<long, Task>();
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancel);
        var start = Stopwatch.GetTimestamp();
        var isMeasured = false;
        for (long next = 0; next < total;)
        {
            cancel.ThrowIfCancellationRequested();
            var due = Math.Min(total, schedule.DueByTick(Stopwatch.GetElapsedTime(start).Ticks));
            if (due <= next)
            {
                await Task.Delay(OpenLoopSchedule.Tick, cancel).ConfigureAwait(false);
                continue;
            }

            for (; next < due; next++)
            {
                var after = schedule.DueTicks(next) - warmUp.Ticks;
                if (after >= 0 && !isMeasured)
                {
                    isMeasured = true;
                    scenario.BeginMeasuring();
                }

                var number = next;
                var moment = schedule.DueTimestamp(next, start, Stopwatch.Frequency);
                var iteration = run.IterateAsync(scenario, moment, after, ending.Token);
                under[number] = iteration;

                // If an iteration throws, the run must fail. The task of the iteration is kept, and throws when it is awaited at the end.
                _ = iteration.ContinueWith(ended => ended.IsCompletedSuccessfully && under.TryRemove(number, out _), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
            }
        }

        run.Late = Stopwatch.GetElapsedTime(start) - TimeSpan.FromTicks(schedule.DueTicks(total - 1));
        run.Findings = scenario.Findings();
        try
        {
            await Task.WhenAll(under.Values).WaitAsync(Patience, cancel).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            run.Unfinished = under.Count;
            await ending.CancelAsync().ConfigureAwait(false);
        }

        return run;
    }

    private async Task IterateAsync(IScenario scenario, long due, long ticksAfterWarmUp, CancellationToken cancel)
    {
        try
        {
            foreach (var result in await scenario.RunAsync(due, cancel).ConfigureAwait(false))
            {
                if (ticksAfterWarmUp >= 0)
                {
                    StepOf(result.Step).Add(result, (int)(ticksAfterWarmUp / TimeSpan.TicksPerSecond));
                }
            }
        }
        catch (OperationCanceledException)
        {
            // The run has ended.
        }
    }

    private StepFigures StepOf(string step) => _steps.GetOrAdd(step, static name => new StepFigures(name));
}
