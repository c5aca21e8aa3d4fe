using SchemaRegistry.Core.Languages;
using SchemaRegistry.Serdes;
using Xunit;

namespace Tests.Registry.Serdes;

/// <summary>Values that can be read in two ways, as REST converts them.</summary>
public class MeantValueTests
{
    private const string Money = """{"type":"bytes","logicalType":"decimal","precision":10,"scale":2}""";
    private const string Optional = $"[\"null\",{Money}]";
    private const string Events = """
        [{"type":"record","name":"Opened","fields":[{"name":"id","type":"int"}]},
        {"type":"record","name":"Closed","fields":[{"name":"id","type":"int"},{"name":"why","type":"string","default":""}]}]
        """;

    [Theory]
    [InlineData(Money, "\"10.67\"", "10.67")]
    [InlineData(Money, "\"\\u0004+\"", "10.67")]
    [InlineData(Optional, "\".50\"", "0.50")]
    [InlineData(Optional, """{"bytes":"\u0004+"}""", "10.67")]
    [InlineData($$"""{"type":"array","items":{{Money}}}""", """["1.5","10.67"]""", "[1.50,10.67]")]
    [InlineData("""{"type":"fixed","name":"F","size":5,"logicalType":"decimal","precision":10,"scale":2}""", "\"10.67\"", "10.67")]
    [InlineData($$"""{"type":"record","name":"R","fields":[{"name":"a","type":[{{Money}},"null"],"default":"1"}]}""",
        "{}", """{"a":0.49}""")]
    [InlineData(Events, """{"id":1,"why":"x"}""", """{"Closed":{"id":1,"why":"x"}}""")]
    [InlineData(Events, """{"Opened":{"id":1}}""", """{"Opened":{"id":1}}""")]
    public void A_value_is_stored_as_it_was_meant(string text, string json, string stored)
    {
        var schema = Converting.SchemaOf(SchemaType.Avro, text);
        Assert.Equal(stored, schema.JsonFor(schema.BytesFor(json), AvroJson.Plain));
    }

    [Theory]
    [InlineData(Money, "\"1\"", "the bytes of \"1\" are 0.49")]
    [InlineData(Optional, """{"bytes":"1"}""", "the bytes of \"1\" are 0.49")]
    [InlineData(Money, "\"unknown\"", "expected a decimal")]
    [InlineData(Money, "\"\"", "expected a decimal")]
    [InlineData(Optional, "\"N/A\"", "expected a decimal")]
    [InlineData("""{"type":"bytes","logicalType":"big-decimal"}""", "\"10.67\"", "big-decimal")]
    [InlineData(Events, """{"id":1}""", "fits both Opened and Closed")]
    [InlineData("""[{"type":"enum","name":"A","symbols":["X"]},{"type":"enum","name":"B","symbols":["X"]}]""", "\"X\"", "fits both")]
    public void A_doubtful_value_is_refused(string text, string json, string cause) =>
        Assert.Contains(cause, Converting.SchemaOf(SchemaType.Avro, text).ErrorFor(json), StringComparison.Ordinal);

    [Theory]
    [InlineData("message M { int32 a = 1; repeated int32 b = 2; }", """{"a":0,"b":[1]}""", "0800120101")]
    [InlineData("option features.field_presence = IMPLICIT; message M { int32 a = 1; }", """{"a":0}""", "")]
    [InlineData("message M { repeated int32 b = 2 [features = { repeated_field_encoding: EXPANDED }]; }", """{"b":[1]}""", "1001")]
    [InlineData("option features.message_encoding = DELIMITED; message M { N a = 1; map<int32, N> b = 2; } message N {}",
        """{"a":{},"b":{"1":{}}}""", "0B0C120408011200")]
    public void The_features_of_an_edition_choose_the_bytes(string text, string json, string hex) => Assert.All([2023, 2024], edition =>
    {
        var schema = Converting.SchemaOf(SchemaType.Protobuf, $"edition = \"{edition}\"; {text}");
        Assert.Equal((hex, json), (Convert.ToHexString(schema.BytesFor(json)[6..]), schema.JsonFor(schema.BytesFor(json))));
    });
}
