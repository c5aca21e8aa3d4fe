using Broker.Core.Metadata;
using Protocol.Wire;

namespace Tests.Unit.Metadata;

public class FeatureRulesTests
{
    [Fact]
    public void A_single_broker_has_the_highest_level_from_its_start()
    {
        var image = Ledgers.Started().Image;
        Assert.Equal((true, true, 2), (image.HasTransactions, image.HasCompaction, (int)image.TransactionVersion));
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
        Assert.Equal((true, 0), (restarted.Image.HasTransactions, (int)restarted.Image.TransactionVersion));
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
    public void A_cluster_with_an_older_node_has_no_transactions_and_says_why()
    {
        var ledger = Clusters.Of(2);
        Assert.Contains("Upgrade all brokers", Update(ledger, 2, upgradeType: 1).Message, StringComparison.Ordinal);
        Assert.False(ledger.Image.HasTransactions);
    }

    /// <summary>The quorum refuses to write a record of a higher level than all its nodes read.</summary>
    [Fact]
    public void Only_the_records_of_features_need_the_new_level_of_the_metadata_log()
    {
        var codec = new ClusterLedgerCodec(Ledgers.Configs());
        var records = ClusterLedger.SnapshotOf(Ledgers.Started().Image).ToList();
        Assert.Equal(
            [("federation.manifest.version", 4), ("group.version", 3), ("share.version", 3), ("transaction.version", 2)],
            records.Where(record => codec.LevelOf(record) > 1).Select(record => (Assert.IsType<ClusterRecord.FeatureChanged>(record).Name, (int)codec.LevelOf(record))));
    }

    private static ClusterReply.Done Update(ClusterLedger ledger, short level, sbyte upgradeType)
        => (ClusterReply.Done)ledger.Run(new ClusterCommand.UpdateFeatures([new FeatureUpdate("transaction.version", level, upgradeType)], ValidateOnly: false));
}
