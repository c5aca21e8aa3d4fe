using System.Collections.Immutable;
using Federation.Core.Homes;
using Kernel.Ids;

namespace Tests.Unit.Homes;

/// <summary>What gateways of other regions know about the home of a topic. Its home is eu, since fencing epoch 3.</summary>
public sealed class GatewayReportsTests
{
    private static readonly Guid TopicId = new("11111111-2222-3333-4444-555555555555");

    private static readonly FederatedTopic Orders =
        new(new TenantId("demo"), "orders", 2, new("eu"), [new("us"), new("ap"), new("sa")], 4, ImmutableSortedDictionary<string, string>.Empty)
        {
            HomeId = TopicId, LastMove = new(new("us"), new("eu"), IsFailover: true, TookMs: 5, AtRisk: null) { FencingEpoch = 3 },
        };

    [Fact]
    public void The_highest_acknowledgement_of_the_present_home_counts()
    {
        var reports = new GatewayReports(
        [
            (new("us"), new([End(partition: 1, homeSince: 3, end: 7), End(partition: 0, homeSince: 3, end: 20)], Silent: [])),
            (new("ap"), new([End(partition: 0, homeSince: 3, end: 25), End(partition: 1, homeSince: 0, end: 900), new(Guid.Empty, 0, 3, 901)], Silent: ["gateway-2"])),
            (new("sa"), null),
        ]);
        var evidence = reports.Of(Orders);
        Assert.Equal(3, evidence.HomeSince);
        Assert.Equal([new PartitionEnd(0, 25), new PartitionEnd(1, 7)], evidence.Ends);
        Assert.Equal(["ap/gateway-2", "sa"], evidence.Missing);
    }

    /// <summary>After a failover, the new home gives offsets again that the old one had given to other records.</summary>
    [Fact]
    public void A_gateway_forgets_the_acknowledgements_of_an_earlier_home()
    {
        var ends = new AcknowledgedEnds();
        ends.Note(End(partition: 0, homeSince: 0, end: 50));
        ends.Note(End(partition: 0, homeSince: 3, end: 20));
        ends.Note(End(partition: 0, homeSince: 3, end: 10));
        ends.Note(End(partition: 0, homeSince: 0, end: 60));
        Assert.Equal(End(partition: 0, homeSince: 3, end: 20), Assert.Single(ends.All));

        ends.Keep(RemoteHomes.Of(FederationImage.Empty with { Topics = FederationImage.Empty.Topics.Add(Orders.ClusterName, Orders) }, new("us")));
        Assert.Single(ends.All);
        ends.Keep(RemoteHomes.None);
        Assert.Empty(ends.All);
    }

    private static AcknowledgedEnd End(int partition, long homeSince, long end) => new(TopicId, partition, homeSince, end);
}
