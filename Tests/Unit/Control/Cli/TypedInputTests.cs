using System.Text;
using Federation.Cli;
using Federation.Cli.Records;
using Federation.Cli.Records.Input;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Serdes;
using Tests.Harness;

namespace Tests.Unit.Cli;

/// <summary>With a schema, `fed produce` stores the value that a person has meant, or names the cause.</summary>
public sealed class TypedInputTests
{
    private const string Money = """{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}""";
    private const string Day = """["null",{"type":"int","logicalType":"date"}]""";
    private const string Instant = """{"type":"long","logicalType":"timestamp-millis"}""";
    private const string Local = """{"type":"long","logicalType":"local-timestamp-nanos"}""";
    private const string Time = """{"type":"int","logicalType":"time-millis"}""";
    private const string DayOrText = """["null",{"type":"int","logicalType":"date"},"string"]""";
    private const string RealOrText = """["double","string"]""";
    private const string Uuid = """["null",{"type":"string","logicalType":"uuid"}]""";
    private const string Whole = "\"long\"";
    private const string Real = "\"double\"";

    [Theory]
    [InlineData(Money, ".50|+0.5|5e-1", "", "0.50")]
    [InlineData(Money, "-1,234.50|−1 234.5|-1'234.50", "", "-1234.50")]
    [InlineData(Money, "1.234,00|1234,0|1.234", "", "1234.00")]
    [InlineData(Real, "1,234", "--decimal-mark ,", "1.234")]
    [InlineData(Whole, "1,234|01234|1234.0", "--decimal-mark .", "1234")]
    [InlineData("\"boolean\"", "TRUE|yes|1", "", "true")]
    [InlineData(Day, "20260304|2026/3/4|4 Mar 2026|March 4, 2026|04-MAR-2026|2026-03-04 00:00:00", "", "20516")]
    [InlineData(Day, "14.03.2026|3/14/2026", "", "20526")]
    [InlineData(Day, "04.03.2026", "--dates dmy", "20516")]
    [InlineData(Day, "3/4/2026", "--dates dmy --dates v=mdy", "20516")]
    [InlineData(Day, "46085", "--dates excel", "20516")]
    [InlineData(Day, "20516", "--dates days", "20516")]
    [InlineData(Day, "N/A", "--null N/A", "null")]
    [InlineData(Instant, "1772625600000|2026-03-04 13:00:00+01|2026-03-04 12:00 UTC|20260304T120000Z", "", "1772625600000")]
    [InlineData(Instant, "1772625600.5", "--dates seconds", "1772625600500")]
    [InlineData(Instant, "46085.5416666667|2026-03-04 1:00 PM", "--dates excel --time-zone Europe/Oslo", "1772625600000")]
    [InlineData(Local, "1970-01-01 00:00:01.123456789", "", "1123456789")]
    [InlineData(Time, "0:01|12:01:00 AM", "", "60000")]
    [InlineData(DayOrText, "20260304|2026-03-04|4 Mar 2026", "", """{"int":20516}""")]
    [InlineData(DayOrText, "46085", "--dates excel", """{"int":20516}""")]
    [InlineData(DayOrText, "week 9", "--dates excel", """{"string":"week 9"}""")]
    [InlineData(RealOrText, "1.234|1234,0|1234", "--decimal-mark ,", """{"double":1234}""")]
    [InlineData(RealOrText, "00501", "--decimal-mark ,", """{"string":"00501"}""")]
    [InlineData(RealOrText, "10.100.100.100", "", """{"string":"10.100.100.100"}""")]
    [InlineData("""["long","boolean"]""", "1.000", "--decimal-mark ,", """{"long":1000}""")]
    [InlineData(Uuid, "123E4567-e89b-12d3-a456-426614174000", "", "\"123E4567-e89b-12d3-a456-426614174000\"")]
    [InlineData(Uuid, "N/A", "--null N/A", "null")]
    public void A_cell_has_the_value_that_was_meant(string type, string cells, string options, string value) =>
        Assert.Equal(cells.Split('|').Select(_ => $$"""={"v":{{value}}}"""), Cells(type, cells, options));

