using Federation.Control.Clusters;
using Hosting;
using Microsoft.Extensions.Time.Testing;
using Protocol.Wire;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;

namespace Tests.Unit.Control;

public class ReplicaMoverLimitTests
{
    [Fact]
    public async Task A_cluster_has_longer_for_changes_than_for_questions()
    {
        var time = new FakeTimeProvider();
        var elected = new TaskCompletionSource<IWireMessage?>();
        await using var broker = new FakeBroker { Topics = [new() { Name = "t", Partitions = [new()] }] };
        broker.Answer = received => received.Message switch
        {
            MetadataRequest => new(broker.DefaultMetadata()),
            DescribeClusterRequest => new(new DescribeClusterResponse { ControllerId = 1 }),
            _ => new(elected.Task),
        };
        var mover = new ReplicaMover(new ClusterInspector([new("127.0.0.1", broker.EndPoint.Port)], new Clock(time)));
        var electing = mover.ElectAsync(null, CancellationToken.None);
        await Wait.UntilAsync(() => broker.RequestsOf(ApiKey.ElectLeaders).Any());
        time.Advance(TimeSpan.FromSeconds(20));
        elected.SetResult(new ElectLeadersResponse());
        await electing;
    }
}
