using System.Buffers;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;

namespace SchemaRegistry.Serdes;

/// <summary>
/// Writes compact JSON, and escapes only what JSON requires. <see cref="Utf8JsonWriter"/> escapes more with each of its encoders, which would give a key other bytes than
/// Java's serializers do, and so another partition. One owner.
/// </summary>
internal sealed class JsonOutput(Conversion at)
{
    private static readonly SearchValues<byte> Escaped = SearchValues.Create([(byte)'"', (byte)'\\', .. Enumerable.Range(0, ' ').Select(static c => (byte)c)]);

    private readonly List<byte> _bytes = [];

    public int Length => _bytes.Count;

    public ReadOnlySpan<byte> Written => CollectionsMarshal.AsSpan(_bytes);

    public void Raw(ReadOnlySpan<byte> text)
    {
        at.CheckSize((long)_bytes.Count + text.Length);
        _bytes.AddRange(text);
    }

    public void Insert(int position, ReadOnlySpan<byte> text) => _bytes.InsertRange(position, text);

    /// <summary>Writes the comma before a member or an item, unless it is the first one.</summary>
    public void Comma() => Raw(_bytes[^1] is (byte)'{' or (byte)'[' ? default : ","u8);

    /// <summary>Writes what comes before a member's value.</summary>
    public void Member(string name)
    {
        Comma();
        String(name);
        Raw(":"u8);
    }

    public void Boolean(bool value) => Raw(value ? "true"u8 : "false"u8);

    /// <summary>Writes a number. JSON has no NaN and no infinities, so Avro and Protobuf write them as strings.</summary>
    public void Number<T>(T value)
        where T : System.Numerics.INumberBase<T>
    {
        Span<byte> text = stackalloc byte[32];
        value.TryFormat(text, out var length, default, CultureInfo.InvariantCulture);
        if (T.IsFinite(value))
        {
            Raw(text[..length]);
        }
        else
        {
            String(text[..length]);
        }
    }

    public void String(string text) => String(Encoding.UTF8.GetBytes(text));

    public void String(ReadOnlySpan<byte> utf8)
    {
        if (!Utf8.IsValid(utf8))
        {
            throw at.Error("a string is not valid UTF-8");
        }

        Raw("\""u8);
        for (int next; (next = utf8.IndexOfAny(Escaped)) >= 0; utf8 = utf8[(next + 1)..])
        {
            Raw(utf8[..next]);
            Raw((char)utf8[next] switch
            {
                '"' => "\\\""u8,
                '\\' => "\\\\"u8,
                '\b' => "\\b"u8,
                '\t' => "\\t"u8,
                '\n' => "\\n"u8,
                '\f' => "\\f"u8,
                '\r' => "\\r"u8,
                var other => Encoding.ASCII.GetBytes($"\\u{(int)other:X4}"),
            });
        }

        Raw(utf8);
        Raw("\""u8);
    }

    /// <summary>Writes a value with its members in their order, and its numbers as they were written.</summary>
    public void Value(JsonElement json)
    {
        switch (json.ValueKind)
        {
            case JsonValueKind.Object:
                Raw("{"u8);
                foreach (var member in json.EnumerateObject())
                {
                    var name = member.Name;
                    at.Enter(name);
                    Member(name);
                    Value(member.Value);
                    at.Leave();
                }

                Raw("}"u8);
                break;
            case JsonValueKind.Array:
                Raw("["u8);
                var index = 0;
                foreach (var item in json.EnumerateArray())
                {
                    at.Enter(index++);
                    Comma();
                    Value(item);
                    at.Leave();
                }

                Raw("]"u8);
                break;
            case JsonValueKind.String:
                String(json.GetString()!);
                break;
            default:
                Raw(JsonMarshal.GetRawUtf8Value(json));
                break;
        }
    }
}
