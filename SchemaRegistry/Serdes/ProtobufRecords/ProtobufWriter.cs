using System.Buffers.Text;
using System.Numerics;
using System.Text;
using System.Text.Json;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;

namespace SchemaRegistry.Serdes.ProtobufRecords;

/// <summary>
/// Writes one JSON value as a Protobuf message, with the same bytes as generated code: fields by number, and without default values. A member that the schema does not have
/// is an error, because it would be lost.
/// </summary>
internal sealed class ProtobufWriter(ProtobufTypes types, Conversion at)
{
    private const string TypeMember = "@type";
    private const int BufferBytes = 64;

    /// <param name="isInAny">Whether the object also has the member "@type".</param>
    public byte[] Message(MessageDescriptor message, JsonElement json, bool isInAny = false)
    {
        if (WellKnownJson.IsConverted(message))
        {
            return WellKnownJson.Serialize(message, json, at);
        }

        if (WellKnownJson.WrappedBy(message) is { } wrapped)
        {
            return Encode(output => WriteField(output, wrapped, json));
        }

        if (json.ValueKind != JsonValueKind.Object)
        {
            throw at.Expected($"an object (the message {Conversion.Excerpt(message.FullName)})", json);
        }

        return WellKnownJson.IsAny(message) ? AnyMessage(json) : Encode(output =>
        {
            foreach (var (field, name, value) in FieldsIn(message, json, isInAny))
            {
                at.Enter(name);
                WriteField(output, field, value);
                at.Leave();
            }
        });
    }

    private static void WriteTagged(CodedOutputStream output, FieldDescriptor field, WireValue value)
    {
        output.WriteTag(field.FieldNumber, WireValue.TypeOf(field));
        value.Write(output, field);
    }

