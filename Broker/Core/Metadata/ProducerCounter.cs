namespace Broker.Core.Metadata;

/// <summary>
/// The counter from which a cluster takes producer ids. It never lags behind the clock, at one id per millisecond. So a cluster that returns with an empty or old disk
/// does not repeat ids, although it does not remember them. Other regions do: they would take a new producer's first batches for retries, and drop them.
/// </summary>
internal static class ProducerCounter
{
    /// <summary>2020-01-01 UTC, in milliseconds since the Unix epoch.</summary>
    private const long StartMs = 1_577_836_800_000;

    /// <summary>A clock that is wrong by centuries must not use up the counter's 48 bits.</summary>
    private const long MaxFromClock = 1L << 44;

    /// <summary>The counter's value for the first id of a new block.</summary>
    /// <param name="stored">The value after the last block that the cluster remembers.</param>
    /// <param name="wallMs">The time in milliseconds since the Unix epoch.</param>
    public static long Next(long stored, long wallMs) => Math.Max(stored, Math.Min(wallMs - StartMs, MaxFromClock));
}
