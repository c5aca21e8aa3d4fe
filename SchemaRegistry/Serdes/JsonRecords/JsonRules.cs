using System.Collections.Concurrent;
using System.Text.RegularExpressions;
using Kernel;
using SchemaRegistry.Core.JsonSchema.Loading;
using SchemaRegistry.Core.JsonSchema.Patterns;
using SchemaRegistry.Core.JsonSchema.Text;
using SchemaRegistry.Core.Languages;

namespace SchemaRegistry.Serdes.JsonRecords;

/// <summary>A JSON Schema with its references. Resolves references, and compiles patterns and lists of values, when they are first needed. Thread-safe.</summary>
internal sealed class JsonRules
{
    private readonly SchemaDocuments _documents;
    private readonly Lock _gate = new();
    private readonly ConcurrentDictionary<JsonValue, JsonValue> _targets = [];
    private readonly ConcurrentDictionary<string, EcmaPattern> _standardPatterns = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Regex?> _patterns = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<JsonValue, HashSet<string>> _allowed = [];

    /// <summary>Throws <see cref="SchemaLookupException"/> if the text is no JSON Schema, or a reference is missing.</summary>
    public JsonRules(SchemaSource source)
    {
        try
        {
            var reader = new JsonTextReader();
            _documents = SchemaDocuments.Open(reader, reader.Read(source.Text, out var error) ?? throw new InvalidSchemaException(error!), source);
            SchemaLoader.Load(_documents);
        }
        catch (InvalidSchemaException e)
        {
            throw SchemaLookupException.Invalid(e.Message);
        }
    }

    public JsonValue Root => _documents.Root.Root;

    public static SchemaDraft DraftOf(JsonObject schema) => schema.Resource!.Document.Draft;

    /// <summary>The keywords that apply. Up to draft 7, a schema with $ref has no others.</summary>
    public static List<KeyValuePair<string, JsonValue>> KeywordsOf(JsonObject schema) =>
        !DraftOf(schema).IsModern() && schema.Get("$ref") is { } reference ? [new("$ref", reference)] : schema.Members;

    /// <summary>The schema that a keyword refers to; null if the keyword is no reference in the schema's draft.</summary>
    public JsonValue? TargetOf(JsonObject schema, string keyword, JsonValue argument, Conversion at)
    {
        if ((keyword, DraftOf(schema)) is not (("$ref", _) or ("$recursiveRef", SchemaDraft.Draft2019) or ("$dynamicRef", SchemaDraft.Draft2020))
            || argument is not JsonString { Value: var reference })
        {
            return null;
        }

        if (_targets.TryGetValue(argument, out var known))
        {
            return known;
        }

        lock (_gate)
        {
            try
            {
                return _targets[argument] = keyword switch
                {
                    "$dynamicRef" => _documents.ResolveDynamic(reference, schema.Resource!),
                    "$recursiveRef" => _documents.ResolveRecursive(reference, schema.Resource!),
                    _ => _documents.Resolve(reference, schema.Resource!),
                };
            }
            catch (InvalidSchemaException e)
            {
                throw at.Limit($"the schema cannot be used: {e.Message}");
            }
        }
    }

    /// <summary>The keys (<see cref="ValueKeys"/>) of the values that enum or const allows.</summary>
    public HashSet<string> AllowedBy(JsonValue argument, bool isList) =>
        _allowed.GetOrAdd(argument, static (argument, isList) => ValueKeys.OfAll(isList ? ((JsonArray)argument).Items : [argument]), isList);

    /// <summary>Whether a pattern occurs in a text.</summary>
    public bool IsMatch(string pattern, string text, Conversion at)
    {
        at.SpendOnText(pattern.Length);
        var standard = _standardPatterns.GetOrAdd(pattern, static pattern => new(pattern));
        if (standard.Problem is null)
        {
            return standard.IsFound(text, Spend)
                ?? throw at.Limit($"the pattern {Conversion.Excerpt(pattern)} needs more work than is allowed");
        }

        // Schemas for Java and Python use more than ECMA-262 has, such as (?x). The platform matches these in linear time.
        var mayCompile = pattern.Length <= Limits.MaxSchemaJsonPatternChars && _patterns.Count < Limits.MaxSchemaJsonPatterns;
        at.Spend(text.Length / 4);
        return (mayCompile ? _patterns.GetOrAdd(pattern, Compile) : _patterns.GetValueOrDefault(pattern))?.IsMatch(text)
            ?? throw at.Limit($"the schema's pattern {Conversion.Excerpt(pattern)} cannot be checked: {standard.Problem}");

        bool Spend(int steps)
        {
            at.Spend(steps);
            return true;
        }
    }

    private static Regex? Compile(string pattern)
    {
        try
        {
            return new Regex(pattern, RegexOptions.NonBacktracking | RegexOptions.CultureInvariant);
        }
        catch (Exception e) when (e is ArgumentException or NotSupportedException)
        {
            return null;
        }
    }
}
