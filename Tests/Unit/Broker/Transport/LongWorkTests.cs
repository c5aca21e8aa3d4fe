using System.Collections.Concurrent;
using Protocol.Transport;

namespace Tests.Unit.Transport;

/// <summary>Work that is too long for an event loop.</summary>
public sealed class LongWorkTests
{
    [Fact]
    public async Task A_tenant_has_one_piece_done_at_a_time_and_does_not_delay_another_tenant()
    {
        var done = new ConcurrentQueue<string>();
        var canEnd = new ManualResetEventSlim();
        using var closed = new CancellationTokenSource();
        try
        {
            var first = LongWork.RunAsync("long-work-1", () => canEnd.Wait(Frames.Patience), CancellationToken.None);
            var gone = LongWork.RunAsync("long-work-1", () => done.Enqueue("gone"), closed.Token);
            var second = LongWork.RunAsync("long-work-1", () => done.Enqueue("second"), CancellationToken.None);
            await LongWork.RunAsync("long-work-2", () => done.Enqueue("other tenant"), CancellationToken.None).WaitAsync(Frames.Patience);
            Assert.Equal(["other tenant"], done);

            // The client that waits has closed its connection.
            await closed.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => gone);
            canEnd.Set();
            await Task.WhenAll(first, second).WaitAsync(Frames.Patience);
            Assert.Equal(["other tenant", "second"], done);
        }
        finally
        {
            canEnd.Set();
        }
    }

    [Fact]
    public async Task The_caller_gets_what_the_work_throws() =>
        await Assert.ThrowsAsync<InvalidOperationException>(static () => LongWork.RunAsync(static () => throw new InvalidOperationException()));
}
