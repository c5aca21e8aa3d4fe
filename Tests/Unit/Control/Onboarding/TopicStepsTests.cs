using Federation.Control;
using Federation.Control.Tenants.Wishes;
using Federation.Core.Homes;
using Hosting;
using Microsoft.Extensions.Time.Testing;

namespace Tests.Unit.Control;

public class TopicStepsTests
{
    private static readonly ControlOutcome Done = new(FederationError.None, null, null, IsComplete: true);

    [Theory]
    [InlineData(true, 1, TopicSteps.AtOnce + 11, 0)]
    [InlineData(true, 30, TopicSteps.AtOnce, 11)]
    [InlineData(false, 30, TopicSteps.AtOnce + 11, 0)]
    public async Task In_parts_a_change_begins_only_while_there_is_time_to_wait_for_it(
        bool isInParts, int seconds, int begun, int remaining)
    {
        var time = new FakeTimeProvider();
        var clock = new Clock(time);
        var steps = new TopicSteps(clock.Monotonic + TimeSpan.FromSeconds(45), isInParts, clock);
        var (regions, count) = (new TaskCompletionSource<ControlOutcome>(), 0);
        var first = steps.RunAsync(Changes(TopicSteps.AtOnce + 10), CancellationToken.None);
        Assert.Equal(TopicSteps.AtOnce + (isInParts ? 0 : 10), count);

        time.Advance(TimeSpan.FromSeconds(seconds));
        regions.SetResult(Done);
        Assert.Empty(await first);
        Assert.Empty(await steps.RunAsync(Changes(1), CancellationToken.None));
        Assert.Equal((begun, remaining), (count, steps.Remaining));

        IEnumerable<(string, Func<Task<ControlOutcome>>)> Changes(int many) =>
            Enumerable.Repeat<(string, Func<Task<ControlOutcome>>)>(("topic", Begin), many);

        Task<ControlOutcome> Begin()
        {
            count++;
            return regions.Task;
        }
    }
}
