using Kernel;
using SchemaRegistry.Core.JsonSchema.Text;

namespace SchemaRegistry.Serdes.JsonRecords;

/// <summary>Finds which kinds of values a JSON Schema can accept. The answer may include more kinds than it really accepts, never fewer.</summary>
internal sealed class JsonSchemaKinds(JsonRules rules, Conversion at)
{
    public static JsonKinds OfValue(JsonValue value) => value switch
    {
        JsonObject => JsonKinds.Object,
        JsonArray => JsonKinds.Array,
        JsonString => JsonKinds.String,
        JsonNumber => JsonKinds.Number,
        _ => ((JsonLiteral)value).IsBoolean ? JsonKinds.Boolean : JsonKinds.Null,
    };

    public static JsonKinds OfType(JsonValue type) => (type as JsonString)?.Value switch
    {
        "object" => JsonKinds.Object,
        "array" => JsonKinds.Array,
        "string" => JsonKinds.String,
        "number" or "integer" => JsonKinds.Number,
        "boolean" => JsonKinds.Boolean,
        "null" => JsonKinds.Null,
        _ => type is JsonArray list ? AnyOf(list, OfType) : JsonKinds.Any,
    };

    /// <param name="field">A member of the objects that the schema accepts; null for the value itself.</param>
    public JsonKinds Of(JsonValue schema, string? field, int depth = 0)
    {
        var kinds = JsonKinds.Any;
        if (schema is not JsonObject keywords || depth > Limits.MaxConvertedDepth)
        {
            return kinds;
        }

        foreach (var (keyword, argument) in JsonRules.KeywordsOf(keywords))
        {
            at.Spend(1 + ((argument as JsonArray)?.Items.Count ?? 0));
            kinds &= (keyword, argument, field) switch
            {
                ("type", _, null) => OfType(argument),
                ("const", _, null) => OfValue(argument),
                ("enum", JsonArray values, null) => AnyOf(values, OfValue),
                ("properties", JsonObject properties, not null) when properties.Get(field) is { } property => Of(property, null, depth + 1),
                ("anyOf" or "oneOf", JsonArray branches, _) => AnyOf(branches, branch => Of(branch, field, depth + 1)),
                ("allOf", JsonArray parts, _) => parts.Items.Aggregate(JsonKinds.Any, (all, part) => all & Of(part, field, depth + 1)),
                _ => rules.TargetOf(keywords, keyword, argument, at) is { } target ? Of(target, field, depth + 1) : JsonKinds.Any,
            };
        }

        return kinds;
    }

    private static JsonKinds AnyOf(JsonArray list, Func<JsonValue, JsonKinds> kindsOf) => list.Items.Aggregate(JsonKinds.None, (any, item) => any | kindsOf(item));
}
