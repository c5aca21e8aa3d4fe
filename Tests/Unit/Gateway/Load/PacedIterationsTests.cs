using Loadtests.Scenarios;
using Microsoft.Extensions.Time.Testing;

namespace Tests.Unit.Load;

/// <summary>How the scripts for NBomber measure.</summary>
public sealed class PacedIterationsTests
{
    [Fact]
    public async Task An_iteration_starts_when_it_is_due_and_one_that_starts_late_is_measured_from_then()
    {
        var time = new FakeTimeProvider();
        await using var scenario = new Recording();
        var paced = new PacedIterations(scenario, new LoadOptions { Rate = 2, Seconds = 2 }, time);
        var start = time.GetTimestamp();
        var first = paced.RunAsync(isMeasured: true);
        Assert.Empty(scenario.Due);
        time.Advance(TimeSpan.FromSeconds(1));
        await first.WaitAsync(TimeSpan.FromSeconds(60));
        Assert.False(paced.IsComplete);

        // The generator starts the second iteration much too late.
        time.Advance(TimeSpan.FromSeconds(10));
        await paced.RunAsync(isMeasured: true);
        Assert.Equal([1.0, 1.5], scenario.Due.Select(due => time.GetElapsedTime(start, due).TotalSeconds));
        Assert.True(paced.IsComplete);
    }

    [Fact]
    public async Task The_warm_up_has_a_schedule_of_its_own_and_does_not_count()
    {
        var time = new FakeTimeProvider();
        await using var scenario = new Recording();
        var paced = new PacedIterations(scenario, new LoadOptions { Rate = 1, Seconds = 1 }, time);
        foreach (var isMeasured in new[] { false, true })
        {
            Assert.False(paced.IsComplete);
            var start = time.GetTimestamp();
            var iteration = paced.RunAsync(isMeasured);
            time.Advance(TimeSpan.FromSeconds(1));
            await iteration.WaitAsync(TimeSpan.FromSeconds(60));
            Assert.Equal((TimeSpan.FromSeconds(1), isMeasured), (time.GetElapsedTime(start, scenario.Due[^1]), scenario.IsMeasuring));
        }

        Assert.True(paced.IsComplete);
    }

    private sealed class Recording : IScenario
    {
        public List<long> Due { get; } = [];

        public bool IsMeasuring { get; private set; }

        public IReadOnlyList<Promise> Promises => [];

        public Task StartAsync(CancellationToken cancel) => Task.CompletedTask;

        public Task<IReadOnlyList<StepResult>> RunAsync(long due, CancellationToken cancel)
        {
            Due.Add(due);
            return Task.FromResult<IReadOnlyList<StepResult>>([]);
        }

        public void BeginMeasuring() => IsMeasuring = true;

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
