using System.Text;
using Federation.Cli;
using Federation.Cli.Records;
using Federation.Cli.Records.Input;
using SchemaRegistry.Core.Languages;
using SchemaRegistry.Serdes;
using Tests.Harness;

namespace Tests.Unit.Cli;

/// <summary>How the input of `fed produce` becomes records.</summary>
public sealed class RecordInputTests
{
    private const string Zip = """00501={"zip":"00501","city":"Zürich, \"Ost\""} 00544={"zip":"00544","city":"a\nb"}""";
    private const string Flights = """LHR={"from":"LHR","id":9007199254740993} ZRH={"from":"ZRH","id":1.50}""";

    [Theory]
    [InlineData("zip,city\n00501,\"Zürich, \"\"Ost\"\"\"\n00544,\"a\nb\"\n")]
    [InlineData("\r\nzip;city;\r\n00501;Zürich, \"Ost\";\r\n;;\r\n\r\n00544;\"a\nb\";")]
    [InlineData("sep=|\nzip|city\n00501|Zürich, \"Ost\"\n00544|\"a\nb\"\n")]
    [InlineData("\"zip\"\t\"city\"\n00501\tZürich, \"Ost\"\n00544\t\"a\nb\"\n")]
    [InlineData("zip, city\n00501, \"Zürich, \"\"Ost\"\"\"\n00544, \"a\nb\"\n")]
    public void CSV_as_people_save_it_gives_the_same_records(string text) => Assert.All(Encoded(text), bytes => Assert.Equal(Zip, Show(bytes, new() { KeyField = "zip" })));

    [Theory]
    [InlineData("""[{"from":"LHR","id":9007199254740993},{"from":"ZRH","id":1.50}]""")]
    [InlineData("[\r\n  {\r\n    \"from\": \"LHR\",\r\n    \"id\": 9007199254740993\r\n  },\r\n  {\"from\": \"ZRH\", \"id\": 1.50}\r\n]\r\n")]
    [InlineData("{\"from\":\"LHR\",\"id\":9007199254740993}\r\n\r\n{\"from\":\"ZRH\",\"id\":1.50}")]
    [InlineData("{\n\"from\":\"LHR\",\n\"id\":9007199254740993\n}{\"from\":\"ZRH\",\"id\":1.50}\n")]
    public void JSON_in_any_layout_gives_the_same_records(string text) => Assert.All(Encoded(text), bytes => Assert.Equal(Flights, Show(bytes, new() { KeyField = "from" })));

    [Theory]
    [InlineData("a:1:2\n:é \nb:\n")]
    [InlineData("a:1:2\r\n\r\n:é \r\nb:")]
    [InlineData("a:1:2\r:é \r\rb:\r")]
    public void Lines_have_a_key_before_the_first_separator(string text) =>
        Assert.All(Encoded(text), static bytes => Assert.Equal("a=1:2 =é  b=null", Show(bytes, new() { KeySeparator = ":", HasTombstones = true })));

    [Theory]
    [InlineData(null, "[info] a\n{ \"a\": 1 }\n", "null=[info] a null={ \"a\": 1 }")]
    [InlineData(null, "[{\"a\": 1}, 2]", "null={\"a\":1} null=2")]
    [InlineData(null, "{\n \"topic\": \"t\",\n \"partition\": 0,\n \"offset\": 0,\n \"timestamp\": 1,\n \"key\": \"k\",\n \"value\": \"v\"\n}\n", "k=v")]
    [InlineData(null, """[{"headers":[],"key":"k","offset":0,"topic":"t","value":{"a":1}}]""", """k={"a":1}""")]
    [InlineData(null, """{"topic":"news","key":"k","value":1}""", """null={"topic":"news","key":"k","value":1}""")]
    [InlineData("a.jsonl", "1\n[2]\nnull\n\"s\"", "null=1 null=[2] null=null null=\"s\"")]
    [InlineData(null, "{\"a\":[1,\n2]}", "null={\"a\":[1,2]}")]
    [InlineData("a.jsonl", "[1,2]", "null=1 null=2")]
    [InlineData("a.json", "[]", "")]
    [InlineData("a.csv", " \n", "")]
    public void The_format_follows_from_the_ending_or_the_first_line(string? file, string text, string records) =>
        Assert.Equal(records, Show(Encoding.UTF8.GetBytes(text), new() { FileName = file }));

