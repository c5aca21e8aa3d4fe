using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Federation.Core.Tenancy.Acls;

namespace Federation.Control.Ledger;

/// <summary>
/// Converts the ledger's images, commands and replies to JSON and back without loss. Collections that are read back still compare names by ordinal; the
/// serializer's own collections would compare them by the machine's culture.
/// </summary>
internal static class LedgerJson
{
    public static JsonSerializerOptions Options { get; } = Create();

    private static JsonSerializerOptions Create()
    {
        var options = new JsonSerializerOptions { Converters = { new AclSetConverter(), new SortedSetConverter(), new SortedDictionaryFactory() } };
        options.MakeReadOnly(populateMissingResolver: true);
        return options;
    }

    private sealed class AclSetConverter : JsonConverter<AclSet>
    {
        public override AclSet Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            AclSet.Empty.With(JsonSerializer.Deserialize<Acl[]>(ref reader, options) ?? []);

        public override void Write(Utf8JsonWriter writer, AclSet value, JsonSerializerOptions options) => JsonSerializer.Serialize<IEnumerable<Acl>>(writer, value.Stored, options);
    }

    private sealed class SortedSetConverter : JsonConverter<ImmutableSortedSet<string>>
    {
        public override ImmutableSortedSet<string> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            (JsonSerializer.Deserialize<string[]>(ref reader, options) ?? []).ToImmutableSortedSet(StringComparer.Ordinal);

        public override void Write(Utf8JsonWriter writer, ImmutableSortedSet<string> value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize<IEnumerable<string>>(writer, value, options);
    }

    private sealed class SortedDictionaryFactory : JsonConverterFactory
    {
        public override bool CanConvert(Type typeToConvert) =>
            typeToConvert.IsGenericType && typeToConvert.GetGenericTypeDefinition() == typeof(ImmutableSortedDictionary<,>) && typeToConvert.GetGenericArguments()[0] == typeof(string);

        public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
            (JsonConverter)Activator.CreateInstance(typeof(SortedDictionaryConverter<>).MakeGenericType(typeToConvert.GetGenericArguments()[1]))!;
    }

    private sealed class SortedDictionaryConverter<T> : JsonConverter<ImmutableSortedDictionary<string, T>>
    {
        public override ImmutableSortedDictionary<string, T> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            if (reader.TokenType != JsonTokenType.StartObject)
            {
                throw new JsonException("a dictionary is an object");
            }

            var values = ImmutableSortedDictionary.CreateBuilder<string, T>(StringComparer.Ordinal);
            while (reader.Read() && reader.TokenType == JsonTokenType.PropertyName)
            {
                var key = reader.GetString()!;
                reader.Read();
                values[key] = JsonSerializer.Deserialize<T>(ref reader, options)!;
            }

            return values.ToImmutable();
        }

        public override void Write(Utf8JsonWriter writer, ImmutableSortedDictionary<string, T> value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize<IReadOnlyDictionary<string, T>>(writer, value, options);
    }
}
