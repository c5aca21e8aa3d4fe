using System.Text.Json;
using System.Text.Json.Serialization;

namespace Broker.Core.Metadata;

/// <summary>A <see cref="NodeList"/> as an array of numbers.</summary>
internal sealed class NodeListJson : JsonConverter<NodeList>
{
    public override NodeList Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        if (reader.TokenType != JsonTokenType.StartArray)
        {
            throw new JsonException("a list of node ids is an array");
        }

        var ids = new List<int>();
        while (reader.Read() && reader.TokenType != JsonTokenType.EndArray)
        {
            ids.Add(reader.GetInt32());
        }

        return NodeList.Of(ids);
    }

    public override void Write(Utf8JsonWriter writer, NodeList value, JsonSerializerOptions options)
    {
        writer.WriteStartArray();
        foreach (var id in value.Span)
        {
            writer.WriteNumberValue(id);
        }

        writer.WriteEndArray();
    }
}
