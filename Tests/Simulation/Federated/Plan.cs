using Kernel.Machines;

namespace Tests.Simulation.Federated;

internal enum Feature
{
    Transactions,
    Bundle,
    Groups,
    ShareGroups,
    Compaction,
    Tiering,
    RpoZero,
    AutoFailover,
    ThreeBrokers,
    TwoReplicas,
    SecondCluster,
    ApacheKafka,
    OtherDefaults,
    SkewedClocks,
    LongTransactions,
    SecondGateway,
    AppendTime,
    Deletions,
    Schemas,
    SecondLink,
    Followers,
    Zones,
    Policies,
    SharedTopics,
}

internal sealed record ClusterPlan(string Name, string Region, int Brokers, bool IsKafka)
{
    public const string OtherMaxBatchBytes = "2000000";

    /// <summary>The default replication factor.</summary>
    public int Replicas { get; init; }

    /// <summary>Whether its defaults keep records for ever, and allow larger batches.</summary>
    public bool HasOtherDefaults { get; init; }
}

internal sealed record TopicPlan(string Name, string FirstHome)
{
    public const int Partitions = 2;

    /// <summary>A client creates it, and only its region has it.</summary>
    public bool IsLocal { get; init; }

    public bool IsCompacted { get; init; }

    public bool IsTiered { get; init; }

    public bool HasRpoZero { get; init; }

    /// <summary>Its records get the home's time.</summary>
    public bool HasAppendTime { get; init; }

    public bool IsInBundle => Name.StartsWith(Plan.BundlePrefix, StringComparison.Ordinal);

    /// <summary>The owner's name for it.</summary>
    public string OwnName { get => field ?? Name; init; }

    public string ClusterName => $"demo.{OwnName}";

    /// <summary>The topic under the name that its reader uses.</summary>
    public TopicPlan Attached() => this with { Name = $"shared-{Name}", OwnName = Name };

    public override string ToString() => Name;
}

/// <summary>The federation that a seed draws.</summary>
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

    public Plan(Prng random, Focus focus, ulong seed)
    {
        // These take no draw, so a seed has the same machines with and without them.
        Dictionary<Feature, bool> bySeed = new()
        {
            [Feature.Zones] = seed % 4 < 2, [Feature.Followers] = seed % 2 == 0, [Feature.Policies] = seed % 5 == 4,
            [Feature.SharedTopics] = seed % 3 == 2,
        };
        Features.UnionWith(bySeed.Keys.Where(feature => focus.Has($"{feature}", bySeed[feature])));
        foreach (var feature in Enum.GetValues<Feature>().Except(bySeed.Keys).OrderBy(_ => random.NextBits()))
        {
            if (focus.Has($"{feature}", random.Chance(0.45)) && Features.All(other => CanCombine(feature, other)))
            {
                Features.Add(feature);
            }
        }

        Regions = Has(Feature.AutoFailover) || focus.NeedsThreeRegions || random.Chance(0.25) ? ["eu", "us", "ap"] : ["eu", "us"];

        // The only region with the ledger cannot be failed over.
        Home = random.Pick(Regions.Count == 2 ? [.. Regions, Regions[1], Regions[1]] : Regions);
        DrawClusters(random);
        DrawTopics(random);
    }

    public SortedSet<Feature> Features { get; } = [];

    /// <summary>With two regions, the first has the ledger. Three have a quorum.</summary>
    public IReadOnlyList<string> Regions { get; }

    /// <summary>The first home of all mirrored topics.</summary>
    public string Home { get; }

    public List<ClusterPlan> Clusters { get; } = [];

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

    private void DrawClusters(Prng random)
    {
        var places = Regions.Select(static region => (Name: region, Region: region)).ToList();
        if (Has(Feature.SecondCluster) && random.Pick(Regions) is var shared)
        {
            places.Add(($"{shared}-b", shared));
        }

        var (large, kafka) = (random.Pick(places), random.Pick(places));
        foreach (var place in places)
        {
            var isKafka = Has(Feature.ApacheKafka) && (place == kafka || random.Chance(0.3));
            Clusters.Add(new(place.Name, place.Region, Has(Feature.ThreeBrokers) && place == large ? 3 : 1, isKafka)
            {
                Replicas = !Has(Feature.ThreeBrokers) || place != large ? 1 : Has(Feature.TwoReplicas) ? 2 : 3,
                HasOtherDefaults = Has(Feature.OtherDefaults) && place.Name == Home,
            });
        }
    }

    private void DrawTopics(Prng random)
    {
        var full = new TopicPlan("orders", Home)
        {
            IsCompacted = Has(Feature.Compaction),
            IsTiered = Has(Feature.Tiering),
            HasRpoZero = Has(Feature.RpoZero),
            HasAppendTime = Has(Feature.AppendTime),
        };
        Topics.Add(full);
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

        if (Has(Feature.Deletions))
        {
            Topics.Add(full with { Name = DeletedTopic, IsCompacted = false });
        }

        if (Has(Feature.Bundle))
        {
            full = full with { HasRpoZero = full.HasRpoZero && !HasBundleOnKafka };
            Topics.Add(full with { Name = "app-input", IsCompacted = false });
            Topics.Add(full with { Name = "app-output", IsCompacted = false, HasRpoZero = full.HasRpoZero && random.Chance(0.5) });
            Topics.Add(full with { Name = "app-state" });
        }
    }
}
