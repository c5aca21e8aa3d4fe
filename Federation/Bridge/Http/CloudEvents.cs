using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Federation.Bridge.Writing;
using Microsoft.AspNetCore.Http;
using Protocol.Wire.Records;

namespace Federation.Bridge.Http;

/// <summary>
/// Turns CloudEvents 1.0 from their HTTP binding into their Kafka binding. It validates each event, and leaves its mode and its bytes unchanged. Members throw
/// <see cref="ProblemException"/>.
/// </summary>
internal static class CloudEvents
{
    public const string Structured = "application/cloudevents+json";
    public const string Batch = "application/cloudevents-batch+json";

    private const string AnyStructured = "application/cloudevents";
    private const string HttpPrefix = "ce-";
    private const string KafkaPrefix = "ce_";
    private const string ContentType = "content-type";
    private const string Version = "specversion";
    private const string PartitionKey = "partitionkey";

    private static readonly string[] Required = [Version, "id", "source", "type"];

    /// <summary>Adds a record for each event of a request. Returns false if the request is not one with events.</summary>
    /// <param name="type">The request's media type.</param>
    /// <param name="common">What the request says about its records, apart from their values.</param>
    public static async ValueTask<bool> TryAddAsync(
        HttpCall call, string type, ReadOnlyMemory<byte> body, OutgoingRecord common, RecordList records)
    {
        var request = call.Context.Request;
        if (type == Batch)
        {
            using var document = await call.ParseAsync(body, recordDepth: 1).ConfigureAwait(false);
            AddBatch(document, common, records);
        }
        else if (type == Structured)
        {
            using var document = await call.ParseAsync(body, recordDepth: 0).ConfigureAwait(false);
            records.Add(RecordOf(common, AttributesOf(document.Root), body, [Header(ContentType, request.ContentType!)]));
        }
        else if (type.StartsWith(AnyStructured, StringComparison.Ordinal))
        {
            throw ProblemKind.Invalid.Error($"structured events must be {Structured} or {Batch}", StatusCodes.Status415UnsupportedMediaType);
        }
        else if (request.Headers.ContainsKey(HttpPrefix + Version) || request.Headers.ContainsKey(HttpPrefix + "id"))
        {
            var attributes = request.Headers.Where(static header => header.Key.StartsWith(HttpPrefix, StringComparison.OrdinalIgnoreCase))
                .ToDictionary(static header => header.Key[HttpPrefix.Length..].ToLowerInvariant(), static header => Decode(header.Key, header.Value.ToString()), StringComparer.Ordinal);
            var headers = attributes.Select(static attribute => Header(KafkaPrefix + attribute.Key, attribute.Value));
            records.Add(RecordOf(common, attributes, body.IsEmpty ? default(ReadOnlyMemory<byte>?) : body, request.ContentType is { } data ? headers.Append(Header(ContentType, data)) : headers));
        }
        else
        {
            return false;
        }

        return true;
    }

    /// <summary>The value of an attribute in an HTTP header.</summary>
    public static string Decode(string name, string text)
    {
        if (text is ['"', .. var quoted, '"'])
        {
            var unquoted = new StringBuilder();
            for (var i = 0; i < quoted.Length; i++)
            {
                unquoted.Append(quoted[i] == '\\' && i + 1 < quoted.Length ? quoted[++i] : quoted[i]);
            }

            text = unquoted.ToString();
        }

        // In a form, which the runtime decodes, a plus sign means a space.
        var encoded = Encoding.UTF8.GetBytes(text.Replace("+", "%2B", StringComparison.Ordinal));
        var bytes = WebUtility.UrlDecodeToBytes(encoded, 0, encoded.Length);
        return Utf8.IsValid(bytes) ? Encoding.UTF8.GetString(bytes) : throw ProblemKind.Invalid.Error($"the header {Problem.Quote(name)} is not UTF-8 after percent-decoding");
    }

    private static void AddBatch(JsonBody document, OutgoingRecord common, RecordList records)
    {
        var events = document.Root.ValueKind == JsonValueKind.Array
            ? document.Root
            : throw JsonInput.Expected("a batch of events", "an array", document.Root);
        Write.CheckCount(Math.Max(1, events.GetArrayLength()));
        foreach (var one in document.Records(events))
        {
            try
            {
                records.Add(RecordOf(common, AttributesOf(one), OutgoingRecord.BytesOf(JsonInput.Serialize(one, "the event")), [Header(ContentType, $"{Structured}; charset=UTF-8")]));
            }
            catch (ProblemException e)
            {
                throw e.At($"events[{records.Records.Count}]");
            }
        }
    }

    private static Dictionary<string, string> AttributesOf(JsonElement json)
    {
        var attributes = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (var (name, value) in JsonInput.Members(json, "an event").Where(static member => member.Name == PartitionKey || Required.Contains(member.Name)))
        {
            attributes[name] = JsonInput.Text(value, name) ?? "";
        }

        return attributes;
    }

    private static OutgoingRecord RecordOf(OutgoingRecord common, Dictionary<string, string> attributes, ReadOnlyMemory<byte>? value, IEnumerable<RecordHeader> headers)
    {
        if (Array.Find(Required, name => string.IsNullOrEmpty(attributes.GetValueOrDefault(name))) is { } missing)
        {
            throw ProblemKind.Invalid.Error($"the event lacks the attribute {missing}");
        }

        if (attributes[Version] != "1.0")
        {
            throw ProblemKind.Invalid.Error($"the event's {Version} is {Problem.Quote(attributes[Version])}, not 1.0");
        }

        var key = attributes.GetValueOrDefault(PartitionKey) is { Length: > 0 } text ? Encoding.UTF8.GetBytes(text) : null;
        return common with { Key = common.Key ?? OutgoingRecord.BytesOf(key), Value = value, Headers = [.. headers, .. common.Headers] };
    }

    private static RecordHeader Header(string name, string value) => new(name, Encoding.UTF8.GetBytes(value));
}
