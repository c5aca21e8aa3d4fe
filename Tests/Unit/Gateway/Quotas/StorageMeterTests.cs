using Federation.Control.Peers;
using Federation.Control.Quotas;
using Federation.Control.Regions;
using Federation.Core.Homes;
using Protocol.Wire.Messages;
using Tests.Unit.Tenancy;
using Directory = Protocol.Wire.Messages.DescribeLogDirsResponse.DescribeLogDirsResult;

namespace Tests.Unit.Quotas;

public sealed class StorageMeterTests
{
    [Fact]
    public void A_byte_that_is_on_a_disk_and_in_the_store_counts_once()
    {
        DescribeLogDirsResponse[] brokers = [Broker(("acme.t", 0, 100)), Broker(("acme.t", 0, 400))];
        foreach (var replica in brokers.Select(static broker => broker.Results[0].Topics[0].Partitions[0]))
        {
            (replica.RemoteBytes, replica.OnlyRemoteBytes) = (1000, 1030 - replica.PartitionSize);
        }

        Assert.Equal(1030, StorageMeter.Sum(brokers, new HashSet<string> { "acme" })["acme"]);
    }

    [Fact]
    public void Partitions_of_limited_tenants_count_once_and_other_regions_learn_the_sum()
    {
        DescribeLogDirsResponse[] brokers = [Broker(("acme.t", 0, 100), ("acme.t", 1, 40), ("other.t", 0, 9)), Broker(("acme.t", 0, 80), ("acme.u.v", 0, 5))];
        var stored = StorageMeter.Sum(brokers, new HashSet<string> { "acme", "new" });
        Assert.Equal([("acme", 145L), ("new", 0L)], stored.Select(static pair => (pair.Key, pair.Value)).Order());

        var report = new RegionReport([], new Dictionary<string, string?>(), []) { Stored = stored };
        Assert.Equal(145, PeerCodec.Read(PeerCodec.Write(report), "eu").Stored["acme"]);
    }

    [Fact]
    public void Partitions_on_the_cluster_and_of_federated_topics_elsewhere_count_once()
    {
        var ledger = Accounts.Ledger();
        ledger.Do(new FederationCommand.CreateTenant("acme", [], Plan: null));
        ledger.Do(new FederationCommand.CreateTopic("acme", "t", 3, "us", [], new Dictionary<string, string>()));
        ledger.Do(new FederationCommand.CreateTopic("acme", "u", 2, "eu", [], new Dictionary<string, string>()));
        DescribeLogDirsResponse[] brokers = [Broker(("acme.u", 0, 1), ("acme.local", 0, 1), ("other.t", 0, 1)), Broker(("acme.u", 0, 1), ("acme.u", 1, 1))];
        var partitions = StorageMeter.Count(brokers, new HashSet<string> { "acme", "new" }, ledger.Image);
        Assert.Equal([("acme", 6L), ("new", 0L)], partitions.Select(static pair => (pair.Key, pair.Value)).Order());
        Assert.Equal(3, StorageMeter.Count(brokers, new HashSet<string> { "acme" }, ledger.Image, countsTopics: true)["acme"]);
    }

    private static DescribeLogDirsResponse Broker(params (string Topic, int Partition, long Size)[] partitions) => new()
    {
        Results =
        [
            new()
            {
                Topics =
                [
                    .. partitions.Select(static p => new Directory.DescribeLogDirsTopic { Name = p.Topic, Partitions = [new() { PartitionIndex = p.Partition, PartitionSize = p.Size }] }),
                ],
            },
        ],
    };
}
