using System.Globalization;
using Kernel;
using SchemaRegistry.Core.JsonSchema.Loading;
using SchemaRegistry.Core.JsonSchema.Text;

namespace SchemaRegistry.Serdes.JsonRecords;

/// <summary>
/// Validates one value against a JSON Schema of draft 4, 6, 7, 2019-09 or 2020-12. As the later drafts say, format is only an annotation. The libraries for .NET match patterns
/// with backtracking and have no limit on their work, so one tenant's schema could stop a gateway.
/// </summary>
internal sealed class JsonValidator(JsonRules rules, Conversion at)
{
    private int _depth;

    /// <summary>The number of open keywords, such as anyOf, for which a failure is only an answer. While it is 0, a failure is the error.</summary>
    private int _trials;

    /// <summary>Throws <see cref="ConversionException"/> if the value is not valid.</summary>
    public void Check(JsonValue value) => IsValid(rules.Root, value, null);

    private static ExactDecimal Exact(int count) => ExactDecimal.Of(false, count.ToString(CultureInfo.InvariantCulture), 0);

    private static string Show(JsonValue value) => value switch
    {
        JsonString text => $"\"{Conversion.Excerpt(text.Value)}\"",
        JsonNumber number => Conversion.Excerpt(number.Text),
        JsonLiteral literal => literal.Text,
        _ => value.What,
    };

    private static bool HasType(JsonValue type, JsonValue value) => type is JsonArray list ? list.Items.Exists(one => HasType(one, value))
        : JsonSchemaKinds.OfType(type).HasFlag(JsonSchemaKinds.OfValue(value))
            && (type is not JsonString { Value: "integer" } || (value is JsonNumber { Value: var number } && number.Exponent >= number.Digits.Length));

    /// <param name="outer">Gets the members or items that the schema has evaluated, if the value is valid; null if no unevaluatedProperties or unevaluatedItems needs them.</param>
    private bool IsValid(JsonValue schema, JsonValue value, HashSet<JsonValue>? outer)
    {
        at.Spend();
        if (schema is not JsonObject keywords)
        {
            return schema is not JsonLiteral { IsFalse: true } || Fail("the schema allows no value here");
        }

        if (++_depth > Limits.MaxSchemaJsonDepth)
        {
            throw at.Limit($"the schema's references are nested more than {Limits.MaxSchemaJsonDepth} levels deep");
        }

        var rest = JsonRules.DraftOf(keywords).IsModern() ? keywords.Get(value is JsonObject ? "unevaluatedProperties" : "unevaluatedItems") : null;
        var evaluated = outer is null && rest is null ? null : new HashSet<JsonValue>();
        var isValid = JsonRules.KeywordsOf(keywords).TrueForAll(keyword => Applies(keywords, keyword.Key, keyword.Value, value, evaluated))
            && (rest is null || AllParts(value, evaluated, (_, _, part) => evaluated!.Contains(part) ? null : rest));
        if (isValid)
        {
            outer?.UnionWith(evaluated!);
        }

        _depth--;
        return isValid;
    }

    private bool Applies(JsonObject schema, string keyword, JsonValue argument, JsonValue value, HashSet<JsonValue>? evaluated)
    {
        at.Spend(1 + (keyword == "type" && argument is JsonArray { Items.Count: var choices } ? choices : 0));
        var draft = JsonRules.DraftOf(schema);
        return (keyword, argument) switch
        {
            ("type", _) => HasType(argument, value)
                || Fail($"expected the type {(argument is JsonArray types ? Conversion.List(types.Items.Select(Show)) : Show(argument))}, found {Show(value)}"),
            ("enum", JsonArray list) => rules.AllowedBy(list, isList: true).Contains(KeyOf(value))
                || Fail($"expected one of {Conversion.List(list.Items.Select(Show))}, found {Show(value)}"),
            ("const", _) when draft >= SchemaDraft.Draft6 => rules.AllowedBy(argument, isList: false).Contains(KeyOf(value))
                || Fail($"expected the schema's constant, {Show(argument)}, found {Show(value)}"),
            ("allOf", JsonArray parts) => parts.Items.TrueForAll(part => IsValid(part, value, evaluated)),
            ("anyOf" or "oneOf", JsonArray branches) => HasBranch(keyword, branches, value, evaluated),
            ("not", _) => !Try(argument, value, null) || Fail("the value matches a schema that it must not match (not)"),
            ("if", _) when draft >= SchemaDraft.Draft7 => schema.Get(Try(argument, value, evaluated) ? "then" : "else") is not { } next || IsValid(next, value, evaluated),
            _ when rules.TargetOf(schema, keyword, argument, at) is { } target => IsValid(target, value, evaluated),
            _ => value switch
            {
                JsonObject members => AppliesToObject(schema, keyword, argument, members, evaluated),
                JsonArray array => AppliesToArray(schema, keyword, argument, array, evaluated),
                JsonString text => AppliesToString(keyword, argument, text),
                JsonNumber number when argument is JsonNumber bound => AppliesToNumber(schema, keyword, bound, number),
                _ => true,
            },
        };
    }

