using System.Buffers;
using System.IO.Pipelines;
using System.Text;
using System.Text.Json;
using Federation.Bridge.Reading;
using Federation.Bridge.Sessions;
using Kernel;
using Kernel.Machines;
using Microsoft.AspNetCore.Http;

namespace Federation.Bridge.Http;

/// <summary>
/// Streams records as server-sent events. The id of an event is the cursor after it, so a client that connects again, to any region, misses
/// nothing. A long cursor would be most of the stream, so only some events have one; after a broken connection, the others arrive again.
/// One for each request.
/// </summary>
internal sealed class EventStream(HttpCall call, ReadQuery query)
{
    /// <summary>Every event has an id if the cursor has at most this many partitions.</summary>
    private const int FewPartitions = 32;

    /// <summary>Otherwise, this many bytes of records pay for one byte of an id.</summary>
    private const int BytesPerIdByte = 8;

    /// <summary>Proxies close connections that are silent for much longer.</summary>
    private static readonly TimeSpan KeepAlive = TimeSpan.FromSeconds(15);

    /// <summary>Records are followed by a cursor after at most this time.</summary>
    private static readonly TimeSpan IdInterval = TimeSpan.FromSeconds(1);

    private readonly RecordJson _records = new(call, query.Format, query.ShowsDates);
    private readonly PipeWriter _body = call.Context.Response.BodyWriter;
    private Utf8JsonWriter? _json;
    private string? _lastId;
    private Instant? _lastIdAt;
    private long _bytesSinceId;

    // The position after the last record, if its event had no id.
    private Cursor? _unsent;

    private bool IsIdOld => _lastIdAt is not { } at || call.Session.Clock.Monotonic - at >= IdInterval;

    public static bool IsWanted(HttpRequest request) => request.Headers.Accept.Any(static types => types?.Contains(MediaTypes.Events, StringComparison.OrdinalIgnoreCase) == true);

    /// <summary>Writes a problem as the last event, also if it is the first one. A browser gives up after an error status, but connects again when a stream ends.</summary>
    public static void End(HttpCall call, Problem problem)
    {
        call.Problem = problem;
        var body = call.Context.Response.BodyWriter;
        using var json = call.HasBegun ? new(body, Answers.Style) : Open(call);
        body.Write("event: problem\ndata: "u8);
        json.WriteStartObject();
        Answers.WriteProblem(json, problem, problem.Code);
        json.WriteEndObject();
        json.Flush();
        body.Write("\n\n"u8);
    }

    public async Task RunAsync(CancellationToken cancel)
    {
        TopicReader? reader = null;
        try
        {
            reader = await TopicReader.OpenAsync(call.Session, query.Options, cancel).ConfigureAwait(false);
            if (reader.Cursor.IsDone && call.Header("Last-Event-ID") is not null)
            {
                // After this status, browsers do not connect again.
                call.Context.Response.StatusCode = StatusCodes.Status204NoContent;
                return;
            }

            // The first page does not wait, so that a cursor which cannot be used gets an error status.
            for (var wait = TimeSpan.Zero; ; wait = NextWait())
            {
                using var page = await reader.ReadAsync(Limits.MaxBridgeRecords, wait, cancel).ConfigureAwait(false);
                await SendAsync(reader, page, cancel).ConfigureAwait(false);
                if (reader.Cursor.IsDone)
                {
                    return;
                }
            }
        }
        catch (Exception e) when (e is ProblemException or OperationCanceledException && call.HasBegun && !call.Aborted.IsCancellationRequested)
        {
            if (_unsent is { } position)
            {
                WriteCursor("position", reader!.TextOf(position));
            }

            End(call, call.Services.ProblemOf(e));
        }
        finally
        {
            _json?.Dispose();
        }
    }

