using System.Text.Json;

namespace SchemaRegistry.Serdes;

/// <summary>The bytes that are stored for a JSON key or value without a schema.</summary>
public static class CompactJson
{
    /// <summary>
    /// UTF-8 without white space. Members keep their order, numbers keep their digits, and only what JSON requires is escaped. Throws <see cref="ConversionException"/> for
    /// strings that are not valid Unicode, and for values that are nested too deeply.
    /// </summary>
    public static byte[] Of(JsonElement json) => Conversion.Run(json, budget: null, at =>
    {
        var output = new JsonOutput(at);
        output.Value(json);
        return output.Written.ToArray();
    });
}
