using System.Text.Json;

namespace SchemaRegistry.Serdes;

/// <summary>The part of a <see cref="RecordSchema"/> that depends on the schema's language. Thread-safe. All methods throw <see cref="ConversionException"/>.</summary>
internal interface IRecordCodec
{
    byte[] Serialize(int id, JsonElement json, string? message, Conversion at);

    /// <param name="framed">Begins with a valid schema id.</param>
    void WriteJson(ReadOnlySpan<byte> framed, AvroJson style, JsonOutput output, Conversion at);

    FieldShape ShapeOf(string? field, string? message, Conversion at);

    IEnumerable<string> FieldsOf(string? message, Conversion at);
}
