using System.Globalization;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Google.Protobuf.WellKnownTypes;
using WireType = Google.Protobuf.WireFormat.WireType;

namespace SchemaRegistry.Serdes.ProtobufRecords;

/// <summary>
/// Reads one Protobuf message, and writes it as JSON. As in Confluent's tools, a field that cannot be unset is shown also with its default
/// value. Extensions, and fields that the schema does not have, are shown as their bytes. Throws <see
/// cref="InvalidProtocolBufferException"/> too.
/// </summary>
internal sealed class ProtobufReader(ProtobufTypes types, JsonOutput output, Conversion at)
{
    public void Message(MessageDescriptor message, byte[] bytes)
    {
        if (WellKnownJson.IsConverted(message))
        {
            WellKnownJson.WriteJson(message, bytes, output, at);
        }
        else if (WellKnownJson.WrappedBy(message) is { } wrapped)
        {
            WriteSingle(wrapped, Parse(wrapped.ContainingType, bytes).GetValueOrDefault(wrapped));
        }
        else
        {
            output.Raw("{"u8);
            if (WellKnownJson.IsAny(message))
            {
                WriteAny(Any.Parser.ParseFrom(bytes));
            }
            else
            {
                WriteFields(message, bytes);
            }

            output.Raw("}"u8);
        }
    }

    private static Int128 IntegerOf(FieldDescriptor field, ulong bits) => field.FieldType switch
    {
        FieldType.Int32 or FieldType.SFixed32 => (Int128)(int)bits,
        FieldType.UInt32 or FieldType.Fixed32 => (Int128)(uint)bits,
        FieldType.SInt32 => (Int128)((int)((uint)bits >> 1) ^ -(int)(bits & 1)),
        FieldType.Int64 or FieldType.SFixed64 => (Int128)(long)bits,
        FieldType.SInt64 => (Int128)((long)(bits >> 1) ^ -(long)(bits & 1)),
        _ => (Int128)bits,
    };

    /// <summary>All values of each field, in the order of the bytes. Of a oneof, only the last field counts.</summary>
    /// <param name="unknown">Gets the bytes of the other fields, with their tags.</param>
    private Dictionary<FieldDescriptor, List<WireValue>> Parse(MessageDescriptor message, byte[] bytes, List<byte>? unknown = null)
    {
        var values = new Dictionary<FieldDescriptor, List<WireValue>>();
        var chosen = new Dictionary<OneofDescriptor, FieldDescriptor>();
        using var input = new CodedInputStream(bytes);
        for (var start = 0; input.ReadTag() is not 0 and var tag; start = (int)input.Position)
        {
            if (message.FindFieldByNumber(WireFormat.GetTagFieldNumber(tag)) is not { } field)
            {
                input.SkipLastField();
                unknown?.AddRange(bytes.AsSpan(start..(int)input.Position));
                continue;
            }

            if (field.RealContainingOneof is { } oneof)
            {
                if (chosen.TryGetValue(oneof, out var before) && before != field)
                {
                    values.Remove(before);
                }

                chosen[oneof] = field;
            }

            var list = values.TryGetValue(field, out var known) ? known : values[field] = [];
            if (WireFormat.GetTagWireType(tag) == WireValue.TypeOf(field))
            {
                list.Add(WireValue.Read(input, bytes, field));
            }
            else if (WireFormat.GetTagWireType(tag) == WireType.LengthDelimited && field.IsRepeated && WireValue.IsNumber(field))
            {
                var packed = input.ReadBytes().ToByteArray();
                using var items = new CodedInputStream(packed);
                while (!items.IsAtEnd)
                {
                    list.Add(WireValue.Read(items, packed, field));
                }
            }
            else
            {
                at.Enter(field.JsonName);
                throw at.Error($"the bytes have another type than {field.FieldType.ToString().ToLowerInvariant()}");
            }
        }

        return values;
    }

    private void WriteFields(MessageDescriptor message, byte[] bytes)
    {
        var unknown = new List<byte>();
        var values = Parse(message, bytes, unknown);
        var fields = message.Fields.InFieldNumberOrder();
        at.Spend(fields.Count / 8);
        foreach (var field in fields.Where(field => !field.HasPresence || values.ContainsKey(field)))
        {
            at.Enter(field.JsonName);
            output.Member(field.JsonName);
            if (field.IsMap)
            {
                WriteMap(field.MessageType, values.GetValueOrDefault(field) ?? []);
            }
            else if (field.IsRepeated)
            {
                WriteItems(field, values.GetValueOrDefault(field) ?? []);
            }
            else
            {
                WriteSingle(field, values.GetValueOrDefault(field));
            }

            at.Leave();
        }

        if (unknown.Count > 0)
        {
            output.Member("@unknown");
            output.String(Convert.ToBase64String([.. unknown]));
        }
    }

