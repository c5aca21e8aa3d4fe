using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Protocol.Wire.Records;

namespace SchemaRegistry.Serdes.ProtobufRecords;

/// <summary>
/// Protobuf's JSON mapping for messages that have no generated class. Google.Protobuf has descriptors and the encoding of values, but in C# it has no dynamic messages.
/// </summary>
internal sealed class ProtobufCodec(ProtobufTypes types) : IRecordCodec
{
    public byte[] Serialize(int id, JsonElement json, string? message, Conversion at)
    {
        var (type, indexes) = types.Own(message, at);
        return SchemaFrame.WrapProtobuf(id, indexes, new ProtobufWriter(types, at).Message(type, json));
    }

    public void WriteJson(ReadOnlySpan<byte> framed, AvroJson style, JsonOutput output, Conversion at)
    {
        if (!SchemaFrame.TryUnwrapProtobuf(framed, out _, out var indexes, out var data) || types.At(indexes) is not { } type)
        {
            throw at.Error("the bytes name no message of the schema");
        }

        try
        {
            new ProtobufReader(types, output, at).Message(type, data.ToArray());
        }
        catch (InvalidProtocolBufferException e)
        {
            throw at.Error($"the bytes do not match the schema: {e.Message}");
        }
    }

    public FieldShape ShapeOf(string? field, string? message, Conversion at)
    {
        var (type, _) = types.Own(message, at);
        return field is null ? new(KindsOf(type)) : types.FieldOf(type, field) switch
        {
            null => new FieldShape(JsonKinds.Any),
            { IsMap: true } => new(JsonKinds.Object),
            { IsRepeated: true } => new(JsonKinds.Array),
            var single => ShapeOf(single),
        };
    }

    public IEnumerable<string> FieldsOf(string? message, Conversion at) =>
        types.Own(message, at).Message.Fields.InDeclarationOrder().Select(static field => field.Name);

    private static FieldShape ShapeOf(FieldDescriptor field)
    {
        var message = field.FieldType is FieldType.Message or FieldType.Group ? field.MessageType : null;
        var scalar = message is null ? field : WellKnownJson.WrappedBy(message);
        return new(KindsOf(field) | (field.HasPresence ? JsonKinds.Null : JsonKinds.None))
        {
            IsWhole = scalar is { FieldType: not (FieldType.Double or FieldType.Float) },
            HasNames = field.FieldType == FieldType.Enum,
            Time = message?.FullName == "google.protobuf.Timestamp" ? TimeKind.Instant : TimeKind.None,
        };
    }

    private static JsonKinds KindsOf(MessageDescriptor message) => WellKnownJson.WrappedBy(message) is { } wrapped ? KindsOf(wrapped) : WellKnownJson.KindsOf(message);

    private static JsonKinds KindsOf(FieldDescriptor field) => field.FieldType switch
    {
        FieldType.Message or FieldType.Group => KindsOf(field.MessageType),
        FieldType.String or FieldType.Bytes => JsonKinds.String,
        FieldType.Bool => JsonKinds.Boolean,
        _ => JsonKinds.Number,
    };
}
