using System.Text.Json;
using Avro.Generic;
using Avro.IO;
using CsCheck;
using Protocol.Wire.Records;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Serdes;
using Tests.Registry.Avro;
using Tests.Registry.Harness;
using Xunit;

namespace Tests.Registry.Serdes;

public class AvroConversionTests
{
    private const string Money = """{"type":"bytes","logicalType":"decimal","precision":6,"scale":2}""";
    private const string Flight = """
        {"type":"record","name":"Flight","namespace":"air","fields":[{"name":"id","type":"long"},{"name":"gate","type":["null","string"],"default":null},
        {"name":"legs","type":{"type":"array","items":{"type":"record","name":"Leg","fields":[{"name":"delay","type":["null","int"]}]}},"default":[]}]}
        """;

    [Theory]
    [InlineData("\"long\"", "9223372036854775807", null, null)]
    [InlineData("\"long\"", "-9.007199254740993e15", "-9007199254740993", "-9007199254740993")]
    [InlineData("""["double","long"]""", "9007199254740993", """{"long":9007199254740993}""", """{"long":9007199254740993}""")]
    [InlineData("""["int","double"]""", "1.5", """{"double":1.5}""", """{"double":1.5}""")]
    [InlineData("""["double","string"]""", "\"NaN\"", """{"string":"NaN"}""", """{"string":"NaN"}""")]
    [InlineData("\"float\"", "\"-Infinity\"", null, null)]
    [InlineData("\"float\"", "0.1", null, null)]
    [InlineData("\"string\"", "\"é<😀\\n\"", null, null)]
    [InlineData("\"bytes\"", "\"\\u0000ÿ\"", null, null)]
    [InlineData("""["null",{"type":"map","values":{"type":"map","values":"int"}}]""", """{"map":{"map":{}}}""", null, null)]
    [InlineData(Money, "-12.5", "\"û\\u001E\"", "-12.50")]
    [InlineData("""{"type":"fixed","name":"F","size":3,"logicalType":"decimal","precision":4,"scale":4}""", "-0.0001", "\"ÿÿÿ\"", "-0.0001")]
    [InlineData("""{"type":"int","logicalType":"date"}""", "\"1969-12-31\"", "-1", "-1")]
    [InlineData("""{"type":"int","logicalType":"time-millis"}""", "\"00:01:00.5\"", "60500", "60500")]
    [InlineData("""{"type":"long","logicalType":"timestamp-micros"}""", "\"1970-01-01T01:00:01+01:00\"", "1000000", "1000000")]
    [InlineData(Flight, """{"legs":[{"delay":3}],"id":1}""", """{"id":1,"gate":null,"legs":[{"delay":{"int":3}}]}""", """{"id":1,"gate":null,"legs":[{"delay":3}]}""")]
    public void Both_forms_of_a_value_give_the_same_bytes(string text, string json, string? standard, string? plain)
    {
        var schema = Converting.SchemaOf(SchemaType.Avro, text);
        var bytes = schema.BytesFor(json);
        Assert.Equal((standard ?? json, plain ?? json), (schema.JsonFor(bytes), schema.JsonFor(bytes, AvroJson.Plain)));
        Assert.All([standard ?? json, plain ?? json], form => Assert.Equal(bytes, schema.BytesFor(form)));
    }

    [Theory]
    [InlineData(Flight, """{"id":1,"legs":[{"delay":1},{"delay":2147483648}]}""", "$.legs[1].delay: expected an int (a whole number of 32 bits), found 2147483648")]
    [InlineData(Flight, """{"id":1,"gate":true}""", "$.gate: expected one of the types null, string, found true")]
    [InlineData(Flight, """{"id":1,"gates":"A"}""", "$.gates: air.Flight has no such field; it has id, gate, legs")]
    [InlineData(Flight, """{"id":1,"id":2}""", "$.id: the field is given twice")]
    [InlineData(Flight, "{}", "$.id: the field is missing, and has no default")]
    [InlineData(Flight, """{"id":1,"gate":"\ud800"}""", "$.gate: a string is not valid Unicode")]
    [InlineData("\"long\"", "9223372036854775808", "$: expected a long (a whole number of 64 bits), found 9223372036854775808")]
    [InlineData("\"float\"", "1e39", "$: expected a float, found 1e39")]
    [InlineData(Money, "0.125", "$: expected a decimal with at most 4 digits before the point and 2 after it, found 0.125")]
    [InlineData("""{"type":"long","logicalType":"timestamp-millis"}""", "\"2026-01-31T10:00:00\"",
        "$: expected a timestamp-millis as a number or like \"2026-01-31T10:00:00Z\", found \"2026-01-31T10:00:00\"")]
    public void An_error_names_the_position(string text, string json, string error) => Assert.Equal(error, Converting.SchemaOf(SchemaType.Avro, text).ErrorFor(json));

