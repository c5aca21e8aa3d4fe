using System.Text.Json.Serialization;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated;

/// <param name="Replicas">The default replication factor.</param>
internal sealed record ClusterPlan(string Name, string Region, int Brokers, int Replicas, bool IsKafka)
{
    public const string OtherMaxBatchBytes = "2000000";

    /// <summary>Whether its defaults keep records for ever, and allow larger batches.</summary>
    [JsonIgnore]
    public bool HasOtherDefaults { get; init; }
}

internal sealed record TopicPlan(string Name, string FirstHome)
{
    public const int Partitions = 2;

    /// <summary>A client creates it, and only its region has it.</summary>
    public bool IsLocal { get; init; }

    public bool IsCompacted { get; init; }

    public bool IsTiered { get; init; }

    public int MaxMirrors { get; init; } = int.MaxValue;

    public bool HasRpoZero { get; init; }

    /// <summary>Its records get the home's time.</summary>
    public bool HasAppendTime { get; init; }

    /// <summary>The name under which its first home writes to it, if it is a part of an active-active topic; otherwise null.</summary>
    public string? PlainName { get; init; }

    public bool IsInBundle => Name.StartsWith(Plan.BundlePrefix, StringComparison.Ordinal);

    /// <summary>The owner's name for it.</summary>
    public string OwnName { get => field ?? Name; init; }

    public string ClusterName => $"demo.{OwnName}";

    /// <summary>The topic under the name that its reader uses.</summary>
    public TopicPlan Attached() => this with { Name = $"shared-{Name}", OwnName = Name };

    public override string ToString() => Name;
}

/// <summary>The regions, clusters and topics of a scenario.</summary>
internal sealed class Plan
{
    public const string BundlePrefix = "app-";

    /// <summary>A topic without records, which joins and leaves the bundle.</summary>
    public const string SpareTopic = "spare";

    /// <summary>The operator deletes its records, and the whole topic.</summary>
    public const string DeletedTopic = "notes";

    /// <summary>A local topic in the region with two clusters, for the client that bypasses the gateways.</summary>
    public const string DirectTopic = "direct";

    /// <summary>The topic of the clients that change regions. It keeps its mirrors.</summary>
    public const string FollowedTopic = "events";

    public const string ActiveActiveTopic = "sales";

    public Plan(Scenario scenario)
    {
        (Home, Features) = (scenario.Home, [.. scenario.Features]);
        Clusters = [.. scenario.Clusters.Select(one => one with { HasOtherDefaults = Has(Feature.OtherDefaults) && one.Name == Home })];
        Regions = [.. Clusters.Select(static cluster => cluster.Region).Distinct()];
        Dictionary<Feature, bool> ofMachines = new()
        {
            [Feature.ThreeRegions] = Regions.Count == 3,
            [Feature.ThreeBrokers] = Clusters.Exists(static cluster => cluster.Brokers == 3),
            [Feature.TwoReplicas] = Clusters.Exists(static cluster => cluster.Replicas == 2),
            [Feature.SecondCluster] = SharedRegion is not null,
            [Feature.ApacheKafka] = Clusters.Exists(static cluster => cluster.IsKafka),
        };
        Features.UnionWith(ofMachines.Keys.Where(feature => ofMachines[feature]));
        AddTopics(outputMayLag: Draws.StreamOf(scenario.Seed, "topics").Chance(0.5));
    }

    public SortedSet<Feature> Features { get; }

    /// <summary>With two regions, the first has the ledger. Three have a quorum.</summary>
    public IReadOnlyList<string> Regions { get; }

    /// <summary>The first home of all mirrored topics.</summary>
    public string Home { get; }

    public List<ClusterPlan> Clusters { get; }

    /// <summary>The region in which the tenant can move; null if there is none.</summary>
    public string? SharedRegion => Clusters.Find(static cluster => cluster.Name != cluster.Region)?.Region;

    public List<TopicPlan> Topics { get; } = [];

    /// <summary>Such a bundle can have neither rpo.max nor automatic failover.</summary>
    public bool HasBundleOnKafka => Has(Feature.Bundle) && Has(Feature.ApacheKafka);

    public TopicPlan this[string topic] => Topics.Single(one => one.Name == topic);

    /// <summary>False for what the product refuses: see docs/evaluate/guarantees.md.</summary>
    public static bool CanCombine(Feature one, Feature other) => (one < other ? (one, other) : (other, one))
        is not (Feature.Compaction, Feature.Tiering);

    public bool Has(Feature feature) => Features.Contains(feature);

    public override string ToString() => $"{string.Join(", ", Features)}; the home is {Home}; clusters: "
        + string.Join(", ", Clusters.Select(static one => $"{one.Name} ({one.Brokers}{(one.IsKafka ? ", Kafka" : "")})"));

    private void AddTopics(bool outputMayLag)
    {
        var full = new TopicPlan("orders", Home)
        {
            IsCompacted = Has(Feature.Compaction),
            IsTiered = Has(Feature.Tiering),
            HasRpoZero = Has(Feature.RpoZero),
            HasAppendTime = Has(Feature.AppendTime),
        };
        Topics.Add(Has(Feature.OneMirror) ? full with { MaxMirrors = 1 } : full);
        if (Has(Feature.Transactions))
        {
            Topics.AddRange(Regions.Select(static region => new TopicPlan($"local-{region}", region) { IsLocal = true }));
        }

        if (SharedRegion is { } shared)
        {
            Topics.Add(new(DirectTopic, shared) { IsLocal = true });
        }

        if (Has(Feature.Followers))
        {
            Topics.Add(full with { Name = FollowedTopic });
        }

        if (Has(Feature.ActiveActive))
        {
            var writers = Regions.OrderBy(region => region != Home).Take(2);
            var part = full with { PlainName = ActiveActiveTopic, HasRpoZero = false };
            Topics.AddRange(writers.Select(region => part with { Name = $"{ActiveActiveTopic}.{region}", FirstHome = region }));
        }

        if (Has(Feature.Deletions))
        {
            Topics.Add(full with { Name = DeletedTopic, IsCompacted = false });
        }

        if (Has(Feature.Bundle))
        {
            full = full with { HasRpoZero = full.HasRpoZero && !HasBundleOnKafka };
            Topics.Add(full with { Name = "app-input", IsCompacted = false });
            Topics.Add(full with { Name = "app-output", IsCompacted = false, HasRpoZero = full.HasRpoZero && !outputMayLag });
            Topics.Add(full with { Name = "app-state" });
        }
    }
}
