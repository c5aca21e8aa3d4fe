using Kernel.Machines;

namespace Tests.Simulation.Federated;

internal static class Draws
{
    /// <summary>The random stream of one actor. What others draw does not change it.</summary>
    public static Prng StreamOf(ulong seed, string actor) =>
        new(actor.Aggregate(seed, static (mixed, letter) => new Prng(mixed ^ letter).NextBits()));

    public static T Pick<T>(this Prng random, IEnumerable<T> choices)
    {
        var all = choices.ToList();
        return all[random.Next(all.Count)];
    }

    public static List<T> Shuffle<T>(this Prng random, IEnumerable<T> all) => [.. all.OrderBy(_ => random.NextBits())];
}
