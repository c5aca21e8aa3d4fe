using System.Text.Json;
using Protocol.Wire.Records;
using SchemaRegistry.Core.Avro;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Core.Protobuf;
using SchemaRegistry.Serdes.AvroRecords;
using SchemaRegistry.Serdes.JsonRecords;
using SchemaRegistry.Serdes.ProtobufRecords;

namespace SchemaRegistry.Serdes;

/// <summary>How Avro data is written as JSON. All forms can be converted back to the same bytes.</summary>
public enum AvroJson
{
    /// <summary>Avro's JSON encoding: a union's value is `{"int":7}`, and a decimal is a string of bytes.</summary>
    Standard,

    /// <summary>For people: an optional value is `7`, and a decimal is a number. Unions of several types keep the name of the type.</summary>
    Plain,

    /// <summary>Like <see cref="Plain"/>, with dates and times in ISO 8601.</summary>
    PlainWithDates,
}

/// <summary>The kinds of JSON values that a schema accepts at a position.</summary>
[Flags]
public enum JsonKinds
{
    None = 0,
    Null = 1,
    Boolean = 2,
    Number = 4,
    String = 8,
    Object = 16,
    Array = 32,
    Any = Null | Boolean | Number | String | Object | Array,
}

/// <summary>A registered schema. Converts JSON to keys and values in the wire format of Confluent's serializers, and back. Immutable and thread-safe.</summary>
public sealed class RecordSchema
{
    private readonly IRecordCodec _codec;

    private RecordSchema(int id, int? version, SchemaType type, string? name, IRecordCodec codec) => (Id, Version, Type, Name, _codec) = (id, version, type, name, codec);

    /// <summary>The id in the registry, with which each key or value begins.</summary>
    public int Id { get; }

    /// <summary>The version in its subject; null if the schema was found by its id.</summary>
    public int? Version { get; }

    public SchemaType Type { get; }

    /// <summary>The full name of the record or of the first message, or the title; null if the schema has none.</summary>
    public string? Name { get; }

    /// <summary>Records that are serialized here would have its secret fields in plain text.</summary>
    private bool Encrypts { get; init; }

    /// <summary>Parses a schema with its references. Throws <see cref="SchemaLookupException"/> if it cannot be used.</summary>
    public static RecordSchema Parse(int id, SchemaType type, SchemaSource source)
    {
        var (parsed, error) = SchemaLanguages.Of(type).Parse(source, ParseRules.Lookup);
        IRecordCodec codec = parsed switch
        {
            null => throw SchemaLookupException.Invalid(error!),
            AvroSchema avro => new AvroCodec(avro.Root),
            ProtobufSchema protobuf => new ProtobufCodec(new ProtobufTypes(protobuf, source)),
            _ => new JsonCodec(new JsonRules(source)),
        };
        return new(id, null, type, parsed.Name, codec);
    }

    /// <summary>The <see cref="Name"/> of a schema that may not be registered yet. Throws <see cref="SchemaLookupException"/> if it cannot be used.</summary>
    public static string? NameOf(SchemaType type, string text) => Parse(0, type, SchemaSource.Of(text)).Name;

    /// <summary>The bytes of a key or value, with the schema's id. Throws <see cref="ConversionException"/> if the JSON does not match the schema.</summary>
    /// <param name="json">
    /// For Avro, any form of <see cref="AvroJson"/>; dates and times may also be in ISO 8601. For Protobuf, its JSON mapping.
    /// </param>
    /// <param name="message">
    /// A Protobuf message of the schema, or null for its first one. For Avro, a branch of the outermost union.
    /// </param>
    /// <param name="budget">Counts the work; null for none.</param>
    public byte[] Serialize(JsonElement json, string? message = null, ConversionBudget? budget = null) =>
        SerializeFrom(notation: null, json, message, budget);

    /// <summary>Like <see cref="Serialize"/>, for input whose notation is known.</summary>
    /// <param name="notation">Null if it is not known. Then a value that the notations read differently is an error.</param>
    public byte[] SerializeFrom(InputNotation? notation, JsonElement json, string? message = null, ConversionBudget? budget = null) =>
        Conversion.Run(json, budget, at =>
        {
            if (Encrypts)
            {
                throw at.Error($"schema {Id} has a rule that encrypts. Write its records with a serializer that has the key");
            }

            at.Notation = notation;
            return _codec.Serialize(Id, json, message, at);
        });

    /// <summary>A key or value that names this schema, as compact JSON in UTF-8. Throws <see cref="ConversionException"/>.</summary>
    public byte[] Decode(SchemaData data, AvroJson style, ConversionBudget? budget = null) => ToJson(data.FramedWith(Id), style, budget);

    /// <summary>A key or value as compact JSON in UTF-8. Throws <see cref="ConversionException"/> if the bytes do not match the schema.</summary>
    public byte[] ToJson(ReadOnlyMemory<byte> framed, AvroJson style = AvroJson.Standard, ConversionBudget? budget = null)
    {
        var at = new Conversion(framed.Length, budget);
        if (!SchemaFrame.TryUnwrap(framed.Span, out var id, out _) || id != Id)
        {
            throw at.Error($"the bytes do not begin with the id of schema {Id}");
        }

        var output = new JsonOutput(at);
        _codec.WriteJson(framed.Span, style, output, at);
        return output.Written.ToArray();
    }

    /// <summary>
    /// What the schema accepts for a field of the outermost object, for input without types such as CSV. <see cref="JsonKinds.Any"/> if the schema does not say. Throws
    /// <see cref="ConversionException"/> if the schema has no such message.
    /// </summary>
    /// <param name="field">Null for the whole value.</param>
    /// <param name="message">See <see cref="Serialize"/>.</param>
    public JsonKinds KindsOf(string? field, string? message = null) => ShapeOf(field, message).Kinds;

    /// <summary>Like <see cref="KindsOf"/>, with what the field means.</summary>
    public FieldShape ShapeOf(string? field, string? message = null) => _codec.ShapeOf(field, message, new Conversion(0));

    /// <summary>The names of the outermost object's fields. Throws <see cref="ConversionException"/>.</summary>
    public string[] FieldsOf(string? message = null) => [.. _codec.FieldsOf(message, new Conversion(0)).Distinct()];

    /// <summary>The same schema as the registry knows it, without parsing it again.</summary>
    internal RecordSchema As(int id, int? version, AnsweredRules? rules) =>
        new(id, version, Type, Name, _codec) { Encrypts = rules?.Encrypts() == true };
}
