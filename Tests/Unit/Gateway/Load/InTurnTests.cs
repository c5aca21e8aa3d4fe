using Loadtests.Bench;
using Loadtests.Scenarios;
using Microsoft.Extensions.Time.Testing;

namespace Tests.Unit.Load;

public sealed class InTurnTests
{
    [Fact]
    public async Task A_measurement_may_take_five_minutes_longer_than_its_load()
    {
        string[] things = ["broker"];
        var time = new FakeTimeProvider();
        var measured = new TaskCompletionSource();
        var running = InTurn.RunAsync(1, things, "writing", load: TimeSpan.FromMinutes(10), _ => measured.Task, time);
        time.Advance(TimeSpan.FromMinutes(14));
        measured.SetResult();
        await running;

        running = InTurn.RunAsync(1, things, "writing", load: TimeSpan.FromMinutes(10), _ => new TaskCompletionSource().Task, time);
        time.Advance(TimeSpan.FromMinutes(16));
        Assert.Equal("broker: writing: did not end within 15 minutes", (await Assert.ThrowsAsync<LoadException>(() => running)).Message);
    }
}
