using Federation.Control.Regions;

namespace Tests.Unit.Control;

public class SharedRoundsTests
{
    [Fact]
    public async Task Callers_that_arrive_during_a_round_share_the_next_one()
    {
        var (first, asked) = (new TaskCompletionSource<int>(), 0);
        var rounds = new SharedRounds<int>(() => ++asked == 1 ? first.Task : Task.FromResult(asked));
        var early = rounds.AskAsync(CancellationToken.None);
        Task<int>[] later = [rounds.AskAsync(CancellationToken.None), rounds.AskAsync(CancellationToken.None)];
        first.SetException(new IOException("no answer"));
        await Assert.ThrowsAsync<IOException>(() => early);
        var answers = await Task.WhenAll(later);
        Assert.Equal([2, 2], answers);
    }
}
