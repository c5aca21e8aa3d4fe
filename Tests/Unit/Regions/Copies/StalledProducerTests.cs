using Federation.Gateway.Connections;
using Microsoft.Extensions.Time.Testing;
using Protocol.Wire;

namespace Tests.Unit.Copies;

public sealed class StalledProducerTests
{
    [Theory]
    [InlineData(true, false, 1)]
    [InlineData(true, true, 0)]
    [InlineData(false, false, 0)]
    public async Task Only_a_moved_producer_that_is_silent_after_its_first_offsets_is_disconnected(bool hasMoved, bool ends, int expected)
    {
        var (time, closes) = (new FakeTimeProvider(), 0);
        var producer = new StalledProducer(time, () => closes++);
        await producer.WatchAsync(ApiKey.InitProducerId, hasMoved, CancellationToken.None);
        var watching = producer.WatchAsync(ApiKey.AddOffsetsToTxn, isFormer: false, CancellationToken.None);
        await producer.WatchAsync(ends ? ApiKey.EndTxn : ApiKey.AddPartitionsToTxn, isFormer: false, CancellationToken.None);
        time.Advance(StalledProducer.Timeout);
        await watching;
        Assert.Equal((expected, expected > 0), (closes, producer.IsStalled));
        Assert.True(producer.WatchAsync(ApiKey.AddOffsetsToTxn, isFormer: false, CancellationToken.None).IsCompleted);
    }
}
