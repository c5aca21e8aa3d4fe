using Federation.Core.ApacheKafka;
using Federation.Core.Cuts;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated;

/// <summary>Turns one of the product's planted bugs on in all virtual processes.</summary>
internal static class BugHooks
{
    private static readonly Dictionary<string, object> Bugs =
        new[] { typeof(PlantedBug), typeof(KafkaBug), typeof(CutBug), typeof(MoveBug) }
        .SelectMany(static kind => Enum.GetValues(kind).Cast<object>().Skip(1)).ToDictionary(static bug => $"{bug.GetType().Name}.{bug}");

    private static object? _planted;

    internal static IEnumerable<string> Names => Bugs.Keys.Union(HookAttribute.All.Select(static one => one.Target.Bug).OfType<string>());

    [Hook(typeof(FederatedTopic), "get_Bug")]
    public static PlantedBug OfHomes(object topic) => _planted as PlantedBug? ?? default;

    [Hook(typeof(FederatedTopic), "get_KafkaBug")]
    public static KafkaBug OfKafkaHomes(object topic) => _planted as KafkaBug? ?? default;

    [Hook(typeof(KafkaLog), "get_Bug")]
    public static KafkaBug OfKafkaMirrors(object log) => _planted as KafkaBug? ?? default;

    [Hook(typeof(RegionMachine), "get_CutBug")]
    public static CutBug OfBundles(object machine) => _planted as CutBug? ?? default;

    [Hook(typeof(TenantMover), "get_Bug")]
    public static MoveBug OfTenantMoves(object mover) => _planted as MoveBug? ?? default;

    [Hook(typeof(OldCopies), "get_Bug")]
    public static MoveBug OfOldCopies(object copies) => _planted as MoveBug? ?? default;

    internal static void Plant(string? name)
    {
        _planted = Bugs.GetValueOrDefault(name ?? "");
        HookSwitch.Choose(name);
    }
}
