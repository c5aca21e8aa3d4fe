using Federation.Gateway;

namespace Tests.Unit.Gateway;

/// <summary>Which batches a gateway checks on an event loop.</summary>
public sealed class LargeBatchesTests
{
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
