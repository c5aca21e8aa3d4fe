using Protocol.Transport;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Transport;

public class ThrottledClientTests
{
    [Fact]
    public async Task A_client_knows_how_long_the_server_reads_nothing_more()
    {
        var throttleMs = 0;
        await using var broker = new FakeBroker();
        broker.Answer = _ => new(new MetadataResponse { ThrottleTimeMs = throttleMs });
        await using var client = await FrameClient.ConnectAsync("127.0.0.1", broker.EndPoint.Port, "test");
        async Task<TimeSpan> AskAsync()
        {
            using var reply = await client.CallAsync<MetadataRequest, MetadataResponse>(new(), 12);
            return client.ThrottledFor;
        }

        Assert.Equal(TimeSpan.Zero, await AskAsync());
        throttleMs = int.MaxValue;
        Assert.InRange(await AskAsync(), TimeSpan.FromTicks(1), TimeSpan.FromMinutes(1));
    }
}
