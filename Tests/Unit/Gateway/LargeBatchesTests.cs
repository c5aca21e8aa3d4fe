using System.Collections.Concurrent;
using Federation.Gateway;

namespace Tests.Unit.Gateway;

/// <summary>When a gateway checks a large batch.</summary>
public sealed class LargeBatchesTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_tenant_has_one_large_batch_checked_at_a_time()
    {
        var (one, other) = (new SemaphoreSlim(1, 1), new SemaphoreSlim(1, 1));
        var checkedBatches = new ConcurrentQueue<string>();
        var canEnd = new ManualResetEventSlim();
        using var closed = new CancellationTokenSource();
        try
        {
            var first = LargeBatches.RunAsync(one, () => canEnd.Wait(Limit), CancellationToken.None);
            var second = LargeBatches.RunAsync(one, () => checkedBatches.Enqueue("second"), CancellationToken.None);
            var gone = LargeBatches.RunAsync(one, () => checkedBatches.Enqueue("gone"), closed.Token);
            await LargeBatches.RunAsync(other, () => checkedBatches.Enqueue("other tenant"), CancellationToken.None).WaitAsync(Limit);
            Assert.Equal("other tenant", string.Join(", ", checkedBatches));

            // The client that waits has closed its connection.
            await closed.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => gone);
            canEnd.Set();
            await Task.WhenAll(first, second).WaitAsync(Limit);
            Assert.Equal("other tenant, second", string.Join(", ", checkedBatches));
        }
        finally
        {
            canEnd.Set();
        }
    }

    [Theory]
    [InlineData(20, 0)]
    [InlineData(21, 42)]
    [InlineData(5000, 500)]
    public void A_pause_follows_only_a_long_check(int checkMs, int pauseMs) =>
        Assert.Equal(TimeSpan.FromMilliseconds(pauseMs), LargeBatches.PauseAfter(TimeSpan.FromMilliseconds(checkMs)));

    /// <summary>Otherwise, a request with many batches could keep all clients of an event loop waiting.</summary>
    [Theory]
    [InlineData(1, 100, 16 * 1024)]
    [InlineData(1, 10_000, 320_000)]
    [InlineData(1, 100_000_000, 1024 * 1024)]
    [InlineData(64, 10_000, 16 * 1024)]
    [InlineData(1024, 100, 1024)]
    public void The_batches_of_a_request_share_the_limit_for_small_ones(int batches, int batchBytes, int maxBytes) =>
        Assert.Equal(maxBytes, LargeBatches.MaxSmallBytes(batches, batchBytes));
}
