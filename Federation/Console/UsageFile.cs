using Federation.WebConsole.Api;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Federation.WebConsole;

/// <summary>Serves a month's usage as CSV. A link cannot go to the control API itself, because a browser would not send the token.</summary>
internal static class UsageFile
{
    public const string Path = ConsoleSite.Root + "/usage.csv";

    public static async Task ServeAsync(Visit visit)
    {
        var report = await visit.Api.GetAsync(TrafficCalls.Usage(visit["tenant"], visit["month"])).ConfigureAwait(false);
        var response = visit.Context.Response;
        response.ContentType = "text/csv; charset=utf-8";
        response.Headers.ContentDisposition = Address.Of($"attachment;filename=usage-{report.Month}{(report.Unknown.Length > 0 ? "-incomplete" : "")}.csv");
        await response.WriteAsync(report.ToCsv(), visit.Context.RequestAborted).ConfigureAwait(false);
    }
}
