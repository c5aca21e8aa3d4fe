using System.Text.Json;
using System.Text.Unicode;
using Federation.Bridge.Writing;
using Kernel;
using Protocol.Wire.Records;
using SchemaRegistry.Serdes;

namespace Federation.Bridge.Http;

/// <summary>Reads the JSON of requests. Pure. Members throw <see cref="ProblemException"/> with the name of what is wrong.</summary>
internal static class JsonInput
{
    public const int MaxDepth = Limits.MaxConvertedDepth + EnvelopeDepth;

    /// <summary>The levels of a request around a key or a value.</summary>
    private const int EnvelopeDepth = 4;

    /// <summary>A body without its byte-order mark.</summary>
    public static ReadOnlyMemory<byte> Utf8Of(ReadOnlyMemory<byte> bytes)
    {
        bytes = Utf8Text.WithoutMark(bytes);
        if (bytes.Span is [0, _, ..] or [_, 0, ..] || !Utf8.IsValid(bytes.Span))
        {
            throw ProblemKind.Invalid.Error("the body is not in UTF-8; it may be in UTF-16 or in a Windows code page, or compressed without Content-Encoding");
        }

        return bytes;
    }

    /// <summary>The document uses the bytes until it is disposed. Requests use <see cref="JsonBody"/>, which counts its memory.</summary>
    public static JsonDocument Parse(ReadOnlyMemory<byte> bytes)
    {
        bytes = Utf8Of(bytes);
        try
        {
            return JsonDocument.Parse(bytes, new() { MaxDepth = MaxDepth });
        }
        catch (JsonException e)
        {
            throw bytes.IsEmpty ? ProblemKind.Invalid.Error("the body is empty", 42206) : Malformed(e);
        }
    }

    public static ProblemException Malformed(JsonException e) => ProblemKind.Invalid.Error(
        $"the JSON is malformed in line {e.LineNumber + 1} at byte {e.BytePositionInLine + 1}: {JsonProblem.Reason(e)}");

    /// <summary>The members of an object, with their names.</summary>
    public static IEnumerable<(string Name, JsonElement Value)> Members(JsonElement json, string what)
    {
        foreach (var member in json.ValueKind == JsonValueKind.Object ? json.EnumerateObject() : throw Expected(what, "an object", json))
        {
            yield return (NameOf(member), member.Value);
        }
    }

    /// <summary>The error for a member that an object cannot have.</summary>
    /// <param name="code">The API v2 has another one than v3.</param>
    public static ProblemException Unknown(string name, string known, int code) => ProblemKind.Invalid.Error($"the field {Problem.Quote(name)} is not known; possible are {known}", code);

    public static bool IsMissing(JsonElement json) => json.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null;

    public static int? Int32(JsonElement json, string name) =>
        IsMissing(json) ? null : json.ValueKind == JsonValueKind.Number && json.TryGetInt32(out var number) && number >= 0 ? number : throw Expected(name, "a whole number from 0", json);

    public static long? Int64(JsonElement json, string name) =>
        IsMissing(json) ? null : json.ValueKind == JsonValueKind.Number && json.TryGetInt64(out var number) && number >= 0 ? number : throw Expected(name, "a whole number from 0", json);

    public static string? Text(JsonElement json, string name)
    {
        try
        {
            return IsMissing(json) ? null : json.ValueKind == JsonValueKind.String ? json.GetString() : throw Expected(name, "a string", json);
        }
        catch (InvalidOperationException)
        {
            throw NoUnicode(name);
        }
    }

    public static byte[]? Base64(JsonElement json, string name)
    {
        try
        {
            return IsMissing(json) ? null : json.ValueKind == JsonValueKind.String && json.TryGetBytesFromBase64(out var bytes) ? bytes : throw Expected(name, "a string in base64", json);
        }
        catch (InvalidOperationException)
        {
            throw NoUnicode(name);
        }
    }

    /// <summary>A key or a value without a schema, as it is stored.</summary>
    public static byte[]? Serialize(JsonElement json, string name)
    {
        try
        {
            return IsMissing(json) ? null : CompactJson.Of(json);
        }
        catch (ConversionException e)
        {
            throw ProblemKind.Invalid.Error($"{name}: {e.Message}");
        }
    }

    /// <summary>A key or a value with a schema, as it is stored.</summary>
    public static byte[] Serialize(
        JsonElement json, string name, RecordSchema schema, ConversionBudget budget, InputNotation? notation)
    {
        try
        {
            return schema.SerializeFrom(notation, json, budget: budget);
        }
        catch (ConversionException e)
        {
            throw ProblemKind.Invalid.Error($"{name} does not match schema {schema.Id}: {e.Message}");
        }
    }

    /// <summary>The notation that a request names in capitals; null if it names none.</summary>
    public static InputNotation? NotationOf(string? name) => name switch
    {
        null => null,
        "AVRO" => InputNotation.Avro,
        _ => InputNotation.Plain("send it to the REST API with the notation AVRO"),
    };

    /// <summary>A list of headers whose values are in base64.</summary>
    /// <param name="nameField">The field that has a header's name.</param>
    public static RecordHeader[] Headers(JsonElement json, string nameField, int unknownCode)
    {
        if (IsMissing(json))
        {
            return [];
        }

        var count = json.ValueKind == JsonValueKind.Array ? json.GetArrayLength() : throw Expected("headers", "an array", json);
        return count > Limits.MaxBridgeHeaders ? throw Write.TooManyHeaders() : [.. json.EnumerateArray().Select(Header)];

        RecordHeader Header(JsonElement header)
        {
            var (name, value) = (default(string), default(byte[]));
            foreach (var member in Members(header, "a header"))
            {
                if (member.Name == nameField)
                {
                    name = Text(member.Value, $"a header's {nameField}");
                }
                else
                {
                    value = member.Name == "value" ? Base64(member.Value, "a header's value") : throw Unknown(member.Name, $"{nameField} and value", unknownCode);
                }
            }

            return new(name ?? throw ProblemKind.Invalid.Error($"a header has no {nameField}"), value);
        }
    }

    public static ProblemException Expected(string name, string expected, JsonElement found) => ProblemKind.Invalid.Error($"{name} must be {expected}, not " + found.ValueKind switch
    {
        JsonValueKind.Object => "an object",
        JsonValueKind.Array => "an array",
        JsonValueKind.Undefined => "missing",
        _ => Problem.Quote(found.GetRawText()),
    });

    private static string NameOf(JsonProperty member)
    {
        try
        {
            return member.Name;
        }
        catch (InvalidOperationException)
        {
            throw NoUnicode("the name of a field");
        }
    }

    private static ProblemException NoUnicode(string name) => ProblemKind.Invalid.Error($"{name} has half of a surrogate pair, which is no Unicode");
}
