using Protocol.Transport;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Transport;

public class MirrorSupportTests
{
    /// <summary>Apache Kafka closes the connection when it receives an unknown request. A Federation broker that stops also closes it, but only once.</summary>
    [Theory]
    [InlineData(0, true)]
    [InlineData(1, true)]
    [InlineData(2, false)]
    public async Task A_broker_that_closes_every_connection_cannot_have_mirrors(int closed, bool canHaveMirrors)
    {
        await using var broker = new FakeBroker();
        var requests = 0;
        broker.Answer = _ => requests++ < closed ? throw new IOException("unknown request") : new ValueTask<IWireMessage?>(new MirrorAppendResponse());
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        Assert.Equal(canHaveMirrors, await MirrorSupport.AskAsync("127.0.0.1", broker.EndPoint.Port, "test", limit.Token));
    }

    [Fact]
    public async Task Apache_Kafka_gets_no_private_request()
    {
        await using var kafka = new FakeBroker { Versions = [new() { ApiKey = (short)Protocol.Wire.ApiKey.CreateDelegationToken }] };
        await using var client = new Protocol.Transport.Clusters.ClusterClient(new([new("127.0.0.1", kafka.EndPoint.Port)]), "test");
        Assert.False(await MirrorSupport.AskAsync("127.0.0.1", kafka.EndPoint.Port, "test", CancellationToken.None));
        Assert.Null(await client.AskPrivateAsync<GrantLeaseRequest, GrantLeaseResponse>(client.Current, new(), CancellationToken.None));
        Assert.Empty(kafka.Requests);
    }

    [Fact]
    public async Task While_a_broker_behind_a_proxy_is_down_it_is_unknown_whether_it_can_have_mirrors()
    {
        await using var proxy = new FakeBroker { Awake = Task.FromException(new IOException("the broker is down")) };
        using var limit = new CancellationTokenSource(TimeSpan.FromMinutes(1));
        await Assert.ThrowsAnyAsync<IOException>(() => MirrorSupport.AskAsync("127.0.0.1", proxy.EndPoint.Port, "test", limit.Token));
    }
}
