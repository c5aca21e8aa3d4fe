using System.Collections.Immutable;
using Federation.Core.Homes;
using Kernel;

namespace Federation.Core.Recovery;

/// <summary>One state of the control ledger. After a rollback, versions repeat, but stamps do not.</summary>
/// <param name="Generation">The run of the process that has decided the last record; zero before the first generation.</param>
public sealed record LedgerStamp(Guid Generation, long Version);

/// <summary>
/// The states through which a copy of the ledger has come. Each process that decides begins a generation with its first record. So a
/// ledger that continues from a backup or an old disk can be told from one that has all changes. Immutable.
/// </summary>
/// <param name="Generations">The first stamp of each one, oldest first.</param>
public sealed record LedgerHistory(ImmutableArray<LedgerStamp> Generations, long Version)
{
    public static LedgerHistory Of(FederationImage image) => new(image.Generations, image.Version);

    /// <summary>The present state.</summary>
    public LedgerStamp Last() => new(Generations.IsEmpty ? Guid.Empty : Generations[^1].Generation, Version);

    /// <summary>Whether the ledger has had this state.</summary>
    public bool Includes(LedgerStamp stamp)
    {
        var isForgotten = Generations.Length >= Limits.MaxLedgerGenerations && stamp.Version < Generations[0].Version;
        return isForgotten || Ends().Any(end => Covers(end, stamp));
    }

    /// <summary>The last stamp of each generation.</summary>
    internal IEnumerable<LedgerStamp> Ends()
    {
        var generation = Guid.Empty;
        foreach (var next in Generations)
        {
            yield return new(generation, next.Version - 1);
            generation = next.Generation;
        }

        yield return new(generation, Version);
    }

    internal static bool Covers(LedgerStamp end, LedgerStamp stamp) => end.Generation == stamp.Generation && end.Version >= stamp.Version;

    /// <summary>The image after the first record of a generation.</summary>
    internal static FederationImage Begin(FederationImage image, Guid generation) =>
        image with { Generations = [.. image.Generations.TakeLast(Limits.MaxLedgerGenerations - 1), new(generation, image.Version)] };
}
