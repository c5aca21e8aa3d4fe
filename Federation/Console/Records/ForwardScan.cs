using Federation.WebConsole.Api;

namespace Federation.WebConsole.Records;

/// <summary>Reads a topic with a cursor: from an offset or a time to the ends that it had when the search began, or live from its end.</summary>
/// <param name="partitions">Separated by commas; null for all.</param>
/// <param name="filter">Null: all records match.</param>
internal sealed class ForwardScan(ApiClient api, string topic, string? partitions, Func<ReadRecord, bool>? filter)
{
    public const int SearchedPerStep = 5000;

    private const int BytesPerStep = 4 * 1024 * 1024;

    /// <summary>Finds at most so many records from a position on.</summary>
    /// <param name="from">A value of the API's parameter `from`.</param>
    public async Task<ScanStep> StepAsync(string from, int wanted)
    {
        var page = await ReadAsync(from, filter is null ? wanted : SearchedPerStep, "end").ConfigureAwait(false);
        if (filter is not null && page.Records.Index().Where(item => filter(item.Item)).Select(static item => (int?)item.Index).ElementAtOrDefault(wanted) is { } excess)
        {
            // A cursor is behind a whole page, so read a page that ends before the first match that does not fit.
            page = await ReadAsync(from, excess, "end").ConfigureAwait(false);
        }

        return new(MatchesOf(page), page.Records.Length, page.Done ? null : page.Cursor);
    }

    /// <summary>Finds the records that have arrived since a position, the newest first.</summary>
    public async Task<ScanStep> FollowAsync(string from)
    {
        var page = await ReadAsync(from, SearchedPerStep, until: null).ConfigureAwait(false);
        return new([.. MatchesOf(page).OrderBy(static record => record.Timestamp).Reverse()], page.Records.Length, page.Cursor);
    }

    private List<ReadRecord> MatchesOf(ReadPage page) => [.. page.Records.Where(filter ?? (static _ => true))];

    private Task<ReadPage> ReadAsync(string from, int limit, string? until) =>
        api.GetAsync<ReadPage>(
            $"/kafka/topics/{topic}/records?format=json&dates=iso&from={from}&partition={partitions}&until={until}&limit={
                limit}&max_bytes={BytesPerStep}");
}
