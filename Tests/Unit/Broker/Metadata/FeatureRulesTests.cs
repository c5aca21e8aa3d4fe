using Broker.Core.Metadata;
using Protocol.Wire;

namespace Tests.Unit.Metadata;

public class FeatureRulesTests
{
    [Fact]
    public void A_single_broker_has_the_highest_level_from_its_start()
    {
        var image = Ledgers.Started().Image;
        Assert.Equal(2, image.Features["transaction.version"]);
    }

    [Fact]
    public void A_lowered_level_stays_after_a_restart_and_in_a_snapshot()
    {
        var ledger = Ledgers.Started();
        Assert.Equal(ErrorCode.None, Update(ledger, 0, upgradeType: 2).Error);
        var restarted = new ClusterLedger();
        MetadataLogFormat.Replay(MetadataLogFormat.NewFile(ledger.Image), restarted);
        restarted.Run(new ClusterCommand.StartBroker("cluster"));
        restarted.Run(new ClusterCommand.FinalizeFeatures());
        Assert.Equal(0, restarted.Image.TransactionVersion);
    }

    [Theory]
    [InlineData(2, 1, 2, null)]
    [InlineData(1, 1, 1, null)]
    [InlineData(0, 2, 0, null)]
    [InlineData(0, 3, 0, null)]
    [InlineData(0, 1, 1, "Ask for a downgrade")]
    [InlineData(2, 2, 1, "Ask for an upgrade")]
    [InlineData(3, 1, 1, "the highest level is 2")]
    [InlineData(-1, 2, 1, "the lowest level is 0")]
    public void Level_1_changes_only_in_the_direction_that_the_request_names(short level, sbyte upgradeType, int after, string? why)
    {
        var ledger = Ledgers.Started();
        Update(ledger, 1, upgradeType: 2);
        var reply = Update(ledger, level, upgradeType);
        Assert.Equal((why is null ? ErrorCode.None : ErrorCode.InvalidUpdateVersion, after), (reply.Error, (int)ledger.Image.TransactionVersion));
        Assert.Contains(why ?? "", reply.Message ?? "", StringComparison.Ordinal);
    }

    [Fact]
    public void Metadata_without_stored_features_has_their_highest_levels()
    {
        var ledger = Clusters.Of(2);
        Assert.Empty(ledger.Image.Features);
        Assert.All(Feature.All, feature => Assert.Equal(feature.MaxLevel, feature.LevelIn(ledger.Image)));
        Assert.Equal((ErrorCode.None, 1), (Update(ledger, 1, upgradeType: 2).Error, (int)ledger.Image.TransactionVersion));
    }

    private static ClusterReply.Done Update(ClusterLedger ledger, short level, sbyte upgradeType)
        => (ClusterReply.Done)ledger.Run(new ClusterCommand.UpdateFeatures([new FeatureUpdate("transaction.version", level, upgradeType)], ValidateOnly: false));
}
