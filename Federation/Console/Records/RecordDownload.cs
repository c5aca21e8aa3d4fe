using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Kernel;

namespace Federation.WebConsole.Records;

/// <summary>Serves what a search finds as a file. The file is collected first, so that its name can say that it is incomplete.</summary>
internal static class RecordDownload
{
    public const string Path = ConsoleSite.Root + "/download";

    public static async Task ServeAsync(Visit visit)
    {
        var (topic, format) = (visit.Need("topic"), visit["format"] ?? "json");
        if (format is not ("json" or "csv") || visit["start"] == "live")
        {
            throw ApiException.Invalid("a download has the format json or csv, and cannot follow new records");
        }

        var api = await visit.OpenTenantAsync(visit.Need("tenant")).ConfigureAwait(false);
        var partitions = await api.GetAsync<object[]>($"/kafka/topics/{topic}/partitions").ConfigureAwait(false);
        var (scan, file) = (new TopicScan(visit, api, partitions.Length), new RecordFile(isCsv: format == "csv"));
        await scan.FindGapsAsync().ConfigureAwait(false);
        var cut = await FillAsync(file, scan, visit.Time).ConfigureAwait(false);
        string[] caveats = [.. scan.Caveats.Prepend(cut).OfType<string>()];

        var response = visit.Context.Response;
        response.ContentType = format == "csv" ? "text/csv; charset=utf-8" : "application/json";
        response.Headers.ContentDisposition =
            Address.Of($"attachment;filename={topic}{(caveats.Length > 0 ? "-incomplete" : "")}.{format}");
        foreach (var piece in file.Pieces(caveats))
        {
            await response.Body.WriteAsync(piece, visit.Context.RequestAborted).ConfigureAwait(false);
        }
    }

    /// <summary>Returns why the file is cut; null if the search has reached its end.</summary>
    private static async Task<string?> FillAsync(RecordFile file, TopicScan scan, TimeProvider time)
    {
        const string Advice = "Narrow the search, or use fed consume.";
        var (began, read, position) = (time.GetTimestamp(), 0L, (string?)null);
        do
        {
            if (read >= Limits.MaxConsoleSearchRecords || time.GetElapsedTime(began).TotalMilliseconds >= Limits.MaxConsoleSearchMs)
            {
                return $"The search has stopped at its limit, after {Show.Count(read, "record")}. {Advice}";
            }

            var step = await scan.StepAsync(position, ForwardScan.SearchedPerStep).ConfigureAwait(false);
            if (!step.Found.All(file.TryAdd))
            {
                return $"The file is cut after {Show.Count(file.Count, "record")}. {Advice}";
            }

            (read, position) = (read + step.Read, step.Next);
        }
        while (position is not null);
        return null;
    }
}
