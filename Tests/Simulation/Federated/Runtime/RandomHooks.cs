namespace Tests.Simulation.Federated.Runtime;

/// <summary>Random numbers and ids come from the seed.</summary>
internal static class RandomHooks
{
    [Hook(typeof(Guid), nameof(Guid.NewGuid))]
    public static Guid NewGuid() => Scheduler.Current.Process.Entropy.NextGuid();

    [Hook(typeof(Random), "get_Shared")]
    public static Random Shared() => new(Scheduler.Current.Process.Entropy.Next(int.MaxValue));

    [Hook("System.Security.Cryptography.RandomNumberGeneratorImplementation", "FillSpan", "System.Security.Cryptography")]
    public static void Fill(Span<byte> bytes) => Shared().NextBytes(bytes);
}
