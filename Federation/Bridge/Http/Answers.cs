using System.Buffers;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using Federation.Bridge.Writing;
using Microsoft.AspNetCore.Http;

namespace Federation.Bridge.Http;

/// <summary>Writes the JSON that several routes have in common.</summary>
internal static class Answers
{
    private const int RefusedRecord = 50002;
    private const int RetriableRecord = 50003;

    /// <summary>Control characters are escaped, and letters are not. Answers are never HTML, and their headers tell browsers so.</summary>
    public static JsonWriterOptions Style { get; } = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, SkipValidation = true };

    /// <summary>Answers a request with an error.</summary>
    public static Task WriteAsync(HttpContext context, Problem problem, string mediaType = MediaTypes.Json)
    {
        var response = context.Response;
        SetStatus(response, problem);
        response.ContentType = mediaType;
        using (var json = new Utf8JsonWriter(response.BodyWriter, Style))
        {
            json.WriteStartObject();
            WriteProblem(json, problem, problem.Code);
            json.WriteEndObject();
        }

        EndLine(response);
        return response.CompleteAsync();
    }

    public static void SetStatus(HttpResponse response, Problem problem)
    {
        response.StatusCode = problem.HttpStatus;
        if (problem.IsRetriable)
        {
            response.Headers.RetryAfter = Math.Max(1, Math.Ceiling(problem.RetryAfter.TotalSeconds)).ToString(CultureInfo.InvariantCulture);
        }
        else if (problem.Kind == ProblemKind.Unauthenticated)
        {
            response.Headers.WWWAuthenticate = "Basic realm=\"Federation\", charset=\"UTF-8\"";
        }
    }

    public static void EndLine(HttpResponse response) => response.BodyWriter.Write("\n"u8);

    /// <summary>Writes the members of an error.</summary>
    public static void WriteProblem(Utf8JsonWriter json, Problem problem, int code)
    {
        json.WriteNumber("error_code"u8, code);
        json.WriteString("message"u8, problem.Message);
        json.WriteString("reason"u8, problem.Kind.Reason);
        if (problem.MayBeWritten)
        {
            json.WriteBoolean("may_be_written"u8, true);
        }

        if (problem.Cursor is { } cursor)
        {
            json.WriteString("cursor"u8, cursor);
        }
    }

    /// <summary>Writes the member with the result of each record, as the API v2 has it.</summary>
    public static void WriteOffsets(Utf8JsonWriter json, ReadOnlySpan<WriteResult> results)
    {
        json.WriteStartArray("offsets"u8);
        foreach (var (partition, offset, _, problem) in results)
        {
            json.WriteStartObject();
            WriteNumber(json, "partition"u8, problem is null ? partition : null);
            WriteNumber(json, "offset"u8, problem is null ? offset : null);
            WriteNumber(json, "error_code"u8, problem is null ? null : problem.IsRetriable ? RetriableRecord : problem.HttpStatus is 401 or 403 ? problem.Code : RefusedRecord);
            json.WriteString("error"u8, problem?.Message);
            json.WriteEndObject();
        }

        json.WriteEndArray();
    }

    public static void WriteNumber(Utf8JsonWriter json, ReadOnlySpan<byte> name, long? number)
    {
        if (number is { } present)
        {
            json.WriteNumber(name, present);
        }
        else
        {
            json.WriteNull(name);
        }
    }
}