    [Theory]
    [InlineData("a.json", "[{\"a\":1},\n{\"a\":}]", "a.json, line 2, column 6: '}' is an invalid start of a value (in record 2)")]
    [InlineData("a.json", "[{\"a\":1},{\"a\":2}", "a.json, line 1, column 17: it ends before all brackets are closed (in record 3)")]
    [InlineData("a.json", "[1]\n[2]", "a.json, line 2: there is more after the array. If each array is one record, use --format jsonl")]
    [InlineData("a.json", "[1,{\"a\":\"\\ud800\"}]", "a.json, line 1 (record 2): $.a: a string is not valid Unicode")]
    [InlineData("a.json", "[1,\n\"é\"]", "a.json, line 2: byte 0xE9 is not UTF-8. Save the file as UTF-8")]
    [InlineData("a.txt", "a\nZürich", "a.txt, line 2: byte 0xFC is not UTF-8. Save the file as UTF-8")]
    [InlineData("a.csv", "Report\na;b\n1;2\n", "a.csv, line 2 (record 1): the row has 2 fields, but the header has 1, with the delimiter ';'. If the file begins with a title")]
    [InlineData("a.csv", "Report,,\na,b,c\n", "a.csv, line 2 (record 1): column 2 has a value, but no name in the header. If the file begins with a title")]
    [InlineData("a.csv", "a,b\n1,2\n\n3\n", "a.csv, line 4 (record 2): the row has 1 field, but the header has 2")]
    [InlineData("a.csv", "a,b\n1,\"2\n3,4\n", "a.csv, line 2: a field begins with a quote, but does not end with one")]
    [InlineData("a.csv", "00501,NY\n00544,NY\n", "a.csv, line 1: '00501' looks like data, not like the name of a column")]
    [InlineData("a.csv", "a,a\n1,2\n", "a.csv, line 1: two columns have the name 'a'")]
    [InlineData("a.csv", "a,b\n1,2\na,b\n", "a.csv, line 3 (record 2): the row repeats the header")]
    [InlineData("a.csv", "PK\u0003\u0004", "a.csv, line 1: this is a spreadsheet or a compressed file")]
    public void An_error_names_the_place_and_the_cause(string file, string latin1, string error) =>
        Assert.StartsWith(error, Assert.Throws<CliException>(() => Show(Encoding.Latin1.GetBytes(latin1), new() { FileName = file })).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData(SchemaType.Avro, """
        {"type":"record","name":"Z","fields":[{"name":"zip","type":"string"},{"name":"n","type":"long"},{"name":"ok","type":["null","boolean"]},
        {"name":"tags","type":{"type":"array","items":"int"},"default":[]}]}
        """, """{"zip":"10001","n":9007199254740993,"ok":true,"tags":[1]} {"zip":"00501","n":2,"ok":null,"tags":[]}""")]
    [InlineData(SchemaType.Protobuf, "syntax = \"proto3\"; message Z { string zip = 1; int64 n = 2; optional bool ok = 3; repeated int32 tags = 4; }",
        """{"zip":"10001","n":"9007199254740993","ok":true,"tags":[1]} {"zip":"00501","n":"2","tags":[]}""")]
    [InlineData(SchemaType.Json, """{"properties":{"n":{"type":"integer"},"ok":{"oneOf":[{"type":"null"},{"type":"boolean"}]},"tags":{"type":"array"}}}""",
        """{"zip":"10001","n":9007199254740993,"ok":true,"tags":[1]} {"zip":"00501","n":2,"ok":null}""")]
    public void A_schema_gives_columns_their_types(SchemaType type, string text, string values)
    {
        var schema = RecordSchema.Parse(1, type, SchemaSource.Of(text));
        var settings = new InputSettings { FileName = "a.csv", ValueSchema = schema };
        var records = Read("zip;n;ok;tags\n10001;9007199254740993;TRUE;[1]\n00501;2;;\n"u8.ToArray(), settings);
        Assert.Equal(values, string.Join(' ', records.Select(record => Encoding.UTF8.GetString(schema.ToJson(record.Value, AvroJson.Plain)))));
        Assert.StartsWith(
            "a.csv, line 2 (record 1): column n: '1,5' is not a whole number",
            Assert.Throws<CliException>(() => Read("zip;n;ok;tags\n1;1,5;;\n"u8.ToArray(), settings)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void A_record_is_ready_before_more_input_arrives() => Assert.All(
        [(InputFormat.Lines, "a\n"), (null, "a\n"), (InputFormat.Json, "[{\"a\":1}\n"), (InputFormat.JsonLines, "7\n"), (InputFormat.Csv, "a,b\n1,2\n")],
        static ((string? Format, string Text) input) =>
            Assert.NotNull(RecordInput.Read(new Pipe(Encoding.UTF8.GetBytes(input.Text), new(1), mayEnd: false), new() { Format = input.Format }).First().Record.Value));

    [Fact]
    public void What_fed_consume_prints_gives_the_same_records_again()
    {
        var random = new Random(RandomSeed.Choose());
        string[] pieces = ["{", "}", "[", "]", "\"", "\\", ":", ",", " ", "1", "1.50", "null", "é", "😀", "\n", "\u001B", "\u009B", "\u202E", "\u2028", "\0", "\\u0041", "\\ud800"];
        var records = Enumerable.Range(0, 2000).Select(offset => new TopicRecord(Bytes(), Bytes())
        {
            Partition = random.Next(9),
            Offset = offset,
            Timestamp = random.NextInt64(-1, long.MaxValue),
            Headers = [.. Enumerable.Range(0, random.Next(3)).Select(_ => new RecordHeader(Text(), Bytes()))],
        }).ToList();
        var lines = records.ConvertAll(static record => RecordJson.Write("t", record));
        Assert.All(lines, static line => Assert.DoesNotContain(line, static c => char.IsControl(c) || c is '\u202E' or '\u2028'));
        Assert.Equal(records.Select(Exactly), Read(Encoding.UTF8.GetBytes(string.Join('\n', lines)), new(), random).Select(Exactly));

        string Text() => string.Concat(random.GetItems(pieces, random.Next(4)));

        byte[]? Bytes() => random.Next(6) switch
        {
            0 => null,
            1 => [.. Enumerable.Range(0, random.Next(5)).Select(_ => (byte)random.Next(256))],
            2 => Encoding.UTF8.GetBytes($"{{\"a\":\"{Text()}\"}}"),
            3 => Encoding.UTF8.GetBytes($"[{Text()}]"),
            _ => Encoding.UTF8.GetBytes(Text()),
        };

        static string Hex(byte[]? bytes) => bytes is null ? "null" : Convert.ToHexString(bytes);

        static string Exactly(TopicRecord record) =>
            $"{record.Partition} {record.Timestamp} {Hex(record.Key)} {Hex(record.Value)} {string.Join(',', record.Headers.Select(static header => $"{header.Name}={Hex(header.Value)}"))}";
    }

    [Fact]
    public void Damaged_input_gives_records_or_an_error_for_the_user()
    {
        var random = new Random(RandomSeed.Choose());
        string[] samples =
        [
            "a;b\r\n1;\"x\"\"y\"\r\n2;z\r\n", """[{"a":1,"b":[2,{"c":"é"}]},{"a":"\u0041"}]""", "k:v\nl:w\n",
            """{"topic":"t","partition":0,"offset":1,"timestamp":2,"key_base64":"AA==","value":{"a":1},"headers":[{"key":"h","value":"x"}]}""",
        ];
        for (var run = 0; run < 3000; run++)
        {
            var bytes = random.GetItems([.. Encoded(samples[run % samples.Length])], 1)[0];
            for (var changes = random.Next(1, 4); changes > 0; changes--)
            {
                bytes[random.Next(bytes.Length)] = random.Next(2) == 0 ? (byte)random.Next(256) : random.GetItems("\"\\,;[]{}\r\n"u8, 1)[0];
            }

            var settings = new InputSettings { Format = random.Next(2) == 0 ? null : random.GetItems(InputFormat.Names, 1)[0], KeyField = random.Next(2) == 0 ? "a" : null };
            if (Record.Exception(() => Read(bytes, settings, random)) is { } error)
            {
                Assert.True(error is CliException { ExitCode: 2 }, $"{Convert.ToHexString(bytes)} as {settings.Format}: {error}");
            }
        }
    }

    private static IEnumerable<byte[]> Encoded(string text) =>
    [
        Encoding.UTF8.GetBytes(text), Encoding.Unicode.GetBytes(text),
        .. new[] { Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode, Encoding.UTF32 }.Select(encoding => encoding.GetBytes($"\uFEFF{text}")),
    ];

    private static List<TopicRecord> Read(byte[] bytes, InputSettings settings, Random? random = null) =>
        [.. RecordInput.Read(new Pipe(bytes, random ?? new(1), mayEnd: true), settings).Select(static read => read.Record)];

    private static string Show(byte[] bytes, InputSettings settings) => string.Join(' ', Read(bytes, settings).Select(static record =>
        $"{(record.Key is null ? "null" : Encoding.UTF8.GetString(record.Key))}={(record.Value is null ? "null" : Encoding.UTF8.GetString(record.Value))}"));

    /// <summary>Delivers a few bytes at a time.</summary>
    private sealed class Pipe(byte[] bytes, Random random, bool mayEnd) : MemoryStream(bytes)
    {
        public override int Read(byte[] buffer, int offset, int count) =>
            mayEnd || Position < Length ? base.Read(buffer, offset, Math.Min(count, random.Next(1, 9))) : throw new InvalidOperationException("this read would wait");
    }
}
