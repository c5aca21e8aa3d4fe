using System.Text.Json;
using System.Text.Json.Serialization;
using Tests.Simulation.Federated.Operating;

namespace Tests.Simulation.Federated.Scenarios;

/// <summary>All that a run depends on. Immutable. Its text is JSON, which can be stored and edited.</summary>
/// <param name="Seed">Each actor derives its own random stream from it.</param>
/// <param name="Home">The first home of all mirrored topics.</param>
/// <param name="DistanceMs">How long a packet takes between regions.</param>
/// <param name="Features">Without those that the clusters show.</param>
internal sealed record Scenario(
    ulong Seed,
    string Home,
    int DistanceMs,
    IReadOnlyList<ClusterPlan> Clusters,
    IReadOnlyList<Feature> Features,
    IReadOnlyList<PlannedRound> Rounds)
{
    private static readonly JsonSerializerOptions Json = new()
    {
        WriteIndented = true,
        AllowDuplicateProperties = false,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
        Converters = { new JsonStringEnumConverter(allowIntegerValues: false) },
    };

    /// <summary>Another number gives the same choices of clients and operator, but other delays of packets and other ids.</summary>
    public int Timing { get; init; }

    /// <summary>Of <see cref="BugHooks.Names"/>; empty for the product as it is.</summary>
    public IReadOnlyList<string> Bugs { get; init; } = [];

    /// <summary>The rule that its run has broken; null if none is known.</summary>
    public string? Breaks { get; init; }

    /// <summary>How long checks wait for that rule to hold; null for <see cref="World.MaxWaitMs"/>.</summary>
    public int? MaxWaitMs { get; init; }

    /// <summary>The number of its faults and commands.</summary>
    [JsonIgnore]
    public int Size => Rounds.Sum(static round => round.Faults.Count + round.Commands.Count);

    /// <summary>Throws <see cref="JsonException"/> if the text is no scenario that can run.</summary>
    public static Scenario Parse(string text)
    {
        var scenario = JsonSerializer.Deserialize<Scenario>(text, Json) ?? throw new JsonException("a scenario is an object");
        return scenario.WhyInvalid() is { } why ? throw new JsonException(why) : scenario;
    }

    public string? WhyInvalid()
    {
        var regions = Clusters.Where(static one => one.Name == one.Region).Select(static one => one.Region).ToList();
        var second = Clusters.Skip(regions.Count).ToList();
        if (regions is not (["eu", "us"] or ["eu", "us", "ap"]) || !regions.Contains(Home) || second.Count > 1
            || second.Exists(one => one.Name != $"{one.Region}-b" || !regions.Contains(one.Region)))
        {
            return "the clusters are eu, us, perhaps ap, and perhaps one such as us-b; the home is one of their regions";
        }

        if (Clusters.FirstOrDefault(static one => (one.Brokers, one.Replicas) is not ((1, 1) or (3, 2) or (3, 3))) is { } cluster)
        {
            return $"cluster {cluster.Name} needs one broker and one replica, or three brokers and two or three replicas";
        }

        if (Features.Any(static feature => feature.IsOfMachines() || !Enum.IsDefined(feature)))
        {
            return "the clusters show the number of regions, clusters, brokers and replicas, and Apache Kafka: do not list these features";
        }

        if ((Features.Contains(Feature.AutoFailover) && regions.Count < 3)
            || Features.Any(one => Features.Any(other => !Plan.CanCombine(one, other))))
        {
            return "the product refuses these features together, or with two regions";
        }

        var starts = Rounds.SelectMany(static round => round.Faults.Concat<PlannedAction>(round.Commands)).ToList();
        if (DistanceMs < 0 || MaxWaitMs < 0 || starts.Exists(static one => one.AfterMs < 0 || one is PlannedFault { ForMs: < 0 }))
        {
            return "times are not negative";
        }

        if (starts.Select(static one => one.At).OfType<string>().Except(ProtocolSteps.Names).FirstOrDefault() is { } step)
        {
            return $"there is no step {step}; the steps are {string.Join(", ", ProtocolSteps.Names)}";
        }

        return Bugs.Except(BugHooks.Names).FirstOrDefault() is { } bug
            ? $"there is no bug {bug}; the bugs are {string.Join(", ", BugHooks.Names)}" : null;
    }

    public override string ToString() => JsonSerializer.Serialize(this, Json);
}

/// <summary>Its faults overlap. Its commands run one after the other. Those that are impossible are left out.</summary>
internal sealed record PlannedRound(IReadOnlyList<PlannedFault> Faults, IReadOnlyList<PlannedCommand> Commands);

/// <summary>A fault or a command.</summary>
internal abstract record PlannedAction
{
    /// <summary>One of the <see cref="ProtocolSteps"/>, for which it waits first; null for none.</summary>
    public string? At { get; init; }

    /// <summary>How long it waits then.</summary>
    public int AfterMs { get; init; }

    /// <summary>Draws its machines or options. So these stay the same when other actions are removed.</summary>
    public ulong Seed { get; init; }
}

/// <param name="In">If it is impossible there, it happens in the next region where it is possible.</param>
internal sealed record PlannedFault(Fault Kind, Place In, int ForMs) : PlannedAction;

internal sealed record PlannedCommand(Command Kind) : PlannedAction;

/// <summary>A region, by what it is to a topic when the round begins.</summary>
internal enum Place
{
    Home,
    Mirror,
    OtherMirror,
}
