using Broker.Core.Metadata;
using Protocol.Wire;

namespace Tests.Unit.Metadata;

/// <summary>Ledgers of clusters with several brokers.</summary>
internal static class Clusters
{
    /// <summary>A cluster of brokers 1 to n, all unfenced.</summary>
    public static ClusterLedger Of(int brokers, params (string Name, string Value)[] properties)
    {
        var ledger = new ClusterLedger(Ledgers.Configs(properties));
        for (var id = 1; id <= brokers; id++)
        {
            ledger.Start(id);
        }

        return ledger;
    }

    public static BrokerRegistration Registration(int nodeId, Guid? directory = null) => new(
        "cluster", nodeId, Guid.NewGuid(), directory ?? new Guid(nodeId, 0, 0, [0, 0, 0, 0, 0, 0, 0, 0]), [new BrokerEndPoint("PLAINTEXT", "host", 9000 + nodeId)], null);

    public static ClusterReply.Registered Register(this ClusterLedger ledger, BrokerRegistration broker, bool keptRecords = true, bool isOtherAlive = false)
        => (ClusterReply.Registered)ledger.Run(new ClusterCommand.RegisterBroker(broker, keptRecords, isOtherAlive));

    public static ErrorCode Change(this ClusterLedger ledger, int nodeId, BrokerChange change)
        => ((ClusterReply.Done)ledger.Run(new ClusterCommand.ChangeBroker(nodeId, ledger.Image.Brokers[nodeId].BrokerEpoch, change))).Error;

    /// <summary>Registers a new process of the broker and unfences it.</summary>
    public static long Start(this ClusterLedger ledger, int nodeId, bool keptRecords = true)
    {
        var reply = ledger.Register(Registration(nodeId), keptRecords);
        Assert.Equal(ErrorCode.None, reply.Error);
        Assert.Equal(ErrorCode.None, ledger.Change(nodeId, BrokerChange.Unfence));
        return reply.BrokerEpoch;
    }

    public static PartitionImage Partition(this ClusterLedger ledger, string topic, int index = 0) => ledger.Image.Find(topic)!.Partitions[index];

    /// <summary>What a broker reports of partition t-0.</summary>
    public static BrokerLogs Logs(this ClusterLedger ledger, int nodeId, long end, int lastEpoch = 0, long start = 0) => new(
        nodeId,
        ledger.Image.Brokers[nodeId].BrokerEpoch,
        [new(ledger.Image.Find("t")!.Id, 0, ledger.Partition("t").PartitionEpoch, start, lastEpoch, end)]);

    /// <summary>The leader asks the controller to change the ISR.</summary>
    public static PartitionResult AlterIsr(this ClusterLedger ledger, string topic, params int[] inSync)
    {
        var image = ledger.Image;
        var (found, partition) = (image.Find(topic)!, ledger.Partition(topic));
        var change = new PartitionChange(
            found.Id, 0, image.LeaderEpochOf(found, 0), partition.PartitionEpoch, [.. inSync.Select(id => new InSyncReplica(id, image.Brokers[id].BrokerEpoch))]);
        return ledger.Alter(partition.Leader, change);
    }

    public static PartitionResult Alter(this ClusterLedger ledger, int brokerId, PartitionChange change)
    {
        var reply = (ClusterReply.Partitions)ledger.Run(
            new ClusterCommand.AlterPartitions(brokerId, ledger.Image.Brokers[brokerId].BrokerEpoch, [change]));
        Assert.Equal(ErrorCode.None, reply.Error);
        return Assert.Single(reply.Results);
    }
}
