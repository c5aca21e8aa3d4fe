using System.Net;
using System.Text;
using Federation.Cli.Records;
using Microsoft.Extensions.Time.Testing;
using SchemaRegistry.Serdes;

namespace Tests.Unit.Cli;

/// <summary>What `fed consume` prints, and which options it and `fed produce` refuse.</summary>
public sealed class RecordOutputTests
{
    private static readonly TopicRecord Hostile = new(null, [.. "a\u001B[2J\u009B\u202E\né"u8, 0xFF]) { Partition = 3, Offset = 7, Timestamp = 1000, Headers = [new("h\r", [7])] };

    [Theory]
    [InlineData(Confluent.Kafka.ErrorCode.MsgSizeTooLarge, "max-batch")]
    [InlineData(Confluent.Kafka.ErrorCode.TopicAuthorizationFailed, "fed acl add")]
    public void An_error_that_librdkafka_does_not_explain_names_its_remedy(Confluent.Kafka.ErrorCode code, string remedy) =>
        Assert.Contains(remedy, KafkaErrors.Of("line 1", new(code)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("text", "3:7  1970-01-01T00:00:01.000Z  (null)  a\\u001B[2J\\u009B\\u202E\\né\\xFF  h\\r=\\u0007\n")]
    [InlineData("value", "a\\u001B[2J\\u009B\\u202E\\né\\xFF\n")]
    [InlineData("raw", "a\\u001B[2J\\u009B\\u202E\\né\\xFF")]
    [InlineData("%t/%p@%o %T [%k] %h 100%%\\n", "t/3@7 1000 [] h\\r=\\u0007 100%\n")]
    [InlineData("records", """{"topic":"t","partition":3,"offset":7,"timestamp":1000,"key":null,"value_base64":"YRtbMkrCm+KArgrDqf8=","headers":[{"key":"h\r","value":"\u0007"}]}""" + "\n")]
    public async Task No_format_prints_control_characters_to_a_terminal(string format, string text) =>
        Assert.Equal(text, Encoding.UTF8.GetString(await PrintAsync(format, isTerminal: true, null, Hostile)));

    [Fact]
    public async Task A_pipe_gets_the_bytes_of_a_value() => Assert.Equal(Hostile.Value, await PrintAsync("raw", isTerminal: false, null, Hostile));

    [Fact]
    public async Task A_pipe_gets_no_bytes_while_the_registry_is_down_but_other_data_is_shown_as_it_is()
    {
        var (time, warnings, calls, status) = (new FakeTimeProvider(), new List<string>(), 0, HttpStatusCode.ServiceUnavailable);
        var catalog = new SchemaCatalog(
            (_, _, _, _) =>
            {
                calls++;
                return Task.FromResult(new HttpResponseMessage(status) { Content = new StringContent("""{"schema":"\"int\""}""") });
            },
            time);
        var decoder = new RecordDecoder(catalog, "t", warnings.Add, time);
        var (good, bad) = (Hostile with { Value = [0, 0, 0, 0, 1, 14] }, Hostile with { Value = [0, 0, 0, 0, 1] });
        foreach (var format in (string[])["%v|", "value"])
        {
            var refusal = await Assert.ThrowsAsync<SchemaLookupException>(() => PrintAsync(format, isTerminal: false, decoder, good));
            Assert.Equal(SchemaLookupFailure.Unavailable, refusal.Failure);
        }

        Assert.Equal("7", Encoding.UTF8.GetString(await PrintAsync("%o", isTerminal: false, decoder, good)));
        var exact = Encoding.UTF8.GetString(await PrintAsync("records", isTerminal: false, decoder, good));
        Assert.Contains("value_base64", exact, StringComparison.Ordinal);
        Assert.Equal((1, 1), (calls, warnings.Count));

        status = HttpStatusCode.OK;
        time.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal("\0\0\0\0\u0001|\0\0\0\0\u0001|7|", Encoding.UTF8.GetString(await PrintAsync("%v|", isTerminal: false, decoder, bad, bad, good)));
        Assert.Equal((2, 2), (calls, warnings.Count));
        Assert.StartsWith("the value at partition 3, offset 7 seems to have a schema", warnings[1], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("earliest", "First { }")]
    [InlineData("END", "BeforeEnd { Offsets = 0 }")]
    [InlineData("-10", "BeforeEnd { Offsets = 10 }")]
    [InlineData("9007199254740993", "AtOffset { Offset = 9007199254740993 }")]
    [InlineData("1m", "AtTime { Timestamp = 40000 }")]
    [InlineData("7d", "AtTime { Timestamp = 0 }")]
    [InlineData("1970-01-01T00:01Z", "AtTime { Timestamp = 60000 }")]
    [InlineData("1970-01-01T01:00:01.5+01:00", "AtTime { Timestamp = 1500 }")]
    public void A_start_is_a_word_an_offset_an_age_or_a_time(string text, string start) =>
        Assert.Equal(start, $"{ReadStart.Parse(text, DateTimeOffset.FromUnixTimeSeconds(100))}");

    [Theory]
    [InlineData("consume t --from 01/02/2026", "--from 01/02/2026: expected start, end, an offset")]
    [InlineData("consume t --format %x", "--format has the unknown placeholder %x")]
    [InlineData("consume t --group g --where x", "a group reads and commits all records")]
    [InlineData("consume t --group g --from 5", "a group starts at its committed offsets")]
    [InlineData("consume ^t\u001B", "'^t\\u001B' is not the name of a topic")]
    [InlineData("consume t -b 127.0.0.1:1 -X no.such=1", "the Kafka client refuses its settings")]
    [InlineData("produce t --key a --key-field b", "--key, --key-field and --key-separator all set the key")]
    [InlineData("produce t -K: --key b", "--key, --key-field and --key-separator all set the key")]
    [InlineData("produce t --header h", "--header h: name=value is expected")]
    public async Task A_wrong_option_is_named_before_anything_is_sent(string line, string error)
    {
        var run = await Fed.RunAsync(line.Split(' '));
        Assert.Equal(2, run.Code);
        Assert.StartsWith($"fed: {error}", run.Errors, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, 0, 0, "Nothing was written")]
    [InlineData(0, 0, 2, "No record was acknowledged; 2 records got no answer, and may be stored too")]
    [InlineData(4, 4, 0, "The first 4 records were written, and no others")]
    [InlineData(7, 9, 1, "7 of the first 9 records were written, among them all before record 5; 1 record got no answer, and may be stored too")]
    public void After_an_error_the_report_says_what_is_written(long written, long last, long unknown, string text) =>
        Assert.Equal(text, new WriteReport("t", written, 1, unknown, []) { LastWritten = last, FirstFailure = new("f", 5, 5) }.DescribePart());

    private static async Task<byte[]> PrintAsync(string format, bool isTerminal, RecordDecoder? decoder, params TopicRecord[] records)
    {
        using var output = new MemoryStream();
        foreach (var record in records)
        {
            await new RecordPrinter(output, format, isTerminal, "t", decoder).PrintAsync(record, default);
        }

        return output.ToArray();
    }
}
