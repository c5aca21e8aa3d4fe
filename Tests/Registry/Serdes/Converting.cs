using System.Text;
using System.Text.Json;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Serdes;
using Xunit;

namespace Tests.Registry.Serdes;

/// <summary>Conversions with JSON as text.</summary>
internal static class Converting
{
    public const int Id = 7;

    public static RecordSchema SchemaOf(SchemaType type, string text, params (string Name, string Text)[] references) =>
        RecordSchema.Parse(Id, type, new(text, [.. references.Select(static reference => new ResolvedReference(reference.Name, reference.Name, 1, SchemaSource.Of(reference.Text)))]));

    public static byte[] BytesFor(this RecordSchema schema, string json, string? message = null) =>
        schema.Serialize(JsonElement.Parse(json, new JsonDocumentOptions { MaxDepth = 1000 }), message);

    public static string JsonFor(this RecordSchema schema, byte[] framed, AvroJson style = AvroJson.Standard) => Encoding.UTF8.GetString(schema.ToJson(framed, style));

    public static string ErrorFor(this RecordSchema schema, string json) => Assert.Throws<ConversionException>(() => schema.BytesFor(json)).Message;

    /// <summary>Changes, inserts or cuts bytes. Then they are JSON, or a <see cref="ConversionException"/>; another exception fails the test.</summary>
    public static void ReadDamaged(this RecordSchema schema, byte[] framed, Random random)
    {
        var at = random.Next(5, framed.Length + 1);
        byte[] damaged = random.Next(3) switch
        {
            0 => framed[..at],
            1 => [.. framed[..at], (byte)random.Next(256), .. framed[Math.Min(at + 1, framed.Length)..]],
            _ => [.. framed[..at], .. Enumerable.Repeat((byte)random.Next(0xF0, 256), random.Next(1, 12)), .. framed[at..]],
        };
        try
        {
            JsonElement.Parse(schema.ToJson(damaged), new JsonDocumentOptions { MaxDepth = 1000 });
        }
        catch (ConversionException e)
        {
            Assert.StartsWith("$", e.Path, StringComparison.Ordinal);
        }
    }
}
