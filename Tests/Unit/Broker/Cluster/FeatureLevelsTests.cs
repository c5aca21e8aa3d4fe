using Protocol.Transport;
using Protocol.Wire.Messages;

namespace Tests.Unit.Cluster;

public class FeatureLevelsTests
{
    [Fact]
    public async Task A_new_cluster_finalizes_transactions_by_itself_and_every_broker_can_change_the_level()
    {
        await using var cluster = new BrokerCluster(3);
        await cluster.StartAsync(1, 2, 3);
        short level = 2;
        foreach (var node in cluster.Nodes.Values)
        {
            await Wait.UntilAsync(() => node.Metadata.Image.TransactionVersion == level, "the broker does not have the level");
            level = (short)(level == 2 ? 1 : 2);
            await using var client = await FrameClient.ConnectAsync("127.0.0.1", node.EndPoints[0].Port, "test");
            var update = new UpdateFeaturesRequest.FeatureUpdateKey { Feature = "transaction.version", MaxVersionLevel = level, UpgradeType = (sbyte)(level == 2 ? 1 : 2) };
            using var reply = await client.CallAsync<UpdateFeaturesRequest, UpdateFeaturesResponse>(new UpdateFeaturesRequest { FeatureUpdates = [update] }, 2);
            Assert.Equal(0, reply.Message.ErrorCode);
        }
    }
}
