using System.Net;
using Federation.Core.Routing;
using Protocol.Wire.Messages;

namespace Tests.Unit.Zones;

public sealed class PartitionGatewaysTests
{
    private static readonly PartitionRoute Route = new(2, [1, 2, 3]);

    [Theory]
    [InlineData("abc", null, 102)]
    [InlineData("abc", "c", 103)]
    [InlineData("abc", "unknown", 102)]
    [InlineData("aac", "a", 102)]
    [InlineData("abcc", "c", 103)]
    [InlineData("abcd", "d", 104)]
    public void A_client_gets_the_gateway_beside_a_replica_in_its_zone_or_else_beside_the_leader(string zones, string? zone, int gateway) =>
        Assert.Equal([gateway], Leaders(zones, [.. zones.Select(static (name, at) => Beside(at + 1, $"{name}"))], zone));

    [Fact]
    public void Without_zones_it_gets_the_gateway_in_the_process_or_on_the_host_of_the_leader()
    {
        Assert.Equal([102], Leaders("aaa", [Beside(1), Beside(2), Beside(3)]));
        Assert.Equal([8], Leaders("aaa", [new(7, "broker-1", 1), new(8, "broker-2", 1)]));
    }

    [Fact]
    public void Other_gateways_share_the_partitions_of_a_broker_without_one_and_those_of_its_zone_come_first()
    {
        Assert.Equal([101, 103], Leaders("abc", [Beside(1, "a"), Beside(3, "c")]));
        Assert.Equal([103], Leaders("abb", [Beside(1, "a"), Beside(3, "b")]));
    }

    [Fact]
    public void A_gateway_on_a_machine_of_its_own_keeps_a_share_of_its_zone()
    {
        var added = new VirtualBroker(150, "added", 1);
        Assert.Equal([102, 150], Leaders("aaa", [Beside(1), Beside(2), added]));
        Assert.Equal([102], Leaders("abc", [Beside(1, "a"), Beside(2, "b"), added with { Zone = "a" }]));
    }

    [Fact]
    public void All_gateways_agree_and_each_redirect_leads_to_a_shown_replica()
    {
        var random = new Random(60);
        for (var run = 0; run < 500; run++)
        {
            var zones = new string(random.GetItems<char>("abcd", 6));
            var all = zones.Select(static (zone, at) => Beside(at + 1, $"{zone}")).Where(_ => random.Next(3) > 0).ToList();
            all.Add(new(150, "added", 1) { Zone = "a" });
            int[] replicas = [.. Enumerable.Range(1, 6).OrderBy(_ => random.Next()).Take(random.Next(1, 5))];
            var route = new PartitionRoute(replicas[^1], replicas);
            var views = all.ConvertAll(own => new VirtualBrokers("acme", own, all).For(Routes(zones), clientZone: null));
            var shown = views[0].ReplicasOf("t", run, route, replicas.Length);

            Assert.Equal(replicas.Length, shown.Distinct().Count());
            Assert.All(views, view => Assert.Equal(shown, view.ReplicasOf("t", run, route, replicas.Length)));
            foreach (var zone in replicas.Select(id => $"{zones[id - 1]}").Where(zone => all.Exists(one => one.Zone == zone)))
            {
                var reader = views[0].ReaderOf("t", run, route, zone)!.Value;
                Assert.Equal(zone, reader.Zone);
                Assert.Contains(reader.NodeId, shown);
            }
        }
    }

    [Theory]
    [InlineData("zone=az1", "az1")]
    [InlineData("billing,zone=use1-az1,-StreamThread-1", "use1-az1")]
    [InlineData("timezone=utc", null)]
    [InlineData("a,zone=", null)]
    [InlineData("a,zone=a b", null)]
    [InlineData(null, null)]
    public void A_client_id_can_name_a_zone(string? id, string? zone) => Assert.Equal(zone, ZoneTable.InClientId(id));

    [Fact]
    public void Any_client_id_gives_one_of_its_parts_or_nothing()
    {
        var random = new Random(60);
        string[] pieces = ["zone=", ",", "az1", "=", "\0", "é", new('a', 60)];
        var ids = Enumerable.Range(0, 2000).Select(_ => string.Concat(random.GetItems(pieces, random.Next(8))));
        var named = ids.Where(static id => ZoneTable.InClientId(id) is not null).ToList();
        Assert.NotEmpty(named);
        Assert.All(named, static id => Assert.Contains($"zone={ZoneTable.InClientId(id)}", id.Split(',')));
    }

    [Theory]
    [InlineData("10.1.0.1", "small")]
    [InlineData("::ffff:10.2.0.1", "large")]
    [InlineData("fd00::1", null)]
    public void The_smallest_network_decides(string address, string? zone)
    {
        var table = new ZoneTable([(IPNetwork.Parse("10.0.0.0/8"), "large"), (IPNetwork.Parse("10.1.0.0/16"), "small")]);
        Assert.Equal(zone, table.Find(IPAddress.Parse(address)));
    }

    /// <summary>Broker 1 is in the zone of the first letter, and so on. It leads the only partition of topic t.</summary>
    internal static RouteTable Routes(string zones, params List<int> inSync) => RouteTable.Empty.Merge(new()
    {
        Brokers = [.. zones.Select(static (zone, at) =>
            new MetadataResponse.MetadataResponseBroker { NodeId = at + 1, Host = $"broker-{at + 1}", Port = 1, Rack = $"{zone}" })],
        Topics = [new() { Name = "t", Partitions = [new() { LeaderId = 1, ReplicaNodes = [1, 2, 3], IsrNodes = inSync }] }],
    });

    private static VirtualBroker Beside(int broker, string? zone = null) =>
        new(100 + broker, "public", broker) { Broker = new($"broker-{broker}", 1), Zone = zone };

    private static int[] Leaders(string zones, VirtualBroker[] all, string? clientZone = null)
    {
        var gateways = new VirtualBrokers("acme", all[0], all).For(Routes(zones), clientZone);
        return [.. Enumerable.Range(0, 50).Select(partition => gateways.LeaderOf("t", partition, Route).NodeId).Distinct().Order()];
    }
}
