using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Links;
using Federation.Core.Mirroring;
using Federation.Core.Regions;
using Kernel.Ids;
using Kernel.Machines;

namespace Tests.Simulation.Mirroring;

/// <summary>The link from eu to us with two processes in eu and three in us: a <see cref="SimulatedLink"/> for each pair of them, between the same two clusters.</summary>
internal sealed class SimulatedRoutes
{
    public static readonly string[] Senders = ["eu-1", "eu-2"];
    public static readonly string[] Receivers = ["us-1", "us-2", "us-3"];

    private readonly Prng _prng;
    private readonly SimulatedLink _world;

    public SimulatedRoutes(ulong seed, MirrorSettings? settings = null)
    {
        _prng = new(seed);
        _world = new(seed, settings);
        Routes = Senders.SelectMany(static sender => Receivers.Select(receiver => new LinkRoute(new(SimulatedLink.Eu, "eu", sender), new(SimulatedLink.Us, "us", receiver))))
            .ToDictionary(static route => route, route => new SimulatedLink(_world, route, _prng.NextBits()));
        var nodes = Senders.Concat(Receivers).Select(static name =>
            new RegionNode(new(name[..2]), name, ImmutableSortedDictionary<string, string>.Empty.Add(ActiveRoles.Link, $"http://{name}")));
        Image = FederationImage.Empty with { Nodes = nodes.ToImmutableSortedDictionary(static node => node.Key, static node => node, StringComparer.Ordinal) };
        Share("eu", Senders);
        Share("us", Receivers);
        DivideLimit();
    }

    public Dictionary<LinkRoute, SimulatedLink> Routes { get; }
    public SimulatedTime Time => _world.Time;
    public SimulatedSourceCluster Cluster => _world.Cluster;
    public SimulatedCopyBroker Copies => _world.Copies;
    public FederationImage Image { get; private set; }

    /// <summary>The bandwidth limit of the link.</summary>
    public long? Limit { get; set; }

    /// <summary>Receivers that get no changes of the ledger, and so keep mirroring what others have by now.</summary>
    public HashSet<string> CutOff { get; } = [];

    public List<PartitionMirrorStatus> Status() => [.. Routes.Values.SelectMany(link => link.Machine.Status(Time.Now))];

    public SourceTopicState AddTopic(string tenant, string name, int partitions)
    {
        var topic = new SourceTopicState($"{tenant}.{name}", _prng.NextGuid(), partitions, brokers: 2);
        Cluster.Topics.Add(topic.Name, topic);
        Declare(topic);
        return topic;
    }

    public void Declare(SourceTopicState topic)
    {
        var (tenant, name) = QualifiedName.Parse(topic.Name);
        Publish(Image.WithTopic(new(new(tenant), name, topic.Logs.Count, SimulatedLink.Eu, [SimulatedLink.Us], 1, ImmutableSortedDictionary<string, string>.Empty)));
    }

    public void Share(string region, IEnumerable<string> processes) => Publish(Image with { LinkProcesses = Image.LinkProcesses.SetItem(region, [.. processes]) });

    public void Publish(FederationImage image)
    {
        Image = image;
        foreach (var (_, link) in Routes.Where(route => !CutOff.Contains(route.Key.Destination.Process)))
        {
            link.Follow(image);
        }
    }

    private void DivideLimit()
    {
        var open = Routes.Values.Where(static link => link.SourceMachine is not null).ToList();
        var rates = Limit is { } limit ? LinkBandwidth.Divide(limit, open.ConvertAll(link => link.SourceMachine!.Demands(Time.Now))) : null;
        foreach (var (i, link) in open.Index())
        {
            link.SetRate(rates?[i]);
        }

        Time.After(TimeSpan.FromMilliseconds(250), DivideLimit);
    }
}
