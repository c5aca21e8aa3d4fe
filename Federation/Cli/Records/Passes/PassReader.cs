using System.Globalization;
using Kernel;

namespace Federation.Cli.Records.Passes;

/// <summary>Reads a topic over HTTP. Partitions that begin at different offsets have cursors of their own, which take turns.</summary>
internal sealed class PassReader(
    RecordsClient client, ReadRequest request, IEnumerable<PassReader.Cursor> cursors, Action flush, Action<string> warn)
    : IRecordReader
{
    private const int PageRecords = 2000;
    private const int WaitSeconds = 10;
    private static readonly TimeSpan IdlePause = TimeSpan.FromMilliseconds(500);

    private readonly Queue<Cursor> _cursors = new(cursors);
    private Queue<HttpRecord> _page = [];
    private int _emptyPages;

    public static async Task<IRecordReader> OpenAsync(
        RecordsClient client, ReadRequest request, Action flush, Action<string> warn, CancellationToken cancel)
    {
        var path = RecordsClient.PathOf(request.Topic);
        var topic = await client.GetAsync(path, RecordsJson.Default.HttpTopic, cancel).ConfigureAwait(false);
        var partitions = request.PartitionsOf(topic.Partitions.Length);
        if (request.From is not ReadStart.BeforeEnd(> 0 and var count))
        {
            var all = partitions.Chunk(Limits.MaxCursorPartitions).Select(some => new Cursor(TextOf(request.From), some));
            return new PassReader(client, request, all, flush, warn);
        }

        Dictionary<int, long> firsts = [], ends = [];
        foreach (var at in partitions)
        {
            (firsts[at], ends[at]) =
                await client.GetAsync($"{path}/partitions/{at}/offsets", RecordsJson.Default.HttpRange, cancel).ConfigureAwait(false);
        }

        return Open(await LastRecords.FindAsync(firsts, ends, count, Open, cancel).ConfigureAwait(false), limits: null);

        PassReader Open(Dictionary<int, long> starts, Dictionary<int, long>? limits) => new(
            client, request with { Follows = request.Follows && limits is null },
            starts.Select(start => new Cursor($"{start.Value}", [start.Key], limits?[start.Key])), flush, warn);
    }

    public async ValueTask<TopicRecord?> ReadAsync(CancellationToken cancel)
    {
        while (_page.Count == 0 && _cursors.TryDequeue(out var cursor))
        {
            flush();
            if (request.Follows && _cursors.Count > 0 && _emptyPages > _cursors.Count)
            {
                _emptyPages = 0;
                await Task.Delay(IdlePause, cancel).ConfigureAwait(false);
            }

            var page = await FetchAsync(cursor, cancel).ConfigureAwait(false);
            _page = new(page.Records.Where(record => record.Offset < (cursor.Limit ?? long.MaxValue)));
            _emptyPages = _page.Count == 0 ? _emptyPages + 1 : 0;
            if (page.Done != true && _page.Count == page.Records.Length)
            {
                _cursors.Enqueue(page.Cursor is null ? cursor : cursor with { From = page.Cursor, Partitions = [] });
            }
        }

        return _page.TryDequeue(out var next) ? next.ToRecord() : null;
    }

    public void MarkPrinted()
    {
    }

    public void Commit() => flush();

    public void Dispose()
    {
    }

    private static string TextOf(ReadStart from) => from switch
    {
        ReadStart.AtOffset(var offset) => $"{offset}",
        ReadStart.AtTime(var ms) => DateTime.UnixEpoch.AddMilliseconds(ms).ToString("O", CultureInfo.InvariantCulture),
        ReadStart.BeforeEnd => "latest",
        _ => "earliest",
    };

    private async Task<HttpPage> FetchAsync(Cursor cursor, CancellationToken cancel)
    {
        var path = $"{RecordsClient.PathOf(request.Topic)}/records?format=binary&limit={PageRecords}"
            + $"&from={Uri.EscapeDataString(cursor.From)}"
            + (cursor.Partitions is [] ? "" : $"&partition={string.Join(',', cursor.Partitions)}")
            + (request.IsUncommitted ? "&isolation=read_uncommitted" : "")
            + (request.Follows ? $"&wait={(_cursors.Count == 0 ? WaitSeconds : 0)}" : "&until=end");
        try
        {
            return await client.GetAsync(path, RecordsJson.Default.HttpPage, cancel).ConfigureAwait(false);
        }
        catch (CliException e) when (!request.Follows && e.Message.Contains("is beyond the end", StringComparison.Ordinal))
        {
            // The offset can also be within an open transaction.
            return new([], Done: true);
        }
        catch (CliException e) when (request.Follows && e.ExitCode is ExitCode.Unreachable or ExitCode.Throttled)
        {
            warn($"{e.Message}; retrying");
            return new([]);
        }
    }

    /// <summary>A position in some partitions.</summary>
    /// <param name="Partitions">Empty if <paramref name="From"/> is a cursor of the API, which has them.</param>
    /// <param name="Limit">The offset at which to stop; null for the end.</param>
    internal sealed record Cursor(string From, int[] Partitions, long? Limit = null);
}
