using System.Text;
using Avro;
using Avro.IO;
using SchemaRegistry.Core.Avro;

namespace SchemaRegistry.Serdes.AvroRecords;

/// <summary>Reads one value in Avro's binary encoding, and writes it as JSON.</summary>
/// <param name="bytes">Its buffer is visible, and begins with the value.</param>
internal sealed class AvroReader(MemoryStream bytes, AvroJson style, JsonOutput output, Conversion at)
{
    private readonly BinaryDecoder _decoder = new(bytes);

    public void ReadAll(AvroType type)
    {
        if (AvroCodec.HasNoLength(type))
        {
            WriteBytes(Take(bytes.Length), type);
            return;
        }

        try
        {
            Read(type);
        }
        catch (AvroException e)
        {
            throw at.Error($"the bytes do not match the schema: {e.Message}");
        }

        if (bytes.Position < bytes.Length)
        {
            throw at.Error($"{bytes.Length - bytes.Position} bytes are left after the value");
        }
    }

    private void Read(AvroType type)
    {
        switch (type)
        {
            case AvroUnion union:
                ReadBranch(union, union[ReadIndex(union.Count)]);
                break;
            case AvroRecord record:
                output.Raw("{"u8);
                foreach (var field in record.Fields)
                {
                    ReadMember(field.Name, field.Type);
                }

                output.Raw("}"u8);
                break;
            case AvroMap map:
                output.Raw("{"u8);
                ReadBlocks(_ => ReadMember(ReadKey(), map.Values));
                output.Raw("}"u8);
                break;
            case AvroArray array:
                output.Raw("["u8);
                ReadBlocks(index => ReadItem(index, array.Items));
                output.Raw("]"u8);
                break;
            case AvroEnum symbols:
                output.String(symbols.Symbols[ReadIndex(symbols.Symbols.Count)]);
                break;
            case AvroFixed { Size: var size }:
                WriteBytes(Take(size), type);
                break;
            case { Kind: AvroKind.Bytes }:
                WriteBytes(Take(_decoder.ReadLong()), type);
                break;
            case { Kind: AvroKind.String }:
                output.String(Take(_decoder.ReadLong()));
                break;
            case { Kind: AvroKind.Boolean }:
                output.Boolean(_decoder.ReadBoolean());
                break;
            case { Kind: AvroKind.Int }:
                var number = _decoder.ReadLong();
                WriteInteger(number == (int)number ? number : throw at.Error("an int has more than 32 bits"), type);
                break;
            case { Kind: AvroKind.Long }:
                WriteInteger(_decoder.ReadLong(), type);
                break;
            case { Kind: AvroKind.Float }:
                output.Number(_decoder.ReadFloat());
                break;
            case { Kind: AvroKind.Double }:
                output.Number(_decoder.ReadDouble());
                break;
            default:
                output.Raw("null"u8);
                break;
        }
    }

    private void ReadMember(string name, AvroType type)
    {
        at.Enter(name);
        output.Member(name);
        Read(type);
        at.Leave();
    }

    private void ReadItem(int index, AvroType type)
    {
        at.Enter(index);
        output.Comma();
        Read(type);
        at.Leave();
    }

    private void ReadBranch(AvroUnion union, AvroType branch)
    {
        if (branch.Kind == AvroKind.Null)
        {
            Read(branch);
            return;
        }

        var start = output.Length;
        var name = new JsonOutput(at);
        name.Raw("{"u8);
        name.Member(AvroCodec.NameOf(branch));
        var isOptional = union.Count == 1 || (union.Count == 2 && (union[0].Kind == AvroKind.Null || union[1].Kind == AvroKind.Null));
        if (style == AvroJson.Standard || !isOptional)
        {
            output.Raw(name.Written);
            Read(branch);
            output.Raw("}"u8);
            return;
        }

        // A map with the key "map" or "null" looks as if it named a branch. So it has to name its own.
        Read(branch);
        if (output.Written[start..].StartsWith(name.Written) || output.Written[start..].StartsWith("{\"null\":"u8))
        {
            output.Insert(start, name.Written);
            output.Raw("}"u8);
        }
    }

    /// <summary>Reads the items of an array or a map. A negative count is followed by the size of its block.</summary>
    private void ReadBlocks(Action<int> readItem)
    {
        var index = 0;
        for (long count; (count = _decoder.ReadLong()) != 0;)
        {
            if (count < 0)
            {
                count = -Math.Max(count, -long.MaxValue);
                _decoder.ReadLong();
            }

            for (; count > 0; count--)
            {
                readItem(index++);
            }
        }
    }

    private string ReadKey() => Take(_decoder.ReadLong()) is var key && System.Text.Unicode.Utf8.IsValid(key) ? Encoding.UTF8.GetString(key) : throw at.Error("a key is not valid UTF-8");

    private int ReadIndex(int count) =>
        _decoder.ReadLong() is var index && index >= 0 && index < count ? (int)index : throw at.Error($"the index {index} selects none of the type's {count} choices");

    private ReadOnlySpan<byte> Take(long length)
    {
        if (length < 0 || length > bytes.Length - bytes.Position)
        {
            throw at.Error($"the value has {length} bytes, but {bytes.Length - bytes.Position} are left");
        }

        bytes.Position += length;
        return bytes.GetBuffer().AsSpan((int)(bytes.Position - length), (int)length);
    }

    private void WriteInteger(long number, AvroType type)
    {
        if (style == AvroJson.PlainWithDates && AvroLogicalValues.TimeOf(type) is (not TimeKind.None and var kind, var unit)
            && IsoTime.Format((Int128)number * unit, kind) is { } text)
        {
            output.String(text);
            return;
        }

        output.Number(number);
    }

    private void WriteBytes(ReadOnlySpan<byte> value, AvroType type)
    {
        if (style != AvroJson.Standard && AvroLogicalValues.DecimalOf(type) is { } logical
            && AvroLogicalValues.TextOf(value, type, logical) is { } number)
        {
            output.Raw(Encoding.ASCII.GetBytes(number));
            return;
        }

        output.String(Encoding.Latin1.GetString(value));
    }
}
