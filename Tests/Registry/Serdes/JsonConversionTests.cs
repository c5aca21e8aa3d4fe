using System.Text;
using System.Text.Json;
using CsCheck;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Serdes;
using Tests.Registry.Harness;
using Tests.Registry.JsonSchema;
using Xunit;

namespace Tests.Registry.Serdes;

public class JsonConversionTests
{
    private const string Draft4 = "\"$schema\":\"http://json-schema.org/draft-04/schema#\"";
    private const string Draft2020 = "\"$schema\":\"https://json-schema.org/draft/2020-12/schema\"";

    [Fact]
    public void Compact_JSON_keeps_the_order_the_digits_and_the_characters() => Assert.Equal(
        """{"z":[18446744073709551617,1.50,1e3],"a":"é<😀/\u001B\n"}""",
        Encoding.UTF8.GetString(CompactJson.Of(JsonElement.Parse("""{ "z": [18446744073709551617, 1.50, 1e3], "\u0061": "\u00e9<\ud83d\ude00\/\u001b\n" }"""))));

    [Fact]
    public void Compact_JSON_is_the_same_whether_it_is_copied_or_written_again()
    {
        var space = Gen.String[Gen.Char[" \t\r\n"], 0, 2];
        var text = Gen.String[Gen.Char["a é\u2028\u007f{[,:/ "], 0, 6].Select(static chars => $"\"{chars}\"");
        string[] others = ["null", "true", "-1.50e3", "0", "\"\\\" \""];
        var simple = Gen.OneOf(text, Gen.Int[0, others.Length - 1].Select(index => others[index]));
        var json = Gen.Recursive<string>((depth, inner) => depth == 3 ? simple : Gen.OneOf(
            simple,
            inner.Array[0, 3].Select(space, static (items, gap) => $"[{gap}{string.Join($"{gap},{gap}", items)}]"),
            text.Select(inner, space, static (name, value, gap) => $"{name}{gap}:{gap}{value}").Array[0, 3]
                .Select(static members => $"{{{string.Join(", ", members)}}}")));
        json.Select(static one => JsonElement.Parse(one)).Sample(
            static one => CompactJson.Of(one).AsSpan().SequenceEqual(CompactJson.Rewrite(one)), iter: 2000);
    }

    [Theory]
    [InlineData("""{"type":"integer"}""", "1.0", "1.5", "$: expected the type \"integer\", found 1.5")]
    [InlineData("""{"maximum":9007199254740992}""", "9007199254740992", "9007199254740993", "$: expected at most 9007199254740992, found 9007199254740993")]
    [InlineData("{" + Draft4 + ""","minimum":1,"exclusiveMinimum":true}""", "2", "1", "$: expected more than 1, found 1")]
    [InlineData("""{"multipleOf":0.01}""", "19.99", "0.001", "$: expected a multiple of 0.01, found 0.001")]
    [InlineData("""{"maxLength":1}""", "\"😀\"", "\"ab\"", "$: expected at most 1 characters, found 2")]
    [InlineData("""{"items":{"$ref":"place.json"}}""", """[{"code":"LHR"}]""", """[{"code":"LHR"},{"code":"x"}]""", "$[1].code: \"x\" does not match the pattern ^[A-Z]{3}$")]
    [InlineData("""{"oneOf":[{"type":"null"},{"$ref":"place.json"}]}""", "null", "{}", "$: the required member \"code\" is missing")]
    [InlineData("""{"oneOf":[{"minimum":1},{"maximum":2}]}""", "3", "2", "$: 2 matches 2 of the 2 schemas of oneOf")]
    [InlineData("""{"patternProperties":{"^x":true},"additionalProperties":false}""", """{"x1":1}""", """{"y":1}""", "$.y: the schema allows no such member")]
    [InlineData("""{"propertyNames":{"maxLength":1}}""", """{"a":1}""", """{"ab":1}""", "$: the name ab does not match propertyNames")]
    [InlineData("""{"if":{"type":"string"},"else":{"const":1}}""", "\"a\"", "2", "$: expected the schema's constant, 1, found 2")]
    [InlineData("""{"uniqueItems":true}""", "[1,\"1\"]", """[{"a":1,"b":2},{"b":2.0,"a":1}]""", "$: the array has two equal items (uniqueItems)")]
    [InlineData("""{"contains":{"type":"null"}}""", "[1,null]", "[1]", "$: expected at least 1 items that match contains, found 0")]
    [InlineData("{" + Draft2020 + ""","anyOf":[{"properties":{"a":{"const":1}}},true],"unevaluatedProperties":false}""", """{"a":1}""", """{"a":2}""", "$.a: the schema allows no such member")]
    [InlineData("{" + Draft2020 + ""","prefixItems":[true],"unevaluatedItems":{"type":"null"}}""", "[1,null]", "[1,2]", "$[1]: expected the type \"null\", found 2")]
    [InlineData("{}", """{"a":1}""", """{"a":1,"a":2}""", "$.a: the member is given twice")]
    public void A_value_is_validated(string text, string valid, string invalid, string error)
    {
        var schema = Converting.SchemaOf(SchemaType.Json, text, ("place.json", """{"type":"object","required":["code"],"properties":{"code":{"pattern":"^[A-Z]{3}$"}}}"""));
        Assert.Equal(valid, schema.JsonFor(schema.BytesFor(valid)));
        Assert.Equal(error, schema.ErrorFor(invalid));
    }

    [Fact]
    public void A_schema_cannot_demand_much_work()
    {
        var levels = Enumerable.Range(0, 60).Select(static n => $$"""
            "d{{n}}":{"allOf":[{"$ref":"#/definitions/d{{n + 1}}"},{"$ref":"#/definitions/d{{n + 1}}"}]},
            """);
        Assert.Contains("more work", ErrorOf("""{"$ref":"#/definitions/d0","definitions":{""" + string.Concat(levels) + "\"d60\":{}}}"), StringComparison.Ordinal);
        Assert.Contains("nested more than", ErrorOf("""{"allOf":[{"$ref":"#"}]}"""), StringComparison.Ordinal);
        Assert.Contains("does not match the pattern", ErrorOf("""{"pattern":"^(a+)+b$"}"""), StringComparison.Ordinal);
        Assert.Contains("cannot be checked", ErrorOf("""{"pattern":"^(?>b)"}"""), StringComparison.Ordinal);

        static string ErrorOf(string text) => Converting.SchemaOf(SchemaType.Json, text).ErrorFor($"\"{new string('a', 100)}\"");
    }

    [Fact]
    public void Verdicts_are_those_of_the_plain_validator() => Gen.Int[0, int.MaxValue - 1].Try(
        seed =>
        {
            var random = new Random(seed);
            var node = new ClosedSchemas(random).Make();
            var schema = Converting.SchemaOf(SchemaType.Json, node.ToJsonString());
            for (var i = 0; i < 10; i++)
            {
                var instance = new Instances(random).Make(node);
                var json = instance?.ToJsonString() ?? "null";
                if (InstanceValidator.IsValid(node, instance))
                {
                    schema.ReadDamaged(schema.BytesFor(json), random);
                }
                else
                {
                    Assert.Throws<ConversionException>(() => schema.BytesFor(json));
                }
            }
        },
        Draws.Count(300));
}
