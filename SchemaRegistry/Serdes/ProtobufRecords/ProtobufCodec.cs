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

    public JsonKinds KindsOf(string? field, string? message, Conversion at)
    {
        var (type, _) = types.Own(message, at);
        return field is null ? KindsOf(type) : types.FieldOf(type, field) switch
        {
            null => JsonKinds.Any,
            { IsMap: true } => JsonKinds.Object,
            { IsRepeated: true } => JsonKinds.Array,
            var single => KindsOf(single) | (single.HasPresence ? JsonKinds.Null : JsonKinds.None),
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