    [Theory]
    [InlineData(Money, "N/A", "", "--null")]
    [InlineData(Money, "$5", "", "is not a number")]
    [InlineData(Real, "1,234", "", "--decimal-mark")]
    [InlineData(Real, "1.234", "", "--decimal-mark")]
    [InlineData(Real, "1.5|2,5", "", "decimal mark")]
    [InlineData(Whole, "1.23457E+15", "", "spreadsheet")]
    [InlineData(Day, "46085", "", "--dates v=excel")]
    [InlineData(Day, "04.03.2026", "", "--dates dmy")]
    [InlineData(Day, "14.03.26", "", "four digits")]
    [InlineData(Day, "2026-02-30", "", "is not a date")]
    [InlineData(Day, "2026-03-04 10:00", "", "time of day")]
    [InlineData(Instant, "1772625600", "", "seconds")]
    [InlineData(Instant, "1772625600000000", "", "--dates")]
    [InlineData(Instant, "202603041200", "", "--dates")]
    [InlineData(Instant, "2026-03-04 12:00", "", "--time-zone")]
    [InlineData(Instant, "2026-10-25 02:30", "--time-zone Europe/Oslo", "clocks")]
    [InlineData(Time, "1030", "", "--dates")]
    [InlineData(Day, "1", "--dates w=days", "there is no column w")]
    [InlineData(Whole, "1", "--dates days", "no date or time")]
    [InlineData(Money, "1.23457E+15", "", "spreadsheet")]
    [InlineData("""["long","string"]""", "1.23457E+15", "", "spreadsheet")]
    [InlineData(RealOrText, "1.234", "", "--decimal-mark")]
    [InlineData(DayOrText, "46085", "", "--dates v=excel")]
    [InlineData(DayOrText, "04.03.2026", "", "--dates dmy")]
    [InlineData(Uuid, "N/A", "", "a UUID")]
    public void A_doubtful_cell_is_refused_with_what_decides(string type, string cells, string options, string cause) =>
        Assert.Contains(cause, Assert.Throws<CliException>(() => Cells(type, cells, options)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData(Money, "a.json", """{"v":"10.67"}""", "", """={"v":10.67}""")]
    [InlineData(Money, "a.json", """{"v":"\u0004+"}""", "", """={"v":10.67}""")]
    [InlineData(Money, "a.json", """{"v":"1"}""", "--avro-json", """={"v":0.49}""")]
    [InlineData(Whole, "a.json", """{"v":1.0}""", "--key-field v", """1={"v":1}""")]
    [InlineData(Whole, "a.csv", "v\n1.0", "--key-field v", """1={"v":1}""")]
    [InlineData(Day, "a.csv", "V\n20260304", "--key-field v", """2026-03-04={"v":20516}""")]
    [InlineData("\"string\"", "a.csv", "V\n1.0", "--key-field V", """1.0={"v":"1.0"}""")]
    [InlineData(Whole, "a.csv", "v,id\n1,007", "--key-field id --skip-columns id", """007={"v":1}""")]
    [InlineData(DayOrText, "a.csv", "v\n20260304", "--key-field v", """2026-03-04={"v":{"int":20516}}""")]
    [InlineData(Uuid, "a.json", """{"v":{"string":"x"}}""", "--avro-json", """={"v":"x"}""")]
    public void Key_and_value_agree(string type, string file, string text, string options, string record) =>
        Assert.Equal([record], Read(RecordOf(type), file, text, options));

    [Theory]
    [InlineData("""{"v":"N/A"}""", "expected a decimal")]
    [InlineData("""{"v":"\u0004+"} {"v":"12"}""", "--avro-json")]
    [InlineData("""{"v":NaN}""", "JSON has no NaN")]
    [InlineData("""{"v":-Infinity}""", "Infinity")]
    [InlineData("{\"v\":1 // net\n}", "JSON has no comments")]
    [InlineData("```json\n{}\n```", "code fence")]
    [InlineData("{'v':1}", "double quotes")]
    public void Wrong_JSON_is_refused_with_the_cause(string text, string cause) =>
        Assert.Contains(
            cause, Assert.Throws<CliException>(() => Read(RecordOf(Money), "a.json", text, "")).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData(SchemaType.Json, """{"properties":{"sold_at":{"type":"string","format":"date-time"}}}""",
        "", """{"sold_at":"1970-01-01T00:01:00Z"}""")]
    [InlineData(SchemaType.Protobuf, """
        syntax = "proto3"; import "google/protobuf/timestamp.proto"; message M { google.protobuf.Timestamp sold_at = 1; }
        """, "", """{"soldAt":"1970-01-01T00:01:00Z"}""")]
    [InlineData(SchemaType.Avro, $$"""
        [{"type":"record","name":"A","fields":[]},{"type":"record","name":"B","fields":[{"name":"soldAt","type":{{Instant}}}]}]
        """, "--schema latest --message B", """{"B":{"soldAt":60000}}""")]
    public void Each_language_gives_columns_their_names_and_times(SchemaType type, string schema, string options, string value) =>
        Assert.Equal(
            [$"={value}"],
            Read(RecordSchema.Parse(1, type, SchemaSource.Of(schema)), "a.csv", "Sold At\n60", $"--dates seconds {options}"));

    [Theory]
    [InlineData(Whole, "a.csv", "v,Remarks\n1,x", "--skip-columns")]
    [InlineData(Whole, "a.csv", "Exported today\nv\n1", "--skip-lines")]
    [InlineData(Day, "a.json", """{"v":20260304}""", "write \"2026-03-04\"")]
    [InlineData(Instant, "a.json", """{"v":1772625600}""", "or \"2026-03-04T12:00:00Z\"")]
    [InlineData($"[\"null\",{Money}]", "a.json", """{"v":{"bytes":"10.67"}}""", "without quotes")]
    public void A_file_that_does_not_fit_gets_a_remedy(string type, string file, string text, string remedy) =>
        Assert.Contains(remedy, Assert.Throws<CliException>(() => Read(RecordOf(type), file, text, "")).Message, StringComparison.Ordinal);

    [Fact]
    public void The_decimal_mark_applies_where_a_JSON_Schema_takes_numbers_and_strings()
    {
        var source = SchemaSource.Of("""{"properties":{"v":{"anyOf":[{"type":"number"},{"type":"string"}]}}}""");
        Assert.Equal(
            ["""={"v":1234,"other":"1.234"}"""],
            Read(RecordSchema.Parse(1, SchemaType.Json, source), "a.csv", "v;other\n1.234;1.234", "--decimal-mark ,"));
    }

    [Fact]
    public void A_random_cell_gives_a_record_or_an_error_for_the_user()
    {
        var random = new Random(RandomSeed.Choose());
        string[] pieces =
            ["0001-01-01", "9999-12-31", " 23:59", "+14:00", "-99", "99999999999", "0", "31", ".", ",", "/", "e", "Mar", " PM", "Z"];
        string[] options = ["", "--dates excel --time-zone +14:00", "--dates days", "--dates nanos", "--dates mdy --time-zone Europe/Oslo"];
        for (var run = 0; run < 1500; run++)
        {
            var cell = string.Concat(random.GetItems(pieces, random.Next(1, 5)));
            var type = random.GetItems([Money, Day, Instant, Local, Time, Whole, DayOrText, RealOrText], 1)[0];
            var error = Record.Exception(() => Cells(type, cell, options[run % options.Length]));
            Assert.True(error is null or CliException, $"{cell} as {type}: {error}");
        }
    }

    private static RecordSchema RecordOf(string type) =>
        RecordSchema.Parse(
            1, SchemaType.Avro, SchemaSource.Of($$"""{"type":"record","name":"R","fields":[{"name":"v","type":{{type}}}]}"""));

    private static List<string> Cells(string type, string cells, string options) =>
        Read(RecordOf(type), "a.csv", $"sep=;\nv\n{cells.Replace('|', '\n')}\n", options);

    private static List<string> Read(RecordSchema schema, string file, string text, string options)
    {
        var settings = ProduceOptions.Read(ProduceCommand.Build().Parse($"t {options}")) with { FileName = file, ValueSchema = schema };
        return [.. RecordInput.Read(new MemoryStream(Encoding.UTF8.GetBytes(text)), settings).Select(read =>
            $"{Encoding.UTF8.GetString(read.Record.Key ?? [])}="
            + $"{Encoding.UTF8.GetString(schema.ToJson(read.Record.Value, AvroJson.Plain))}")];
    }
}