    [Fact]
    public void A_budget_counts_long_results_and_failures_and_gives_each_value_half_of_its_steps()
    {
        var (text, budget) = (Converting.SchemaOf(SchemaType.Avro, "\"string\""), new ConversionBudget(100));
        text.ToJson(text.BytesFor($"\"{new string('a', 10_000)}\""), budget: budget);
        Assert.True(budget.IsUsedUp);

        var nulls = Converting.SchemaOf(SchemaType.Avro, """{"type":"array","items":"null"}""");
        nulls.ToJson(SchemaFrame.Wrap(Converting.Id, [2 * 40, 0]), budget: budget);
        budget = new(100);
        for (var attempt = 0; attempt < 2; attempt++)
        {
            Assert.False(budget.IsUsedUp);
            Assert.Throws<ConversionException>(() => nulls.ToJson(SchemaFrame.Wrap(Converting.Id, [2 * 60, 0]), budget: budget));
        }

        Assert.True(budget.IsUsedUp);
    }

    [Fact]
    public void A_small_input_cannot_demand_much_work()
    {
        // Each level has two fields whose defaults contain the next level: 2^40 values.
        var doubling = Enumerable.Range(1, 40).Aggregate("""{"type":"record","name":"R0","fields":[]}""", static (inner, n) =>
            $$"""{"type":"record","name":"R{{n}}","fields":[{"name":"a","default":{},"type":{{inner}}},{"name":"b","default":{},"type":"R{{n - 1}}"}]}""");
        Assert.Contains("more work", Converting.SchemaOf(SchemaType.Avro, doubling).ErrorFor("{}"), StringComparison.Ordinal);

        // Each branch would read the long string again.
        var enums = string.Join(',', Enumerable.Range(0, 5000).Select(static n => $$"""{"type":"enum","name":"E{{n}}","symbols":["A"]}"""));
        Assert.Contains("more work", Converting.SchemaOf(SchemaType.Avro, $"[{enums}]").ErrorFor($"\"{new string('a', 100_000)}\""), StringComparison.Ordinal);

        byte[] huge = [0xFE, 0xFF, 0xFF, 0xFF, 0xFF, 0x7F];
        Assert.Contains("more work", ReadError("""{"type":"array","items":"null"}""", huge), StringComparison.Ordinal);
        Assert.Contains(
            "but 0 are left", ReadError("""{"type":"array","items":"bytes"}""", [2, .. huge]), StringComparison.Ordinal);
        Assert.Contains("nested more than 64", ReadError("""{"type":"record","name":"R","fields":[{"name":"r","type":"R"}]}""", []), StringComparison.Ordinal);

        static string ReadError(string text, byte[] data) =>
            Assert.Throws<ConversionException>(() => Converting.SchemaOf(SchemaType.Avro, text).ToJson(SchemaFrame.Wrap(Converting.Id, data))).Message;
    }

    [Fact]
    public void What_the_generic_writer_of_Apache_Avro_writes_is_converted_to_JSON_and_back_to_the_same_bytes()
    {
        var (count, converted) = (Draws.Count(500), 0);
        Gen.Int[0, int.MaxValue - 1].Try(
            seed =>
            {
                var random = new Random(seed);
                var text = new SchemaGenerator(random, SchemaGenerator.Style.Plain).Schema();
                if (WrittenByApacheAvro(text, random) is not { } framed)
                {
                    return;
                }

                var schema = Converting.SchemaOf(SchemaType.Avro, text);
                Assert.All(Enum.GetValues<AvroJson>(), style => Assert.Equal(framed, schema.SerializeFrom(
                    style == AvroJson.Standard ? InputNotation.Avro : null, JsonElement.Parse(schema.JsonFor(framed, style)))));
                schema.ReadDamaged(framed, random);
                converted++;
            },
            count);
        Assert.True(converted > count * 0.9, $"only {converted} of {count} schemas have data");
    }

    private static byte[]? WrittenByApacheAvro(string text, Random random)
    {
        try
        {
            var schema = global::Avro.Schema.Parse(text);
            using var bytes = new MemoryStream();
            new GenericWriter<object?>(schema).Write(new DatumGenerator(random).Of(schema), new BinaryEncoder(bytes));
            return SchemaFrame.Wrap(Converting.Id, bytes.ToArray());
        }
        catch (Exception e) when (e is global::Avro.AvroException or DatumGenerator.NoDataException)
        {
            // It refuses some schemas that Java accepts.
            return null;
        }
    }
}
