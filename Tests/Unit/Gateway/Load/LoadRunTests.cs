using System.Diagnostics;
using Loadtests.Scenarios;

namespace Tests.Unit.Load;

public sealed class LoadRunTests
{
    [Fact]
    public async Task Iterations_start_when_they_are_due_also_while_earlier_ones_wait()
    {
        // No iteration ends before all have begun. A generator that waits for earlier iterations would never finish.
        var all = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var begun = 0;
        await using var scenario = new Scripted(async number =>
        {
            if (Interlocked.Increment(ref begun) == 300)
            {
                all.SetResult();
            }

            await all.Task;
            return new StepResult("step", 1, 10, number % 10 == 0 ? "broken" : null);
        });
        var run = await LoadRun.RunAsync(scenario, 1_000, TimeSpan.FromMilliseconds(100), TimeSpan.FromMilliseconds(200), CancellationToken.None);

        var step = Assert.Single(run.Steps);
        Assert.Equal((180, 20, 1_800), (step.Succeeded, step.Failed, step.Bytes));
        Assert.Equal(20, step.Errors["broken"]);
        Assert.Equal(0, run.Unfinished);
        Assert.False(run.IsKept);
        Assert.False(run.HasNoFailure);
        Assert.Contains("BROKEN", LoadReport.Text("test", run), StringComparison.Ordinal);
        Assert.Matches(@"step.{0,76}\n.{0,80}\n  promise: .{0,60}BROKEN\n", LoadReport.Text("test", run, isNarrow: true));
        Assert.Contains("promises broken", LoadReport.Html("test", run), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_slow_run_breaks_its_promise_but_has_no_failure()
    {
        await using var scenario = new Scripted(static _ => Task.FromResult(new StepResult("step", 5_000, 10)));
        var run = await LoadRun.RunAsync(scenario, 1_000, TimeSpan.Zero, TimeSpan.FromMilliseconds(20), CancellationToken.None);
        Assert.Equal((false, true), (run.IsKept, run.HasNoFailure));
        Assert.Matches(@" 0( +[0-9.]+ ms){3} ", LoadReport.Text("test", run));
        Assert.True(LoadOptions.Parse(["--ignore-timing"]).Options.IgnoresTiming);
    }

    [Fact]
    public async Task A_fault_in_an_iteration_is_thrown_at_the_end()
    {
        await using var scenario = new Scripted(static number =>
            number == 5 ? throw new InvalidOperationException("the fifth fails") : Task.FromResult(new StepResult("step", 1, 10)));
        var fault = await Assert.ThrowsAsync<InvalidOperationException>(
            () => LoadRun.RunAsync(scenario, 1_000, TimeSpan.Zero, TimeSpan.FromMilliseconds(20), CancellationToken.None));
        Assert.Equal("the fifth fails", fault.Message);
    }

    [Fact]
    public async Task A_report_says_that_the_generator_could_not_keep_the_rate()
    {
        // No machine starts a hundred thousand iterations in a millisecond.
        await using var scenario = new Scripted(static _ => Task.FromResult(new StepResult("step", 1, 10)));
        var run = await LoadRun.RunAsync(scenario, 100_000_000, TimeSpan.Zero, TimeSpan.FromMilliseconds(1), CancellationToken.None);
        Assert.Contains("the real rate was lower", LoadReport.Text("test", run), StringComparison.Ordinal);
        Assert.Contains("the real rate was lower", LoadReport.Html("test", run), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(9, 0, true)]
    [InlineData(11, 0, false)]
    [InlineData(9, 1, false)]
    public void A_promise_is_about_the_99th_percentile_and_about_failures(double slow, int failures, bool isKept)
    {
        var figures = new StepFigures("step");
        for (var i = 0; i < 100; i++)
        {
            figures.Add(new StepResult("step", i < 98 ? 1 : slow, 1), 0);
        }

        for (var i = 0; i < failures; i++)
        {
            figures.Add(new StepResult("step", 0, 0, "timeout"), 0);
        }

        Assert.Equal(isKept, figures.Keeps(new Promise("step", P99Below: 10)));
    }

    [Fact]
    public void A_step_that_never_succeeded_keeps_no_promise() => Assert.False(new StepFigures("step").Keeps(new Promise("step", P99Below: 10)));

    [Fact]
    public void Options_are_read_and_the_rest_is_the_generators()
    {
        var (options, rest) = LoadOptions.Parse(["--rate", "20", "--license=KEY", "--region", "us", "--seconds=9"]);

        Assert.Equal((20, "us", 9), (options.Rate, options.Region, options.Seconds));
        Assert.Equal(["--license=KEY"], rest);
        Assert.Equal("--rate: 'fast' is not a whole number from 1 to 1000000", Assert.Throws<LoadException>(() => LoadOptions.Parse(["--rate", "fast"])).Message);
        Assert.Equal("--url needs a value", Assert.Throws<LoadException>(() => LoadOptions.Parse(["--url"])).Message);
    }

    [Fact]
    public void Options_take_units_and_capitals_as_those_of_other_commands()
    {
        var (options, _) = LoadOptions.Parse(["--rate", "2k/s", "--seconds", "5m", "--warmup", "30s", "--size", "1KiB", "--region", "US"]);
        Assert.Equal((2000, 300, 30, 1024, "us"), (options.Rate, options.Seconds, options.WarmUpSeconds, options.ValueBytes, options.Region));
        Assert.Throws<LoadException>(() => LoadOptions.Parse(["--rate", "1kB/s"]));
        Assert.Throws<LoadException>(() => LoadOptions.Parse(["--seconds", "2d"]));
    }

    [Fact]
    public void The_address_can_be_host_and_port_as_for_other_commands()
    {
        Assert.Equal("http://localhost:8080/", LoadOptions.Parse(["--url", "localhost:8080"]).Options.Url.AbsoluteUri);
        Assert.StartsWith("--url: 'ftp://eu' is not an http address", Assert.Throws<LoadException>(() => LoadOptions.Parse(["--url", "ftp://eu"])).Message, StringComparison.Ordinal);
    }

    private sealed class Scripted(Func<long, Task<StepResult>> iterate) : IScenario
    {
        private long _number;

        public IReadOnlyList<Promise> Promises { get; } = [new("step", P99Below: 10)];

        public Task StartAsync(CancellationToken cancel) => Task.CompletedTask;

        public async Task<IReadOnlyList<StepResult>> RunAsync(long due, CancellationToken cancel)
        {
            Assert.True(due <= Stopwatch.GetTimestamp());
            return [await iterate(Interlocked.Increment(ref _number))];
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
