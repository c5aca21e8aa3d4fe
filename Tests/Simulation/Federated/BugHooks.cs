using Federation.Core.ApacheKafka;
using Federation.Core.Cuts;
using Federation.Core.Homes;
using Federation.Core.RegionControl;
using Federation.Core.TenantMoves;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated;

/// <summary>Turns planted bugs on in all virtual processes. Of each of the product's enums, only the first is planted.</summary>
internal static class BugHooks
{
    private static readonly Dictionary<string, object> Bugs =
        new[] { typeof(PlantedBug), typeof(KafkaBug), typeof(CutBug), typeof(MoveBug) }
        .SelectMany(static kind => Enum.GetValues(kind).Cast<object>().Skip(1)).ToDictionary(static bug => $"{bug.GetType().Name}.{bug}");

    private static object[] _planted = [];

    internal static IEnumerable<string> Names => Bugs.Keys.Union(HookAttribute.All.Select(static one => one.Target.Bug).OfType<string>());

    [Hook(typeof(FederatedTopic), "get_Bug")]
    public static PlantedBug OfHomes(object topic) => Planted<PlantedBug>();

    [Hook(typeof(FederatedTopic), "get_KafkaBug")]
    public static KafkaBug OfKafkaHomes(object topic) => Planted<KafkaBug>();

    [Hook(typeof(KafkaLog), "get_Bug")]
    public static KafkaBug OfKafkaMirrors(object log) => Planted<KafkaBug>();

    [Hook(typeof(RegionMachine), "get_CutBug")]
    public static CutBug OfBundles(object machine) => Planted<CutBug>();

    [Hook(typeof(TenantMover), "get_Bug")]
    public static MoveBug OfTenantMoves(object mover) => Planted<MoveBug>();

    [Hook(typeof(OldCopies), "get_Bug")]
    public static MoveBug OfOldCopies(object copies) => Planted<MoveBug>();

    internal static void Plant(IReadOnlyList<string> names)
    {
        _planted = [.. names.Where(Bugs.ContainsKey).Select(static name => Bugs[name])];
        HookSwitch.Choose(names);
    }

    private static T Planted<T>()
        where T : struct => Array.Find(_planted, static bug => bug is T) as T? ?? default;
}