    private byte[] Encode(Action<CodedOutputStream> write)
    {
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, BufferBytes, leaveOpen: true))
        {
            write(output);
        }

        at.CheckSize(bytes.Length);
        return bytes.ToArray();
    }

    /// <summary>The fields that an object sets, by their numbers.</summary>
    private List<(FieldDescriptor Field, string Name, JsonElement Value)> FieldsIn(MessageDescriptor message, JsonElement json, bool isInAny)
    {
        var given = new List<(FieldDescriptor Field, string Name, JsonElement Value)>();
        var setBy = new Dictionary<DescriptorBase, string>();
        var all = message.Fields.InDeclarationOrder();
        foreach (var member in json.EnumerateObject().Where(member => !isInAny || !member.NameEquals(TypeMember)))
        {
            var name = member.Name;
            at.Enter(name);
            var field = types.FieldOf(message, name)
                ?? throw at.Error($"{Conversion.Excerpt(message.FullName)} has no such field; it has {Conversion.List(all.Select(static known => known.Name))}");
            if (member.Value.ValueKind != JsonValueKind.Null || (WellKnownJson.HasNull(field) && !field.IsRepeated))
            {
                var place = field.RealContainingOneof ?? (DescriptorBase)field;
                if (!setBy.TryAdd(place, name))
                {
                    throw at.Error(place == field ? "the field is given twice" : $"{Conversion.Excerpt(setBy[place])} is set too, and the oneof {place.Name} takes only one field");
                }

                given.Add((field, name, member.Value));
            }

            at.Leave();
        }

        at.Spend(all.Count / 8);
        if (all.FirstOrDefault(field => field.IsRequired && !setBy.ContainsKey(field)) is { } missing)
        {
            at.Enter(missing.Name);
            throw at.Error("the required field is missing");
        }

        given.Sort(static (a, b) => a.Field.FieldNumber.CompareTo(b.Field.FieldNumber));
        return given;
    }

    private void WriteField(CodedOutputStream output, FieldDescriptor field, JsonElement json)
    {
        if (field.IsMap)
        {
            WriteMap(output, field, json);
        }
        else if (field.IsRepeated)
        {
            WriteItems(output, field, json);
        }
        else if (ValueOf(field, json) is var value && (field.HasPresence || !value.IsDefault))
        {
            WriteTagged(output, field, value);
        }
    }

    private void WriteItems(CodedOutputStream output, FieldDescriptor field, JsonElement json)
    {
        var items = new List<WireValue>();
        foreach (var item in json.ValueKind == JsonValueKind.Array ? json.EnumerateArray() : throw at.Expected("an array", json))
        {
            at.Enter(items.Count);
            items.Add(ValueOf(field, item));
            at.Leave();
        }

        if (items.Count > 0 && WireValue.IsNumber(field) && field.IsPacked)
        {
            output.WriteTag(field.FieldNumber, WireFormat.WireType.LengthDelimited);
            output.WriteBytes(UnsafeByteOperations.UnsafeWrap(Encode(packed => items.ForEach(item => item.Write(packed, field)))));
            return;
        }

        items.ForEach(item => WriteTagged(output, field, item));
    }

    private void WriteMap(CodedOutputStream output, FieldDescriptor field, JsonElement json)
    {
        var (keyField, valueField) = (field.MessageType.FindFieldByNumber(1), field.MessageType.FindFieldByNumber(2));
        var keys = new HashSet<(ulong, string?)>();
        foreach (var member in json.ValueKind == JsonValueKind.Object ? json.EnumerateObject() : throw at.Expected("an object", json))
        {
            var name = member.Name;
            at.Enter(name);
            var key = keyField.FieldType switch
            {
                FieldType.String => new WireValue(0, Encoding.UTF8.GetBytes(name)),
                FieldType.Bool when name is "true" or "false" => new WireValue(name == "true" ? 1u : 0u),
                _ => ValueOf(keyField, JsonSerializer.SerializeToElement(name)),
            };
            if (!keys.Add((key.Bits, key.Content is null ? null : name)))
            {
                throw at.Error("the key is given twice");
            }

            var value = ValueOf(valueField, member.Value);
            WriteTagged(output, field, new(0, Encode(entry =>
            {
                WriteTagged(entry, keyField, key);
                WriteTagged(entry, valueField, value);
            })));
            at.Leave();
        }
    }

    private byte[] AnyMessage(JsonElement json)
    {
        if (json.GetPropertyCount() == 0)
        {
            return [];
        }

        var url = json.TryGetProperty(TypeMember, out var named) && named.ValueKind == JsonValueKind.String ? named.GetString()!
            : throw at.Error($"an Any needs the member {TypeMember} with the name of its message");
        var type = types.OfUrl(url, at);
        byte[] content;
        if (WellKnownJson.HasOwnForm(type))
        {
            at.Enter("value");
            content = json.TryGetProperty("value", out var value) && json.GetPropertyCount() == 2 ? Message(type, value)
                : throw at.Error($"an Any with a {type.FullName} has exactly the members {TypeMember} and value");
            at.Leave();
        }
        else
        {
            content = Message(type, json, isInAny: true);
        }

        return new Any { TypeUrl = url, Value = UnsafeByteOperations.UnsafeWrap(content) }.ToByteArray();
    }

    private WireValue ValueOf(FieldDescriptor field, JsonElement json) => field.FieldType switch
    {
        FieldType.Message or FieldType.Group => new(0, Message(field.MessageType, json)),
        FieldType.String => new(0, json.ValueKind == JsonValueKind.String ? Encoding.UTF8.GetBytes(json.GetString()!) : throw at.Expected("a string", json)),
        FieldType.Bytes => new(0, BytesOf(json)),
        FieldType.Bool => new(json.ValueKind is JsonValueKind.True or JsonValueKind.False ? (json.GetBoolean() ? 1u : 0u) : throw at.Expected("true or false", json)),
        FieldType.Enum => new((ulong)(long)EnumOf(field, json)),
        FieldType.Double => new(BitConverter.DoubleToUInt64Bits(JsonNumbers.Floating<double>(json, mayBeQuoted: true) ?? throw at.Expected("a double", json))),
        FieldType.Float => new(BitConverter.SingleToUInt32Bits(JsonNumbers.Floating<float>(json, mayBeQuoted: true) ?? throw at.Expected("a float", json))),
        FieldType.Int32 or FieldType.SFixed32 => new((ulong)(long)IntegerOf<int>(json)),
        FieldType.Int64 or FieldType.SFixed64 => new((ulong)IntegerOf<long>(json)),
        FieldType.UInt32 or FieldType.Fixed32 => new(IntegerOf<uint>(json)),
        FieldType.UInt64 or FieldType.Fixed64 => new(IntegerOf<ulong>(json)),
        FieldType.SInt32 => ZigZag(IntegerOf<int>(json)),
        _ => ZigZag(IntegerOf<long>(json)),
    };

    private static WireValue ZigZag(long value) => new((ulong)((value << 1) ^ (value >> 63)));

    private T IntegerOf<T>(JsonElement json)
        where T : struct, IBinaryInteger<T>, IMinMaxValue<T> =>
        JsonNumbers.Integer<T>(json, mayBeQuoted: true) ?? throw at.Expected($"a whole number from {T.MinValue} to {T.MaxValue}", json);

    private int EnumOf(FieldDescriptor field, JsonElement json) =>
        json.ValueKind == JsonValueKind.Null && WellKnownJson.HasNull(field) ? 0
        : (json.ValueKind == JsonValueKind.String ? field.EnumType.FindValueByName(json.GetString())?.Number : JsonNumbers.Integer<int>(json))
            ?? throw at.Expected($"one of {Conversion.List(field.EnumType.Values.Select(static value => value.Name))}", json);

    /// <summary>Protobuf accepts both alphabets of base64, with and without padding.</summary>
    private byte[] BytesOf(JsonElement json) =>
        json.ValueKind == JsonValueKind.String && json.GetString()!.Replace('+', '-').Replace('/', '_') is var text && Base64Url.IsValid(text)
            ? Base64Url.DecodeFromChars(text)
            : throw at.Expected("bytes in base64", json);
}
