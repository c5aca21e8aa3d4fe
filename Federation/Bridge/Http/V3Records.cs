using System.Globalization;
using System.Text.Json;
using Federation.Bridge.Reading;
using Federation.Bridge.Writing;
using Microsoft.AspNetCore.Http;
using Protocol.Wire.Records;

namespace Federation.Bridge.Http;

/// <summary>What the report of a record says about its request.</summary>
/// <param name="Id">Null outside a batch.</param>
internal sealed record V3Note(string? Id = null, V3DataReport? Key = null, V3DataReport? Value = null);

/// <summary>Reads the records of a request of the API v3, and writes their reports. Members throw <see cref="ProblemException"/>.</summary>
internal sealed class V3Records(HttpCall call, string cluster)
{
    private const int UnknownTopic = 40401;
    private const long MaxTimestampMs = 253_402_300_799_999;

    /// <summary>Checks the request's media type and its cluster.</summary>
    public static async ValueTask<V3Records> OpenAsync(HttpCall call)
    {
        if (MediaTypes.Of(call.Context.Request) is var type and not (MediaTypes.Json or ""))
        {
            throw ProblemKind.Invalid.Error($"Content-Type is {Problem.Quote(type)}, but this route takes {MediaTypes.Json}", StatusCodes.Status415UnsupportedMediaType);
        }

        return new(call, await MetadataRoutes.CheckClusterAsync(call).ConfigureAwait(false));
    }

    /// <summary>The topic's writer. The API v3 creates no topics.</summary>
    public async ValueTask<TopicWriter> WriterAsync(int highestPartition)
    {
        try
        {
            return await call.Session.Writers.FindAsync(call.Topic, creates: false, isPatient: false, highestPartition, call.Aborted).ConfigureAwait(false);
        }
        catch (ProblemException e) when (e.Problem.Kind == ProblemKind.UnknownTopic)
        {
            throw new ProblemException(e.Problem with { Code = UnknownTopic });
        }
    }

    /// <param name="id">The record's id in a batch; null outside a batch, where it must have none.</param>
    public async ValueTask<(OutgoingRecord Record, V3Note Note)> ReadAsync(JsonElement json, string? id = null)
    {
        var (key, value, partition, timestamp) = (default(JsonElement), default(JsonElement), default(int?), default(long?));
        RecordHeader[] headers = [];
        foreach (var (name, member) in JsonInput.Members(json, "a record"))
        {
            switch (name)
            {
                case "id" when id is not null:
                    break;
                case "key":
                    key = member;
                    break;
                case "value":
                    value = member;
                    break;
                case "partition_id":
                    partition = JsonInput.Int32(member, name);
                    break;
                case "timestamp":
                    timestamp = JsonInput.Text(member, name) is not { } text ? null
                        : StartPoint.ParseTime(text) is >= 0 and var time ? time
                        : throw JsonInput.Expected(name, "a time since 1970, such as 2026-01-31T12:00:00Z", member);
                    break;
                case "headers":
                    headers = JsonInput.Headers(member, "name", StatusCodes.Status400BadRequest);
                    break;
                default:
                    throw JsonInput.Unknown(name, "partition_id, timestamp, headers, key and value", StatusCodes.Status400BadRequest);
            }
        }

        var (keyBytes, keyReport) = await V3Payload.ConvertAsync(key, "key", call).ConfigureAwait(false);
        var (valueBytes, valueReport) = await V3Payload.ConvertAsync(value, "value", call).ConfigureAwait(false);
        return (new(OutgoingRecord.BytesOf(keyBytes), OutgoingRecord.BytesOf(valueBytes), headers, partition, timestamp), new(id, keyReport, valueReport));
    }

    public void WriteReport(Utf8JsonWriter json, V3Note note, WriteResult result)
    {
        json.WriteStartObject();
        if (note.Id is { } id)
        {
            json.WriteString("id"u8, id);
        }

        if (result.Problem is { } problem)
        {
            Answers.WriteProblem(json, problem, problem.HttpStatus == StatusCodes.Status422UnprocessableEntity ? problem.HttpStatus : problem.Code);
        }
        else
        {
            json.WriteNumber("error_code"u8, StatusCodes.Status200OK);
            json.WriteString("cluster_id"u8, cluster);
            json.WriteString("topic_name"u8, call.Topic);
            json.WriteNumber("partition_id"u8, result.Partition);
            json.WriteNumber("offset"u8, result.Offset);
            json.WriteString(
                "timestamp"u8, DateTimeOffset.FromUnixTimeMilliseconds(Math.Min(result.TimestampMs, MaxTimestampMs)).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture));
            WriteData(json, "key"u8, note.Key);
            WriteData(json, "value"u8, note.Value);
        }

        json.WriteEndObject();
    }

    private static void WriteData(Utf8JsonWriter json, ReadOnlySpan<byte> name, V3DataReport? data)
    {
        if (data is null)
        {
            return;
        }

        json.WriteStartObject(name);
        json.WriteString("type"u8, data.Type);
        json.WriteNumber("size"u8, data.Size);
        if (data.SchemaId is { } id)
        {
            json.WriteString("subject"u8, data.Subject);
            json.WriteNumber("schema_id"u8, id);
            Answers.WriteNumber(json, "schema_version"u8, data.SchemaVersion);
        }

        json.WriteEndObject();
    }
}