    private bool AppliesToObject(JsonObject schema, string keyword, JsonValue argument, JsonObject value, HashSet<JsonValue>? evaluated)
    {
        var draft = JsonRules.DraftOf(schema);
        return (keyword, argument) switch
        {
            ("properties", JsonObject properties) => AllParts(value, evaluated, (name, _, _) => properties.Get(name!)),
            ("patternProperties", JsonObject patterns) =>
                patterns.Members.TrueForAll(pattern => AllParts(value, evaluated, (name, _, _) => rules.IsMatch(pattern.Key, name!, at) ? pattern.Value : null)),
            ("additionalProperties", _) => AllParts(value, evaluated, (name, _, _) => IsNamed(schema, name!) ? null : argument),
            ("required", JsonArray names) => HasAll(names, value),
            ("minProperties" or "maxProperties", JsonNumber bound) => IsWithin(keyword, bound, value.Members.Count, "members"),
            ("propertyNames", _) when draft >= SchemaDraft.Draft6 => value.Members.TrueForAll(member =>
                Try(argument, new JsonString(member.Key), null) || Fail($"the name {Conversion.Excerpt(member.Key)} does not match propertyNames")),
            ("dependencies" or "dependentRequired" or "dependentSchemas", JsonObject needs) when draft.IsModern() == (keyword != "dependencies") =>
                value.Members.TrueForAll(member => MemberOf(needs, member.Key) is not { } need || (need is JsonArray names ? HasAll(names, value) : IsValid(need, value, evaluated))),
            _ => true,
        };
    }

    private bool AppliesToArray(JsonObject schema, string keyword, JsonValue argument, JsonArray value, HashSet<JsonValue>? evaluated)
    {
        var draft = JsonRules.DraftOf(schema);
        var (tupleKeyword, restKeyword) = draft == SchemaDraft.Draft2020 ? ("prefixItems", "items") : ("items", "additionalItems");
        var tuple = (schema.Get(tupleKeyword) as JsonArray)?.Items;
        return (keyword, argument) switch
        {
            _ when keyword == tupleKeyword && tuple is not null => AllParts(value, evaluated, (_, index, _) => tuple.ElementAtOrDefault(index)),
            _ when keyword == restKeyword && tuple is not null => AllParts(value, evaluated, (_, index, _) => index < tuple.Count ? null : argument),
            ("items", _) => AllParts(value, evaluated, (_, _, _) => argument),
            ("minItems" or "maxItems", JsonNumber bound) => IsWithin(keyword, bound, value.Items.Count, "items"),
            ("uniqueItems", JsonLiteral { IsTrue: true }) => value.Items.DistinctBy(KeyOf).Count() == value.Items.Count || Fail("the array has two equal items (uniqueItems)"),
            ("contains", _) when draft >= SchemaDraft.Draft6 => Contains(schema, argument, value, draft == SchemaDraft.Draft2020 ? evaluated : null),
            _ => true,
        };
    }

    private bool AppliesToString(string keyword, JsonValue argument, JsonString value)
    {
        switch (keyword, argument)
        {
            case ("minLength" or "maxLength", JsonNumber bound):
                at.SpendOnText(value.Value.Length);
                return IsWithin(keyword, bound, value.Value.Length - value.Value.Count(char.IsLowSurrogate), "characters");
            case ("pattern", JsonString pattern):
                return rules.IsMatch(pattern.Value, value.Value, at) || Fail($"{Show(value)} does not match the pattern {Conversion.Excerpt(pattern.Value)}");
            default:
                return true;
        }
    }

    private bool AppliesToNumber(JsonObject schema, string keyword, JsonNumber bound, JsonNumber value)
    {
        // In draft 4, exclusiveMinimum and exclusiveMaximum are booleans that change minimum and maximum.
        var order = value.Value.CompareTo(bound.Value);
        var expected = keyword switch
        {
            "minimum" when schema.Get("exclusiveMinimum") is JsonLiteral { IsTrue: true } && order <= 0 => "more than",
            "maximum" when schema.Get("exclusiveMaximum") is JsonLiteral { IsTrue: true } && order >= 0 => "less than",
            "minimum" when order < 0 => "at least",
            "maximum" when order > 0 => "at most",
            "exclusiveMinimum" when order <= 0 => "more than",
            "exclusiveMaximum" when order >= 0 => "less than",
            "multipleOf" when !IsMultiple(value.Value, bound.Value) => "a multiple of",
            _ => null,
        };
        return expected is null || Fail($"expected {expected} {Show(bound)}, found {Show(value)}");
    }

