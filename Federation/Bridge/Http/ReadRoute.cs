using Federation.Bridge.Reading;
using Federation.Bridge.Sessions;

namespace Federation.Bridge.Http;

/// <summary>Reads records without state on the server: the answer has a cursor, with which the next request continues.</summary>
internal static class ReadRoute
{
    /// <summary>An answer is sent in parts of this size, so that it is not in memory twice.</summary>
    public const int PartBytes = 64 * 1024;

    private const int DefaultLimit = 500;
    private const int DefaultTicketSeconds = 3600;
    private const int MaxTicketSeconds = 86_400;

    public static async Task ServeAsync(HttpCall call)
    {
        var query = ReadQuery.Of(call);
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(call.Aborted, call.Services.Stopping);
        if (query.IsStream)
        {
            await new EventStream(call, query).RunAsync(ended.Token).ConfigureAwait(false);
            return;
        }

        var reader = await TopicReader.OpenAsync(call.Session, query.Options, ended.Token).ConfigureAwait(false);
        using var page = await reader.ReadAsync((int)(query.Limit ?? DefaultLimit), query.Wait, ended.Token).ConfigureAwait(false);
        var records = new RecordJson(call, query.Format, query.ShowsDates);
        var prepared = await records.PrepareAsync(page.Records).ConfigureAwait(false);
        using (var json = call.Begin())
        {
            json.WriteStartObject();
            json.WriteStartArray("records"u8);
            var (sent, count) = (0L, 0);
            while (count < prepared && !call.Conversions.Budget.IsUsedUp)
            {
                await records.WriteAsync(json, page.Records[count++]).ConfigureAwait(false);
                if (json.BytesCommitted + json.BytesPending - sent >= PartBytes)
                {
                    json.Flush();
                    sent = json.BytesCommitted;
                    await call.FlushAsync(page).ConfigureAwait(false);
                }
            }

            var cursor = count == page.Records.Count ? reader.Cursor : page.CursorAfter(count);
            json.WriteEndArray();
            json.WriteString("cursor"u8, reader.TextOf(cursor));
            json.WriteBoolean("done"u8, cursor.IsDone);
            json.WriteEndObject();
        }

        await call.EndAsync().ConfigureAwait(false);
    }

    public static async Task IssueTicketAsync(HttpCall call)
    {
        if (call.Session.Caller.Certificate is not null)
        {
            throw ProblemKind.Invalid.Error("a ticket needs a password or a token, not a certificate");
        }

        var expiresMs = call.Session.Clock.WallMs + (1000 * (call.Number("seconds", 1, MaxTicketSeconds) ?? DefaultTicketSeconds));
        await call.Session.AskAsync(connection => connection.FindAsync(call.Topic, call.Aborted), call.Aborted).ConfigureAwait(false);
        var ticket = call.Services.Tickets.Issue(call.Session.Caller, call.Topic, expiresMs);
        await call.AnswerAsync(new(ticket, DateTimeOffset.FromUnixTimeMilliseconds(expiresMs)), BridgeJson.Default.TicketAnswer).ConfigureAwait(false);
    }
}
