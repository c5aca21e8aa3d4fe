using System.Text;
using Federation.Bridge.Writing;
using Microsoft.AspNetCore.Http;
using Protocol.Wire.Records;

namespace Federation.Bridge.Http;

/// <summary>Writes a body as it is, for curl and webhooks, or the CloudEvents in it.</summary>
internal static class PlainProduce
{
    private const string KeyHeader = "Kafka-Key";
    private const string HeaderPrefix = "Kafka-Header-";

    public static IReadOnlyList<RouteParameter> Parameters { get; } =
    [
        new("key", "The record's key"),
        new("partition", "The partition; by default, the key chooses it"),
        new("timestamp", "The record's time in milliseconds since 1970"),
        new("headers", "Names of HTTP headers that become headers of the record, separated by commas"),
        new("tombstone", "true: the record's value is null, and the body must be empty"),
        new(KeyHeader, $"The record's key. A header {HeaderPrefix}NAME becomes the record's header NAME", IsHeader: true),
    ];

    public static async Task ServeAsync(HttpCall call)
    {
        var type = MediaTypes.Of(call.Context.Request);
        if (type.StartsWith("application/vnd.kafka.", StringComparison.Ordinal))
        {
            throw ProblemKind.Invalid.Error("this route would store the whole body as one record; for the API v2, remove /records from the path", StatusCodes.Status415UnsupportedMediaType);
        }

        var common = new OutgoingRecord(OutgoingRecord.BytesOf(KeyOf(call)), null, HeadersOf(call), (int?)call.Number("partition", 0, int.MaxValue), call.Number("timestamp", 0, long.MaxValue));
        var isTombstone = call.Word("tombstone", "true", "false") == "true";
        using var body = await RequestBody.ReadAsync(call).ConfigureAwait(false);
        if (isTombstone && !body.Bytes.IsEmpty)
        {
            throw ProblemKind.Invalid.Error("a tombstone has no body");
        }

        using var list = new RecordList(call.Session.NewAllowance(), body.Bytes.Length);
        if (!await CloudEvents.TryAddAsync(call, type, body.Bytes, common, list).ConfigureAwait(false))
        {
            list.Add(isTombstone ? common : common with { Value = body.Bytes });
        }

        // A batch of events may be empty.
        var write = list.Records.Count == 0 ? null : await call.Session.Writers.WriteAsync(call.Topic, list.Records, call.IdempotencyKey, call.Aborted).ConfigureAwait(false);
        if (write is not null)
        {
            call.WarnAboutKey();
        }

        var failure = write?.Failure();
        using (var json = call.Begin(failure))
        {
            json.WriteStartObject();
            if (failure is not null)
            {
                Answers.WriteProblem(json, failure, failure.Code);
            }

            if (type == CloudEvents.Batch)
            {
                Answers.WriteOffsets(json, write?.Results);
            }
            else if (failure is null)
            {
                var result = write!.Results[0];
                json.WriteString("topic"u8, call.Topic);
                json.WriteNumber("partition"u8, result.Partition);
                json.WriteNumber("offset"u8, result.Offset);
                json.WriteNumber("timestamp"u8, result.TimestampMs);
            }

            json.WriteEndObject();
        }

        await call.EndAsync().ConfigureAwait(false);
    }

    private static byte[]? KeyOf(HttpCall call) => (call.QueryBytes("key"), call.Header(KeyHeader)) switch
    {
        (var bytes, null) => bytes,
        (null, { } text) => Encoding.UTF8.GetBytes(text),
        _ => throw ProblemKind.Invalid.Error($"the request has both the parameter key and the header {KeyHeader}"),
    };

    private static RecordHeader[] HeadersOf(HttpCall call)
    {
        var (sent, headers) = (call.Context.Request.Headers, new List<RecordHeader>());
        foreach (var (name, values) in sent)
        {
            if (name.StartsWith(HeaderPrefix, StringComparison.OrdinalIgnoreCase))
            {
                Add(name[HeaderPrefix.Length..], values);
            }
        }

        foreach (var name in call.Query("headers")?.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries).Distinct(StringComparer.OrdinalIgnoreCase) ?? [])
        {
            Add(name.ToLowerInvariant() is "authorization" or "proxy-authorization" or "cookie" ? throw ProblemKind.Invalid.Error($"the header {name} has a secret, and is not stored") : name, sent[name]);
        }

        return [.. headers];

        void Add(string name, IEnumerable<string?> values) => headers.AddRange(values.Select(value => new RecordHeader(name, Encoding.UTF8.GetBytes(value ?? ""))));
    }
}
