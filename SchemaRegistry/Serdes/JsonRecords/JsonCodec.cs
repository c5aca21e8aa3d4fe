using System.Runtime.InteropServices;
using System.Text.Json;
using Kernel;
using Protocol.Wire.Records;
using SchemaRegistry.Core.JsonSchema.Text;

namespace SchemaRegistry.Serdes.JsonRecords;

/// <summary>Compact JSON that is valid against a JSON Schema. As in Confluent's deserializers, stored values are not validated again.</summary>
internal sealed class JsonCodec(JsonRules rules) : IRecordCodec
{
    public byte[] Serialize(int id, JsonElement json, string? message, Conversion at)
    {
        new JsonValidator(rules, at).Check(ValueOf(json, at));
        var output = new JsonOutput(at);
        output.Value(json);
        return SchemaFrame.Wrap(id, output.Written);
    }

    public void WriteJson(ReadOnlySpan<byte> framed, AvroJson style, JsonOutput output, Conversion at)
    {
        SchemaFrame.TryUnwrap(framed, out _, out var data);
        try
        {
            output.Value(JsonElement.Parse(data, new JsonDocumentOptions { MaxDepth = Limits.MaxConvertedDepth }));
        }
        catch (JsonException e)
        {
            throw at.Error($"the bytes are not JSON: {JsonProblem.Of(e)}");
        }
        catch (InvalidOperationException)
        {
            throw at.Error("a string is not valid Unicode");
        }
    }

    public FieldShape ShapeOf(string? field, string? message, Conversion at)
    {
        var kinds = new JsonSchemaKinds(rules, at).Of(rules.Root, field);
        List<JsonValue?> schemas = field is null ? [rules.Root] : [.. Properties(at).Select(properties => properties.Get(field))];
        var parts = schemas.SelectMany(schema => PartsOf(schema, at)).ToList();
        var formats = parts.Where(static part => HasType(part, "string")).Select(static part => (part.Get("format") as JsonString)?.Value);
        return new(kinds)
        {
            IsWhole = parts.Exists(static part => HasType(part, "integer")) && !parts.Exists(static part => HasType(part, "number")),
            Time = (kinds & ~JsonKinds.Null, formats.Distinct().ToList()) switch
            {
                (JsonKinds.String, ["date"]) => TimeKind.Date,
                (JsonKinds.String, ["date-time"]) => TimeKind.Instant,
                _ => TimeKind.None,
            },
            KeepsText = true,
        };
    }

    public IEnumerable<string> FieldsOf(string? message, Conversion at) =>
        Properties(at).SelectMany(static properties => properties.Members).Select(static member => member.Key);

    private static bool HasType(JsonObject schema, string name) =>
        schema.Get("type") is { } type && ((type as JsonArray)?.Items ?? [type]).Exists(one => (one as JsonString)?.Value == name);

    private IEnumerable<JsonObject> Properties(Conversion at) =>
        PartsOf(rules.Root, at).Select(static part => part.Get("properties")).OfType<JsonObject>();

    /// <summary>A schema, and all that it combines or refers to.</summary>
    private HashSet<JsonObject> PartsOf(JsonValue? schema, Conversion at)
    {
        var parts = new HashSet<JsonObject>();
        for (var open = new Stack<JsonValue?>([schema]); open.TryPop(out var next);)
        {
            if (next is JsonObject part && parts.Add(part))
            {
                foreach (var (keyword, argument) in JsonRules.KeywordsOf(part))
                {
                    open.Push(rules.TargetOf(part, keyword, argument, at));
                    (keyword is "allOf" or "anyOf" or "oneOf" ? argument as JsonArray : null)?.Items.ForEach(open.Push);
                }
            }
        }

        return parts;
    }

    /// <summary>The value in the form in which the registry has schemas, with exact numbers.</summary>
    private static JsonValue ValueOf(JsonElement json, Conversion at)
    {
        switch (json.ValueKind)
        {
            case JsonValueKind.Object:
                var members = new JsonObject();
                foreach (var member in json.EnumerateObject())
                {
                    // Readers disagree about which of two equal names counts, so such a value cannot be validated.
                    var name = member.Name;
                    at.Enter(name);
                    members.Set(name, members.Has(name) ? throw at.Error("the member is given twice") : ValueOf(member.Value, at));
                    at.Leave();
                }

                return members;
            case JsonValueKind.Array:
                var array = new JsonArray();
                foreach (var item in json.EnumerateArray())
                {
                    at.Enter(array.Items.Count);
                    array.Items.Add(ValueOf(item, at));
                    at.Leave();
                }

                return array;
            case JsonValueKind.String:
                return new JsonString(json.GetString()!);
            case JsonValueKind.Number:
                return JsonNumberReader.TryRead(JsonMarshal.GetRawUtf8Value(json), out var number) ? number!
                    : throw at.Error($"a number has more than {Limits.MaxSchemaJsonNumberChars} characters, or too large an exponent");
            default:
                return json.ValueKind == JsonValueKind.Null ? JsonLiteral.Null() : json.GetBoolean() ? JsonLiteral.True() : JsonLiteral.False();
        }
    }
}
