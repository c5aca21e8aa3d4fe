using Google.Protobuf;
using Google.Protobuf.Reflection;
using WireType = Google.Protobuf.WireFormat.WireType;

namespace SchemaRegistry.Serdes.ProtobufRecords;

/// <summary>One value of a field in Protobuf's encoding: the bits of a number, or bytes. The default value of this type is that of every field type.</summary>
internal readonly record struct WireValue(ulong Bits, byte[]? Content = null)
{
    public byte[] Bytes => Content ?? [];

    public bool IsDefault => Bits == 0 && Bytes.Length == 0;

    public static WireType TypeOf(FieldDescriptor field) => field.FieldType switch
    {
        FieldType.Double or FieldType.Fixed64 or FieldType.SFixed64 => WireType.Fixed64,
        FieldType.Float or FieldType.Fixed32 or FieldType.SFixed32 => WireType.Fixed32,
        FieldType.String or FieldType.Bytes or FieldType.Message => WireType.LengthDelimited,
        FieldType.Group => WireType.StartGroup,
        _ => WireType.Varint,
    };

    /// <summary>Whether the values of a repeated field can be packed: only numbers can.</summary>
    public static bool IsNumber(FieldDescriptor field) => TypeOf(field) is WireType.Varint or WireType.Fixed32 or WireType.Fixed64;

    /// <summary>Reads the value after a tag. Throws <see cref="InvalidProtocolBufferException"/>.</summary>
    /// <param name="source">The bytes that the stream reads.</param>
    public static WireValue Read(CodedInputStream input, byte[] source, FieldDescriptor field)
    {
        switch (TypeOf(field))
        {
            case WireType.Varint:
                return new(input.ReadUInt64());
            case WireType.Fixed32:
                return new(input.ReadFixed32());
            case WireType.Fixed64:
                return new(input.ReadFixed64());
            case WireType.LengthDelimited:
                return new(0, input.ReadBytes().ToByteArray());
            default:
                var start = (int)input.Position;
                input.SkipLastField();
                return new(0, source[start..((int)input.Position - CodedOutputStream.ComputeTagSize(field.FieldNumber))]);
        }
    }

    /// <summary>Writes the value after a tag.</summary>
    public void Write(CodedOutputStream output, FieldDescriptor field)
    {
        switch (TypeOf(field))
        {
            case WireType.Varint:
                output.WriteUInt64(Bits);
                break;
            case WireType.Fixed32:
                output.WriteFixed32((uint)Bits);
                break;
            case WireType.Fixed64:
                output.WriteFixed64(Bits);
                break;
            case WireType.LengthDelimited:
                output.WriteBytes(UnsafeByteOperations.UnsafeWrap(Bytes));
                break;
            default:
                // This is the only method that writes bytes without their length.
                Array.ForEach(Bytes, output.WriteRawTag);
                output.WriteTag(field.FieldNumber, WireType.EndGroup);
                break;
        }
    }
}
