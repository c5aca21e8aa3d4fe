using Federation.Core.Mirroring;
using Kernel.Machines;
using Tests.Simulation.Federated.Runtime;

namespace Tests.Simulation.Federated.Network;

/// <summary>
/// The clients' records are too small for the lanes of a link. So a link now and then believes that it has just sent a burst of a topic.
/// The next records then take the lanes, and later ones the main connection again.
/// </summary>
internal static class BusyTopics
{
    private const int PushesPerBurst = 50;

    [Hook(typeof(LinkFlow), nameof(LinkFlow.PathOfCurrent), OnlyObserves = true)]
    public static void AddBurst(object flow, object topic, int bytes, Instant now)
    {
        if (Random.Shared.Next(PushesPerBurst) == 0)
        {
            ((SourceTopic)topic).Traffic.Add(16 * LinkFlow.MaxMainBytes, now);
        }
    }
}
