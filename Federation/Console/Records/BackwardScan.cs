using System.Globalization;
using Federation.WebConsole.Api;
using Kernel;

namespace Federation.WebConsole.Records;

/// <summary>The result of one step through a topic. A step is one request of the browser, so a search stops as soon as the browser asks for no further one.</summary>
/// <param name="Read">How many records were searched.</param>
/// <param name="Next">Where the next step begins; null at the end.</param>
internal sealed record ScanStep(IReadOnlyList<ReadRecord> Found, int Read, string? Next);

/// <summary>Reads a topic from its newest records to its oldest. Logs are read forwards, so each step reads a window of offsets below the last one in each partition.</summary>
/// <param name="filter">Null: all records match.</param>
internal sealed class BackwardScan(ApiClient api, string topic, Func<ReadRecord, bool>? filter)
{
    private const int ListedPerStep = 1000;
    private const int SearchedPerStep = 5000;
    private const int BytesPerStep = 8 * 1024 * 1024;
    private const int MaxAttempts = 24;

    /// <summary>Each request counts as one of the tenant's connections.</summary>
    private const int AtOnce = 4;

    /// <summary>The end is at the first open transaction, because a read cannot begin behind that.</summary>
    public static Task<PartitionOffsets> OffsetsAsync(ApiClient api, string topic, int partition) =>
        api.GetAsync<PartitionOffsets>($"/kafka/topics/{topic}/partitions/{partition}/offsets?isolation=read_committed");

    /// <summary>The position at the ends of some partitions.</summary>
    public async Task<string> BeginAsync(IEnumerable<int> partitions) => TextOf(await EachAsync(partitions, async partition =>
    {
        var offsets = await OffsetsAsync(api, topic, partition).ConfigureAwait(false);
        return new Unread(partition, offsets.BeginningOffset, offsets.EndOffset);
    }).ConfigureAwait(false));

    /// <summary>Finds at most so many records before a position, the newest first.</summary>
    public async Task<ScanStep> StepAsync(string position, int wanted)
    {
        var ranges = Parse(position);
        var parts = Math.Max(1, ranges.Count);
        var size = filter is null ? Math.Min(wanted, ListedPerStep / parts) : SearchedPerStep / parts;
        var windows = await EachAsync(ranges, range => ReadAsync(range, size, BytesPerStep / parts)).ConfigureAwait(false);
        var found = new List<ReadRecord>();
        while (found.Count < wanted && windows.Where(static window => window.Matches.Count > 0).MaxBy(static window => window.Matches.Peek().Timestamp) is { } newest)
        {
            found.Add(newest.Matches.Pop());
        }

        // Matches that did not fit are read again by the next step.
        var left = windows.ConvertAll(static window => window.Matches.TryPeek(out var next) ? window.Below with { End = next.Offset + 1 } : window.Below);
        var read = windows.Zip(left, static (window, rest) => window.Offsets.Count(offset => offset >= rest.End)).Sum();
        return new(found, read, TextOf(left) is { Length: > 0 } text ? text : null);
    }

    /// <summary>Reads the last offsets of a range. The window shrinks if its records are too large for one answer, and grows if compaction has removed them all.</summary>
    private async Task<Window> ReadAsync(Unread range, long size, int maxBytes)
    {
        for (var attempt = 0; attempt < MaxAttempts && range.Start < range.End; attempt++)
        {
            size = Math.Min(size, range.End - range.Start);
            var from = range.End - size;
            var page = await api.GetAsync<ReadPage>(
                $"/kafka/topics/{topic}/records?format=json&dates=iso&until=end&partition={range.Partition}&from={from}&limit={
                    Math.Min(size, SearchedPerStep)}&max_bytes={maxBytes}")
                .ConfigureAwait(false);
            if (page is { Done: false, Records: [] })
            {
                throw new ApiException(503, $"partition {range.Partition} has not returned its records from offset {from} in time");
            }

            if (page is { Done: false, Records: [.., var last] } && last.Offset < range.End - 1)
            {
                size = Math.Max(1, size / 4);
                continue;
            }

            var inside = page.Records.Where(record => record.Offset < range.End).ToList();
            range = range with { End = from };
            if (inside.Count > 0)
            {
                return new(range, new(inside.Where(filter ?? (static _ => true))), inside.ConvertAll(static record => record.Offset));
            }

            size = Math.Min(size, long.MaxValue / 8) * 8;
        }

        return new(range, [], []);
    }

    private static async Task<List<TResult>> EachAsync<T, TResult>(IEnumerable<T> items, Func<T, Task<TResult>> ask)
    {
        var results = new List<TResult>();
        foreach (var some in items.Chunk(AtOnce))
        {
            results.AddRange(await Task.WhenAll(some.Select(ask)).ConfigureAwait(false));
        }

        return results;
    }

    private static string TextOf(IEnumerable<Unread> ranges) =>
        string.Join('_', ranges.Where(static range => range.Start < range.End).Select(static range => $"{range.Partition}.{range.Start}.{range.End}"));

    private static List<Unread> Parse(string position)
    {
        var ranges = position.Split('_', StringSplitOptions.RemoveEmptyEntries);
        return ranges.Length > Limits.MaxConsolePartitions ? throw Damaged()
            : [.. ranges.Select(static range => range.Split('.').Select(NumberOf).ToList() is [<= int.MaxValue and var partition, var start, var end]
                ? new Unread((int)partition, start, end)
                : throw Damaged())];

        static long NumberOf(string text) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : throw Damaged();

        static ApiException Damaged() => ApiException.Invalid("the position in this address is damaged; start the search again");
    }

    /// <summary>The offsets of a partition that are left to read. The end is exclusive.</summary>
    private sealed record Unread(int Partition, long Start, long End);

    /// <param name="Below">What is left before the window.</param>
    /// <param name="Matches">The newest is on top.</param>
    /// <param name="Offsets">Those of all records in the window.</param>
    private sealed record Window(Unread Below, Stack<ReadRecord> Matches, List<long> Offsets);
}
