namespace Federation.Cli.Records;

/// <summary>Finds where the last records of partitions begin. Transactions and compaction leave offsets without a record.</summary>
internal static class LastRecords
{
    /// <summary>With these further offsets, the first read usually finds enough records.</summary>
    private const long SpareOffsets = 8;
    private const long MaxWindow = 1_000_000;

    /// <summary>Reads ever larger ranges backward, until each partition has enough records or is read to its start.</summary>
    /// <param name="open">Opens a reader from some offsets up to others.</param>
    public static async Task<Dictionary<int, long>> FindAsync(
        Dictionary<int, long> firsts, Dictionary<int, long> ends, long count,
        Func<Dictionary<int, long>, Dictionary<int, long>, IRecordReader> open, CancellationToken cancel)
    {
        var (starts, limits) = (new Dictionary<int, long>(firsts), new Dictionary<int, long>(ends));
        var missing = ends.ToDictionary(static end => end.Key, _ => count);
        for (var window = Math.Min(count, MaxWindow) + SpareOffsets; ; window = Math.Min(4 * window, MaxWindow))
        {
            var lows = missing.Where(one => one.Value > 0 && limits[one.Key] - firsts[one.Key] > one.Value)
                .ToDictionary(static one => one.Key, one => Math.Max(firsts[one.Key], limits[one.Key] - window));
            if (lows.Count == 0)
            {
                return starts;
            }

            var found = lows.ToDictionary(static low => low.Key, static _ => new Queue<long>());
            using var reader = open(lows, limits);
            while (await reader.ReadAsync(cancel).ConfigureAwait(false) is { Partition: { } at, Offset: { } offset })
            {
                found[at].Enqueue(offset);
                if (found[at].Count > missing[at])
                {
                    found[at].Dequeue();
                }
            }

            cancel.ThrowIfCancellationRequested();
            foreach (var (partition, offsets) in found)
            {
                missing[partition] -= offsets.Count;
                limits[partition] = lows[partition];
                starts[partition] = missing[partition] == 0 ? offsets.Peek() : firsts[partition];
            }
        }
    }
}
