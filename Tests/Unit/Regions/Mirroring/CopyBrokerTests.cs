using System.Net;
using Federation.Core.Mirroring;
using Federation.Mirror.Destination;
using Microsoft.Extensions.Time.Testing;
using Protocol.Transport.Clusters;
using Protocol.Wire;
using Tests.Unit.Gateway;

namespace Tests.Unit.Mirroring;

public class CopyBrokerTests
{
    /// <summary>A machine without power does not close its connections. Other brokers lead its partitions long before an append takes too long.</summary>
    [Fact]
    public async Task An_append_does_not_wait_for_a_broker_that_has_vanished()
    {
        await using var broker = new FakeBroker { Awake = new TaskCompletionSource().Task };
        var time = new FakeTimeProvider();
        var started = time.GetUtcNow();
        var done = new TaskCompletionSource<MirrorInput>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using var copies = new CopyBroker(new([new DnsEndPoint("127.0.0.1", broker.EndPoint.Port)]), "test", default, done.SetResult, time);
        _ = copies.AppendAsync(new MirrorEffect.Append("demo.orders", Guid.NewGuid(), Partition: 0, Attempt: 1, FencingEpoch: 1, SourceLogStart: 0, CompleteFrom: 0, []));
        await Wait.UntilAsync(() => broker.RequestsOf(ApiKey.MirrorAppend).Any());
        await Wait.UntilAsync(() =>
        {
            time.Advance(TimeSpan.FromMilliseconds(25));
            return done.Task.IsCompleted;
        });
        Assert.Equal(ErrorCode.NetworkException, Assert.IsType<MirrorInput.AppendDone>(await done.Task).Error);
        Assert.True(time.GetUtcNow() - started < ClusterConnection.AppendLimit, "the append has waited for its own time limit");
    }
}
