using System.Collections.Immutable;
using Federation.Control.Http;
using Federation.Core.Homes;
using Federation.Core.Links;
using static Tests.Unit.Links.LinkLedger;

namespace Tests.Unit.Links;

public class LinkLayoutTests
{
    [Theory]
    [InlineData(4, 2)]
    [InlineData(7, 3)]
    [InlineData(1000, 8)]
    public void A_topic_is_spread_evenly_whatever_the_order_of_the_processes(int partitions, int processes)
    {
        var owners = PartitionOwners.Of("us/demo.t", partitions, Names(processes));
        Assert.Equal((partitions + processes - 1) / processes, owners.CountBy(static owner => owner).Max(static load => load.Value));
        Assert.Equal(owners, PartitionOwners.Of("us/demo.t", partitions, [.. Names(processes).Reverse()]));
    }

    /// <summary>The fifth process has to get a fifth.</summary>
    [Theory]
    [InlineData(1, 10_000, 0.24)]
    [InlineData(10_000, 1, 0.22)]
    [InlineData(1000, 20, 0.36)]
    public void Few_partitions_change_hands_when_a_process_comes_or_goes(int topics, int partitions, double most)
    {
        List<string> Owners(int processes) => [.. Enumerable.Range(0, topics).SelectMany(topic => PartitionOwners.Of($"us/demo.t{topic}", partitions, Names(processes)))];
        var (four, five) = (Owners(4), Owners(5));
        Assert.InRange(four.Zip(five).Count(static pair => pair.First != pair.Second) / (double)four.Count, 0.18, most);
        Assert.All(five.CountBy(static owner => owner), load => Assert.InRange(load.Value / (double)five.Count, 0.18, 0.22));
    }

    /// <summary>Processes of different releases must agree.</summary>
    [Fact]
    public void The_owners_never_change() => Assert.Equal("cbabcbcbacaa", string.Concat(PartitionOwners.Of("us/demo.t", 12, ["a", "b", "c"])));

    [Fact]
    public void Each_partition_takes_exactly_one_route_between_its_tenants_clusters()
    {
        var ledger = new LinkLedger();
        ledger.Share("eu", "eu-2");
        ledger.Share("us", "us-2", "us-3");
        ledger.Place(Eu, "b", "eu-b");
        ledger.Place(Us, "c", "us-c");
        var layout = LinkLayout.Empty.Follow(ledger.Image);
        FederatedTopic[] topics = [Topic("a", "t", 12), Topic("b", "t", 1), Topic("c", "t", 5)];
        var sources = Array.ConvertAll(topics, static topic => (topic.Tenant, topic.Home));
        var routes = layout.ProcessesOf(Us).SelectMany(process => layout.RoutesTo(Us, process, isActive: false, sources)).ToList();
        foreach (var (topic, from, to) in topics.Zip(["eu", "eu-b", "eu"], ["us", "us", "us-c"]))
        {
            // Also partitions that only the cluster knows.
            foreach (var partition in Enumerable.Range(0, topic.Partitions + 3))
            {
                var route = Assert.Single(routes, route => layout.ShareOf(route, topic).Has(partition));
                Assert.Equal((from, to), (route.Source.Cluster, route.Destination.Cluster));
            }
        }

        Assert.Equal(3, layout.ProcessesOf(Us).Sum(process => layout.OffsetRoutesTo(Us, process, isActive: true, sources).Count));
        Assert.Empty(layout.RoutesTo(Us, "us-4", isActive: true, sources));
        Assert.Same(layout, layout.Follow(ledger.Image.WithTopic(topics[0])));
    }

    [Fact]
    public void Until_processes_share_the_work_the_active_control_node_does_all_of_it()
    {
        var ledger = new LinkLedger();
        ledger.Announce("us", "us");
        ledger.Announce("us", "a-link");
        var topic = Topic("demo", "t", 4);
        ledger.Change(image => image.WithTopic(topic));
        var layout = LinkLayout.Empty.Follow(ledger.Image);
        Assert.Empty(layout.RoutesTo(Us, "a-link", isActive: false, [(topic.Tenant, Eu)]));
        var share = layout.ShareOf(Assert.Single(layout.RoutesTo(Us, "us", isActive: true, [(topic.Tenant, Eu)])), topic);
        Assert.All(Enumerable.Range(0, 4), partition => Assert.True(share.Has(partition)));
        Assert.Equal("eu working 0 4, a-link idle 0 0, us working 4 0", Shown());

        ledger.Do(new FederationCommand.ChangeLinkProcesses("us", "us", ["us", "a-link"], []));
        Assert.Equal("eu working 0 4, a-link working 2 0, us working 2 0", Shown());

        string Shown() => string.Join(", ", LinkEndpoints.Processes(ledger.Image, null, null, false).Processes.Select(static p => $"{p.Name} {p.State} {p.Receives} {p.Sends}"));
    }

    private static ImmutableArray<string> Names(int count) => [.. Enumerable.Range(1, count).Select(static i => $"us-{i}")];
}
