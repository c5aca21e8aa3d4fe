using Federation.Core.RegionControl;

namespace Federation.Control.Moves;

/// <summary>Reads the batches that a <see cref="ForkSearch"/> compares.</summary>
internal static class ForkPoint
{
    /// <summary>Returns the first offset at which a replica differs from the home's log. Throws <see cref="IOException"/> when a log cannot be read.</summary>
    /// <param name="own">Returns at least the batch with an offset. If it was deleted, returns no batches, and the offset at which the log starts.</param>
    /// <param name="home">The same for the home's log.</param>
    /// <param name="end">The replica's end offset.</param>
    /// <param name="expected">The offset from which the logs probably differ.</param>
    public static async Task<long> FindAsync(
        Func<long, Task<(byte[] Records, long From)>> own, Func<long, Task<(byte[] Records, long From)>> home, long end, long expected = long.MaxValue, bool isCompacted = false)
    {
        var search = new ForkSearch(expected, end, isCompacted);
        while (search.Next is { } next)
        {
            search.Take(await own(next).ConfigureAwait(false), await home(next).ConfigureAwait(false));
        }

        return search.DiffersFrom;
    }
}
