using Protocol.Wire.Records;

namespace SchemaRegistry.Serdes;

/// <summary>A key or value that names its schema: in its first bytes, or in a header of its record. Immutable.</summary>
public sealed class SchemaData
{
    private readonly byte[] _header;
    private readonly byte[] _data;

    private SchemaData(SchemaId schema, byte[] header, byte[] data) => (Schema, _header, _data) = (schema, header, data);

    /// <summary>The id or the GUID of its schema.</summary>
    public SchemaId Schema { get; }

    /// <summary>The header that can name the schema. As in Confluent's deserializers, the last one with this name counts.</summary>
    /// <param name="part">key or value.</param>
    public static string HeaderOf(string part) => part == "key" ? "__key_schema_id" : "__value_schema_id";

    /// <summary>Null if the key or value is null, or names no schema.</summary>
    /// <param name="header">
    /// The header's value; null if there is none. With it, the data has no frame, whatever its first bytes are.
    /// </param>
    public static SchemaData? Of(byte[]? data, byte[]? header)
    {
        // Serializers write a GUID only into the header, and much other data begins with its mark.
        var mayHaveFrame = header is not null || data is [0, ..];
        return data is not null && mayHaveFrame && SchemaFrame.TryReadSchema(header ?? data, out var schema) && schema.Number != 0
            ? new(schema, header ?? [], data)
            : null;
    }

    /// <summary>The data after a frame with an id. For Protobuf, the rest of the header names the message.</summary>
    internal byte[] FramedWith(int id) =>
        _header.Length == 0 ? _data : [.. SchemaFrame.Wrap(id, _header.AsSpan(SchemaFrame.LengthOf(Schema))), .. _data];
}
