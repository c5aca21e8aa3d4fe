using System.Net;
using System.Runtime.CompilerServices;
using Federation.Core.Homes;
using Kernel.Ids;
using Kernel.Machines;
using Protocol.Transport;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Network;
using Tests.Simulation.Federated.Runtime;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated;

/// <summary>The machines of one run, and what its clients, its operator and its checks share.</summary>
internal sealed class World
{
    public const int MaxWaitMs = 180_000;

    private const int MaxSkewMs = 60_000;

    private readonly Scenario _scenario;
    private readonly Dictionary<string, Prng> _streams = [];
    private FederationImage _ledger = FederationImage.Empty;

    public World(Scenario scenario, string folder)
    {
        (_scenario, Folder, Plan) = (scenario, folder, new(scenario));
        Network = new(TimingOf("network").NextBits(), scenario.DistanceMs);
        foreach (var (index, region) in Plan.Regions.Index())
        {
            AddRegion(region, (byte)(index + 1));
        }
    }

    /// <summary>That of the present run.</summary>
    public static World Current { get; set; } = null!;

    public static long NowMs => Scheduler.Current.NowMs;

    public string Folder { get; }

    public Plan Plan { get; }

    public VirtualNetwork Network { get; }

    public List<Machine> Machines { get; } = [];

    public Story Story { get; } = new();

    public History History { get; } = new();

    /// <summary>The credential of the tenant that reads shared topics; null until it exists.</summary>
    public BrokerAccess? ReaderAccess { get; set; }

    /// <summary>Whether the present round has no fault. Then clients can rely on more.</summary>
    public bool IsCalm { get; set; }

    public bool HasWaitedInVain { get; private set; }

    /// <summary>The newest ledger that a region has had. It tells the checks where to look, never what is right.</summary>
    public FederationImage Ledger => _ledger = Plan.Regions is [var keeper, _]
        ? ControlOf(keeper).Ledger ?? _ledger
        : Machines.Select(static machine => machine.Ledger).Append(_ledger).MaxBy(static image => image?.Version ?? -1)!;

    /// <summary>Ends the run if a task in the background fails.</summary>
    public static void Watch(Task task) => task.ContinueWith(
        static failed => Scheduler.Current.Fail(failed.Exception?.InnerException ?? new TaskCanceledException(failed)),
        TaskContinuationOptions.NotOnRanToCompletion);

    /// <summary>A rule that has to hold within three minutes.</summary>
    /// <param name="whyNot">Returns null when it holds.</param>
    public static async Task EventuallyAsync(string rule, Func<Task<string?>> whyNot, [CallerFilePath] string file = "")
    {
        var (endMs, pauseMs) = (NowMs + (rule == Current._scenario.Breaks ? Current._scenario.MaxWaitMs ?? MaxWaitMs : MaxWaitMs), 250);
        while (await whyNot() is { } reason)
        {
            Current.HasWaitedInVain |= NowMs >= endMs;
            Invariant.Require(rule, NowMs < endMs, reason);
            Story.Detail($"waits: {reason}");
            await Task.Delay(pauseMs = Math.Min(4_000, pauseMs * 3 / 2));
        }

        Rules.Count(rule, file);
    }

    /// <summary>The random stream of an actor.</summary>
    public Prng RandomOf(string actor) =>
        _streams.TryGetValue(actor, out var known) ? known : _streams[actor] = Draws.StreamOf(_scenario.Seed, actor);

    /// <summary>The same for what changes with <see cref="Scenario.Timing"/>.</summary>
    public Prng TimingOf(string actor) => RandomOf($"{actor} with timing {_scenario.Timing}");

    public Machine ControlOf(string region) => Machines.Single(machine => machine.Name == region);

    public List<Machine> GatewaysOf(string region) => Machines.FindAll(one => one.Region == region && one.Roles.Contains("gateway"));

    public List<Machine> BrokersOf(string cluster) => Machines.FindAll(machine => machine.Cluster?.Name == cluster);

    /// <summary>The cluster on which a tenant lives in a region.</summary>
    public ClusterPlan ClusterIn(string region, string tenant = "demo") =>
        Plan.Clusters.Single(one => one.Name == Ledger.PlacementOf(new RegionId(region), tenant));

    public string BucketOf(string cluster) => Directory.CreateDirectory(Path.Combine(Folder, "buckets", cluster)).FullName;

    public FederatedTopic? Find(TopicPlan topic) => Ledger.Topics.GetValueOrDefault(topic.ClusterName);

    public string HomeOf(TopicPlan topic) => Find(topic)?.Home.Name ?? topic.FirstHome;

    /// <summary>The home, and then the mirrors.</summary>
    public List<string> RegionsOf(TopicPlan topic) => [HomeOf(topic), .. Find(topic)?.Mirrors.Select(static region => region.Name) ?? []];

    private void AddRegion(string region, byte number)
    {
        var skewMs = Plan.Has(Feature.SkewedClocks) ? RandomOf($"clock of {region}").Next(2 * MaxSkewMs) - MaxSkewMs : 0;
        foreach (var cluster in Plan.Clusters.Where(cluster => cluster.Region == region))
        {
            var sharesMachine = cluster.Name == region && !cluster.IsKafka && RandomOf($"broker of {region}").Chance(0.6);
            for (var id = 1; id <= cluster.Brokers; id++)
            {
                Add(id == 1 && sharesMachine ? region : $"{cluster.Name}-{id}", cluster, id);
            }
        }

        if (!Machines.Exists(machine => machine.Name == region))
        {
            Add(region, cluster: null, id: 0);
        }

        if (Plan.Has(Feature.SecondGateway) && (region == Plan.Home || region == Plan.SharedRegion))
        {
            Add($"{region}-gateway", cluster: null, id: 0, "gateway");
        }

        if (Plan.Has(Feature.SecondLink) && (region == Plan.Home || RandomOf($"link of {region}").Chance(0.5)))
        {
            Add($"{region}-link", cluster: null, id: 0, "link");
        }

        void Add(string name, ClusterPlan? cluster, int id, params string[] roles) => Machines.Add(
            new(this, name, region, new IPAddress([198, 18, number, (byte)(Machines.Count + 1)]))
            {
                Cluster = cluster, BrokerId = id, SkewMs = skewMs,
                Zone = Plan.Has(Feature.Zones) ? $"zone-{(id > 0 ? id : 1 + (Machines.Count % 3))}" : null,
                Roles = name != region ? roles
                    : ["gateway", "link", "control", .. Plan.Has(Feature.Schemas) ? ["registry", "http"] : (string[])[]],
            });
    }
}