    private void WriteAny(Any any)
    {
        if (any.TypeUrl.Length == 0 && any.Value.IsEmpty)
        {
            return;
        }

        var type = types.OfUrl(any.TypeUrl, at);
        output.Member("@type");
        output.String(any.TypeUrl);
        if (!WellKnownJson.HasOwnForm(type))
        {
            WriteFields(type, any.Value.ToByteArray());
            return;
        }

        at.Enter("value");
        output.Member("value");
        Message(type, any.Value.ToByteArray());
        at.Leave();
    }

    private void WriteItems(FieldDescriptor field, List<WireValue> items)
    {
        output.Raw("["u8);
        foreach (var (index, item) in items.Index())
        {
            at.Enter(index);
            output.Comma();
            WriteValue(field, item);
            at.Leave();
        }

        output.Raw("]"u8);
    }

    /// <summary>If a key occurs several times, its last value counts.</summary>
    private void WriteMap(MessageDescriptor entryType, List<WireValue> entries)
    {
        var (keyField, valueField) = (entryType.FindFieldByNumber(1), entryType.FindFieldByNumber(2));
        var map = new OrderedDictionary<string, List<WireValue>?>(StringComparer.Ordinal);
        foreach (var entry in entries)
        {
            var parts = Parse(entryType, entry.Bytes);
            var key = parts.GetValueOrDefault(keyField)?[^1] ?? default;
            map[keyField.FieldType switch
            {
                FieldType.String => System.Text.Unicode.Utf8.IsValid(key.Bytes) ? Encoding.UTF8.GetString(key.Bytes) : throw at.Error("a key is not valid UTF-8"),
                FieldType.Bool => key.Bits == 0 ? "false" : "true",
                _ => IntegerOf(keyField, key.Bits).ToString(CultureInfo.InvariantCulture),
            }] = parts.GetValueOrDefault(valueField);
        }

        output.Raw("{"u8);
        foreach (var (key, values) in map)
        {
            at.Enter(key);
            output.Member(key);
            WriteSingle(valueField, values);
            at.Leave();
        }

        output.Raw("}"u8);
    }

    /// <summary>If a field that is not repeated occurs several times, messages are merged, and of other types the last value counts.</summary>
    private void WriteSingle(FieldDescriptor field, List<WireValue>? values) => WriteValue(field, values switch
    {
        null => default,
        [_, _, ..] when field.FieldType is FieldType.Message or FieldType.Group => new WireValue(0, [.. values.SelectMany(static value => value.Bytes)]),
        _ => values[^1],
    });

    private void WriteValue(FieldDescriptor field, WireValue value)
    {
        switch (field.FieldType)
        {
            case FieldType.Message or FieldType.Group:
                Message(field.MessageType, value.Bytes);
                break;
            case FieldType.String:
                output.String(value.Bytes);
                break;
            case FieldType.Bytes:
                output.String(Convert.ToBase64String(value.Bytes));
                break;
            case FieldType.Bool:
                output.Boolean(value.Bits != 0);
                break;
            case FieldType.Enum when WellKnownJson.HasNull(field):
                output.Raw("null"u8);
                break;
            case FieldType.Enum when field.EnumType.FindValueByNumber((int)value.Bits) is { } named:
                output.String(named.Name);
                break;
            case FieldType.Enum:
                output.Number((int)value.Bits);
                break;
            case FieldType.Double:
                output.Number(BitConverter.UInt64BitsToDouble(value.Bits));
                break;
            case FieldType.Float:
                output.Number(BitConverter.UInt32BitsToSingle((uint)value.Bits));
                break;
            case FieldType.Int32 or FieldType.SInt32 or FieldType.UInt32 or FieldType.Fixed32 or FieldType.SFixed32:
                output.Number(IntegerOf(field, value.Bits));
                break;
            default:
                // The mapping has 64-bit integers in quotes, because JavaScript would round them.
                output.String(IntegerOf(field, value.Bits).ToString(CultureInfo.InvariantCulture));
                break;
        }
    }
}
