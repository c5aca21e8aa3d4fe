using Loadtests.Load;
using Loadtests.Scenarios;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Load;

public sealed class BatchProducerTests
{
    [Fact]
    public async Task A_bench_says_which_server_gives_no_producer_id_and_why()
    {
        await using var broker = new FakeBroker { Answer = static _ => new(new InitProducerIdResponse { ErrorCode = (short)ErrorCode.ClusterAuthorizationFailed }) };
        var address = $"127.0.0.1:{broker.EndPoint.Port}";
        var refused = await Assert.ThrowsAsync<LoadException>(
            () => BatchProducer.ConnectAsync(new Listener(address), "topic", partitions: 1, valueBytes: 8, new OpenLoopSchedule(1), static (_, _, _) => { }));
        Assert.Equal($"{address} gives no producer id: ClusterAuthorizationFailed", refused.Message);
    }
}