    private bool IsMultiple(ExactDecimal value, ExactDecimal factor)
    {
        at.Spend(Math.Min(Limits.MaxSchemaJsonNumberChars, value.Digits.Length + factor.Digits.Length + Math.Abs(value.Exponent - factor.Exponent)) / 4);
        return value.IsMultipleOf(factor);
    }

    /// <summary>Validates the members of an object or the items of an array.</summary>
    /// <param name="schemaOf">The schema for a name or an index, and its value; null if it has none.</param>
    private bool AllParts(JsonValue value, HashSet<JsonValue>? evaluated, Func<string?, int, JsonValue, JsonValue?> schemaOf)
    {
        var (members, items) = ((value as JsonObject)?.Members, (value as JsonArray)?.Items);
        for (var index = 0; index < (members?.Count ?? items?.Count); index++)
        {
            var (name, part) = members is null ? (null, items![index]) : (members[index].Key, members[index].Value);
            if (name is null)
            {
                at.Enter(index);
            }
            else
            {
                at.Enter(name);
            }

            var schema = schemaOf(name, index, part);
            var isValid = schema is null || (schema is JsonLiteral { IsFalse: true } && name is not null ? Fail("the schema allows no such member") : IsValid(schema, part, null));
            at.Leave();
            if (!isValid)
            {
                return false;
            }

            if (schema is not null)
            {
                evaluated?.Add(part);
            }
        }

        return true;
    }

    private bool HasBranch(string keyword, JsonArray branches, JsonValue value, HashSet<JsonValue>? evaluated)
    {
        var matches = 0;
        foreach (var branch in branches.Items)
        {
            if (Try(branch, value, evaluated) && ++matches == 1 && keyword == "anyOf" && evaluated is null)
            {
                break;
            }
        }

        if (matches == 0 && _trials == 0
            && branches.Items.FindAll(branch => new JsonSchemaKinds(rules, at).Of(branch, null).HasFlag(JsonSchemaKinds.OfValue(value))) is [var meant])
        {
            // Only one branch has the value's type, as in an optional field. Its error says more.
            return IsValid(meant, value, null);
        }

        return matches == 1 || (matches > 1 && keyword == "anyOf") || Fail($"{Show(value)} matches {matches} of the {branches.Items.Count} schemas of {keyword}");
    }

    private bool Contains(JsonObject schema, JsonValue wanted, JsonArray value, HashSet<JsonValue>? evaluated)
    {
        var found = value.Items.FindAll(item => Try(wanted, item, null));
        evaluated?.UnionWith(found);
        var (least, most) = JsonRules.DraftOf(schema).IsModern() ? (schema.Get("minContains") as JsonNumber, schema.Get("maxContains") as JsonNumber) : default;
        const string What = "items that match contains";
        return IsWithin("minContains", least ?? new("1", ExactDecimal.One), found.Count, What) && (most is null || IsWithin("maxContains", most, found.Count, What));
    }

    private bool IsNamed(JsonObject schema, string name) => (schema.Get("properties") as JsonObject)?.Has(name) == true
        || (schema.Get("patternProperties") as JsonObject)?.Members.Exists(pattern => rules.IsMatch(pattern.Key, name, at)) == true;

    private bool HasAll(JsonArray names, JsonObject value) =>
        names.Items.Find(name => name is JsonString text && MemberOf(value, text.Value) is null) is not { } missing || Fail($"the required member {Show(missing)} is missing");

    private JsonValue? MemberOf(JsonObject members, string name)
    {
        at.SpendOnText(name.Length);
        return members.Get(name);
    }

    private bool IsWithin(string keyword, JsonNumber bound, int count, string what)
    {
        var isLower = keyword.StartsWith("min", StringComparison.Ordinal);
        return Exact(count).CompareTo(bound.Value) * (isLower ? 1 : -1) >= 0 || Fail($"expected at {(isLower ? "least" : "most")} {Show(bound)} {what}, found {count}");
    }

    private string KeyOf(JsonValue value)
    {
        var key = ValueKeys.Of(value);
        at.Spend(1 + (key.Length / 8));
        return key;
    }

    private bool Try(JsonValue schema, JsonValue value, HashSet<JsonValue>? evaluated)
    {
        _trials++;
        var isValid = IsValid(schema, value, evaluated);
        _trials--;
        return isValid;
    }

    private bool Fail(string reason) => _trials > 0 ? false : throw at.Error(reason);
}
