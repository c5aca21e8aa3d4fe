using Kernel.Machines;

namespace Tests.Simulation.Federated;

internal static class Draws
{
    public static T Pick<T>(this Prng random, IEnumerable<T> choices)
    {
        var all = choices.ToList();
        return all[random.Next(all.Count)];
    }
}