    private static Utf8JsonWriter Open(HttpCall call)
    {
        // nginx would otherwise collect the events.
        call.Context.Response.Headers["X-Accel-Buffering"] = "no";
        var json = call.Begin(mediaType: MediaTypes.Events);
        call.Context.Response.BodyWriter.Write("retry: 1000\n"u8);
        return json;
    }

    private TimeSpan NextWait()
    {
        var leftMs = call.ExpiresMs - call.Session.Clock.WallMs ?? long.MaxValue;
        var wait = _unsent is null ? KeepAlive : IdInterval;
        return leftMs > 0 ? TimeSpan.FromMilliseconds(Math.Min(leftMs, wait.TotalMilliseconds)) : throw ReadTickets.Expired();
    }

    private bool NeedsId(Cursor cursor, bool endsPage)
    {
        // A stream is usually interrupted between two pages, so an id is worth more at the end of one.
        var isPaidFor = _bytesSinceId >= _lastId!.Length * (endsPage ? BytesPerIdByte / 2 : BytesPerIdByte);
        return query.HasAllIds || cursor.Positions.Count <= FewPartitions || isPaidFor || (endsPage && IsIdOld);
    }

    private async Task SendAsync(TopicReader reader, Page page, CancellationToken cancel)
    {
        var prepared = await _records.PrepareAsync(page.Records).ConfigureAwait(false);
        var cursor = page.Start.Copy();
        if (_lastId is null)
        {
            WriteCursor("position", reader.TextOf(cursor));
        }

        foreach (var (index, record) in page.Records.Index())
        {
            if (index == prepared)
            {
                await call.FlushAsync(page).ConfigureAwait(false);
                prepared = await _records.PrepareAsync(page.Records, index).ConfigureAwait(false);
            }

            if (call.Conversions.Budget.IsUsedUp)
            {
                await call.FlushAsync().ConfigureAwait(false);
                await call.Conversions.RenewAsync(cancel).ConfigureAwait(false);
            }

            cursor.Move(record.Partition, record.Offset + 1, record.Epoch);
            var isLast = ReferenceEquals(record, page.Records[^1]);
            var id = NeedsId(cursor, isLast) ? reader.TextOf(isLast ? reader.Cursor : cursor) : null;
            await _records.WriteAsync(Begin(name: null, id), record).ConfigureAwait(false);
            EndEvent();
            _bytesSinceId += _json!.BytesCommitted;
            _unsent = id is null ? cursor : null;
            _lastIdAt = id is null ? _lastIdAt : call.Session.Clock.Monotonic;
            if (_body.UnflushedBytes >= ReadRoute.PartBytes)
            {
                await call.FlushAsync(page).ConfigureAwait(false);
            }
        }

        // The cursor also moves without records, past transaction markers and aborted records.
        var next = reader.TextOf(reader.Cursor);
        if (reader.Cursor.IsDone || (page.Records.Count == 0 && next != _lastId))
        {
            WriteCursor(reader.Cursor.IsDone ? "end" : "position", next);
        }
        else if (page.Records.Count == 0)
        {
            _body.Write(":\n\n"u8);
        }

        await call.FlushAsync().ConfigureAwait(false);
    }

    private void WriteCursor(string name, string cursor)
    {
        var json = Begin(name, cursor);
        json.WriteStartObject();
        json.WriteString("cursor"u8, cursor);
        json.WriteEndObject();
        EndEvent();
    }

    /// <param name="name">Null for a record.</param>
    /// <param name="id">Null: the client keeps the last one.</param>
    private Utf8JsonWriter Begin(string? name, string? id)
    {
        _json ??= Open(call);
        if (id is not null)
        {
            (_lastId, _bytesSinceId, _unsent) = (id, 0, null);
        }

        Encoding.UTF8.GetBytes($"{(name is null ? "" : $"event: {name}\n")}{(id is null ? "" : $"id: {id}\n")}data: ", _body);
        _json.Reset();
        return _json;
    }

    private void EndEvent()
    {
        _json!.Flush();
        _body.Write("\n\n"u8);
    }
}
