using Federation.Core.LogCopies;
using Federation.Core.RegionControl;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated.Network;

/// <summary>The clients' logs fit into one read. So a region now and then believes that a copy is large, or has taken long.</summary>
internal static class LargeLogs
{
    [Hook(typeof(LogReader), "IsWorthAStream")]
    public static bool IsLarge(object reader) => Random.Shared.Next(2) == 0;

    [Hook(typeof(RestoreHandOver), "IsLate")]
    public static bool IsLate(object handOver) => Random.Shared.Next(3) == 0;
}
