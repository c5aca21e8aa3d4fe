using System.Net;
using Federation.Control.Groups;
using Federation.Control.Ledger;
using Federation.Control.Peers;
using Federation.Core.Homes;
using Federation.Core.Regions;
using Hosting;
using Kernel.Ids;
using Microsoft.Extensions.Logging.Abstractions;
using Protocol.Contracts.Control;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Tests.Unit.Gateway;
using static Protocol.Wire.SpecialTimestamps;

namespace Tests.Unit.Control;

public sealed class GroupAdminTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("federation-groups-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>The brokers of a region may be Apache Kafka's, which only the region's own machines can reach. So the ledger does not have their addresses.</summary>
    [Fact]
    public async Task Each_region_reads_the_groups_of_its_own_cluster()
    {
        var regions = new Dictionary<string, FakeRegion>
        {
            ["eu"] = new("eu") { Groups = [Group("acme", "billing", "eu", members: 2), Group("globex", "billing", "eu", members: 1)] },
            ["us"] = new("us") { Groups = [Group("acme", "billing", "us", members: 1)] },
        };
        var admin = new GroupAdmin(() => [new(new RegionId("eu")), new(new RegionId("us")), new(new RegionId("ap"))], region => regions.GetValueOrDefault(region.Name), Clock.System);
        var list = await admin.ListAsync("acme", "billing", CancellationToken.None);
        var group = Assert.Single(list.Groups);
        Assert.True(group.IsActiveInSeveralRegions);
        Assert.Equal([("eu", 2), ("us", 1)], group.Regions.Select(static region => (region.Region, region.Members)));
        Assert.Equal(["the groups of ap cannot be read: no process of the region is known"], list.Troubles);
    }

    [Fact]
    public async Task The_groups_of_a_region_on_another_machine_arrive_unchanged()
    {
        using var store = ControlStore.Open(_folder, Clock.System);
        var us = new FakeRegion("us") { Groups = [Group("acme", "billing", "us", members: 1), Group("globex", "audit", "us", members: 0)] };
        var peers = new PeerOptions { Ledger = store, Region = () => us, Secret = default, Logger = NullLogger.Instance };
        await using var server = await PeerServer.StartAsync(new IPEndPoint(IPAddress.Loopback, Ports.Free()), peers, secure: null, CancellationToken.None);
        using var region = new RemoteRegion(new RegionId("us"), new PeerChannel(server.Url), Clock.System);
        Assert.Empty(
            Differences.Between(us.Groups, (await region.ReadGroupsAsync(tenant: null, name: null, CancellationToken.None)).Groups));
        Assert.Equal("audit", Assert.Single((await region.ReadGroupsAsync("globex", "audit", CancellationToken.None)).Groups).Name);
    }

    [Fact]
    public async Task Groups_that_Kafka_lists_but_does_not_describe_have_their_listed_state()
    {
        await using var broker = new FakeBroker();
        broker.Topics = [new() { Name = "acme.orders", Partitions = [new() { PartitionIndex = 0, LeaderId = 1 }] }];
        broker.Answer = received => new(received.Message switch
        {
            MetadataRequest => broker.DefaultMetadata(),
            ListGroupsRequest => new ListGroupsResponse { Groups = [new() { GroupId = "acme.billing", GroupState = "Stable" }, new() { GroupId = "connect", GroupState = "Stable" }] },
            DescribeGroupsRequest => new DescribeGroupsResponse { Groups = [new() { GroupId = "acme.billing", GroupState = "Dead" }] },
            OffsetFetchRequest => new OffsetFetchResponse
            {
                Groups = [new() { GroupId = "acme.billing", Topics = [new() { Name = "acme.orders", Partitions = [new() { PartitionIndex = 0, CommittedOffset = 7 }] }] }],
            },
            ListOffsetsRequest list => new ListOffsetsResponse
            {
                Topics = [new() { Name = "acme.orders", Partitions = [new() { PartitionIndex = 0, Offset = list.Topics[0].Partitions[0].Timestamp == Latest ? 10 : 0 }] }],
            },
            _ => WireTypes.NewResponse(received.Key),
        });
        await using var sampler = SamplerOf(broker);
        var group = GroupResources.WithoutLag(GroupResources.Describe(Assert.Single((await sampler.SampleAsync(null, null, CancellationToken.None)).Groups), new("eu"), FederationImage.Empty));
        var there = Assert.Single(group.Regions);
        Assert.Equal(("acme", "billing", "Stable", 3L), (group.Tenant, group.Name, there.State, there.Lag));
        Assert.Equal([new GroupPosition("orders", 0, 7, 10)], there.Positions);
    }

    [Fact]
    public async Task A_broker_that_still_loads_its_groups_is_not_taken_for_one_without_groups()
    {
        await using var broker = new FakeBroker();
        broker.Answer = received => new(
            received.Message is MetadataRequest ? broker.DefaultMetadata() : new ListGroupsResponse { ErrorCode = (short)ErrorCode.CoordinatorLoadInProgress });
        await using var sampler = SamplerOf(broker);
        await Assert.ThrowsAsync<IOException>(() => sampler.SampleAsync(null, null, CancellationToken.None));
    }

    /// <summary>A reset would take it for a group without members, and an autoscaler for one without lag.</summary>
    [Fact]
    public async Task A_group_whose_offsets_cannot_be_read_is_not_taken_for_one_without_offsets()
    {
        await using var broker = new FakeBroker();
        broker.Answer = received => new(received.Message switch
        {
            MetadataRequest => broker.DefaultMetadata(),
            ListGroupsRequest => new ListGroupsResponse { Groups = [new() { GroupId = "acme.a" }, new() { GroupId = "acme.b" }] },
            OffsetFetchRequest => new OffsetFetchResponse { Groups = [new() { GroupId = "acme.b", ErrorCode = (short)ErrorCode.NotCoordinator }] },
            _ => WireTypes.NewResponse(received.Key),
        });
        await using var sampler = SamplerOf(broker);
        var (groups, unreadable) = await sampler.SampleAsync(null, null, CancellationToken.None);
        Assert.Equal(("acme.a", "acme.b"), (Assert.Single(groups).Name, Assert.Single(unreadable).Key));

        // The other group has no offsets, so nothing says that it is ok.
        Assert.Null(GroupResources.Describe(groups[0], new("eu"), FederationImage.Empty).Regions[0].Details!.Lag);
    }

    private static GroupSampler SamplerOf(FakeBroker broker) => new(new([new("127.0.0.1", broker.EndPoint.Port)]), new MemoryLedger(Clock.System), Clock.System);

    private static GroupResource Group(string tenant, string name, string region, int members) => new()
    {
        Tenant = tenant,
        Name = name,
        IsActiveInSeveralRegions = false,
        Regions = [new() { Region = region, State = "Stable", Members = members, Lag = 3, Positions = [new("orders", 0, 7, 10)] }],
    };
}
