using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;

namespace SchemaRegistry.Serdes.ProtobufRecords;

/// <summary>Protobuf's well-known types, which have JSON forms of their own. Google.Protobuf has their classes, and converts them.</summary>
internal static class WellKnownJson
{
    private static readonly Dictionary<string, (MessageDescriptor Type, JsonKinds Kinds)> Converted = new (MessageDescriptor Type, JsonKinds Kinds)[]
    {
        (Timestamp.Descriptor, JsonKinds.String), (Duration.Descriptor, JsonKinds.String), (FieldMask.Descriptor, JsonKinds.String),
        (Struct.Descriptor, JsonKinds.Object), (ListValue.Descriptor, JsonKinds.Array), (Value.Descriptor, JsonKinds.Any),
    }.ToDictionary(static known => known.Type.FullName, StringComparer.Ordinal);

    // Google's parser reads a number as a double, so these are converted like other fields.
    private static readonly Dictionary<string, MessageDescriptor> Wrappers = WrappersReflection.Descriptor.MessageTypes.ToDictionary(static type => type.FullName, StringComparer.Ordinal);

    /// <summary>A type with a JSON form of its own, by its full name; null for others, and for Any.</summary>
    public static MessageDescriptor? Find(string name) => Converted.TryGetValue(name, out var known) ? known.Type : Wrappers.GetValueOrDefault(name);

    public static bool IsConverted(MessageDescriptor message) => Converted.ContainsKey(message.FullName);

    public static bool IsAny(MessageDescriptor message) => message.FullName == Any.Descriptor.FullName;

    /// <summary>Whether an Any has this message in a member "value", and not its fields.</summary>
    public static bool HasOwnForm(MessageDescriptor message) => IsAny(message) || Find(message.FullName) is not null;

    /// <summary>The only field of a wrapper such as Int64Value; null for other messages.</summary>
    public static FieldDescriptor? WrappedBy(MessageDescriptor message) => Wrappers.GetValueOrDefault(message.FullName)?.Fields[1];

    /// <summary>Whether null is a value of the field's type. For other types, it means that the field is not set.</summary>
    public static bool HasNull(FieldDescriptor field) => field.FieldType switch
    {
        FieldType.Message => field.MessageType.FullName == Value.Descriptor.FullName,
        FieldType.Enum => field.EnumType.FullName == "google.protobuf.NullValue",
        _ => false,
    };

    public static JsonKinds KindsOf(MessageDescriptor message) => Converted.TryGetValue(message.FullName, out var known) ? known.Kinds : JsonKinds.Object;

    public static byte[] Serialize(MessageDescriptor message, JsonElement json, Conversion at)
    {
        CheckIntegers(json, at);
        try
        {
            return JsonParser.Default.Parse(json.GetRawText(), Converted[message.FullName].Type).ToByteArray();
        }
        catch (Exception e) when (e is IOException or ArgumentException)
        {
            var example = message.Name switch
            {
                nameof(Timestamp) => " like \"2026-01-31T10:00:00Z\"",
                nameof(Duration) => " like \"1.5s\"",
                _ => "",
            };
            throw at.Expected($"a {message.FullName}{example}", json);
        }
    }

    public static void WriteJson(MessageDescriptor message, byte[] bytes, JsonOutput output, Conversion at)
    {
        try
        {
            using var json = JsonDocument.Parse(JsonFormatter.Default.Format(Converted[message.FullName].Type.Parser.ParseFrom(bytes)));
            output.Value(json.RootElement);
        }
        catch (Exception e) when (e is InvalidOperationException or JsonException or ArgumentException)
        {
            throw at.Error($"the {message.FullName} has no JSON form: {Conversion.Excerpt(e.Message)}");
        }
    }

    /// <summary>A Struct stores all numbers as doubles, which would change large integers.</summary>
    private static void CheckIntegers(JsonElement json, Conversion at)
    {
        if (json.ValueKind == JsonValueKind.Object)
        {
            foreach (var member in json.EnumerateObject())
            {
                at.Enter(member.Name);
                CheckIntegers(member.Value, at);
                at.Leave();
            }
        }
        else if (json.ValueKind == JsonValueKind.Array)
        {
            foreach (var (index, item) in json.EnumerateArray().Index())
            {
                at.Enter(index);
                CheckIntegers(item, at);
                at.Leave();
            }
        }
        else if (json.ValueKind == JsonValueKind.Number && JsonNumbers.Integer<Int128>(json) is { } whole && (Int128)(double)whole != whole
            && JsonNumbers.Exact(json) != JsonNumbers.Exact(JsonSerializer.SerializeToElement((double)whole)))
        {
            throw at.Expected("a number that a double can hold exactly, or a string", json);
        }
    }
}
