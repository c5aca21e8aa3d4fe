using System.Diagnostics;
using System.Text.Json;
using Confluent.Kafka;
using Tests.World.Harness;
using Xunit;

namespace Tests.World;

/// <summary>`fed produce` and `fed consume` as programs, against two regions.</summary>
[Collection(nameof(TwoRegions))]
public sealed class ProduceConsumeTests(TwoRegions world)
{
    private FederationProcess Federation => world.Federation;

    [Fact]
    public async Task A_pipe_copies_records_exactly()
    {
        await Task.WhenAll(CreateAsync("copy-from", 3), CreateAsync("copy-to", 3));
        byte[]?[] contents = [null, [], [0, 0, 0, 0, 9, 1], [0xFF, 0x1B], "a\r\n\u202E"u8.ToArray(), """{"id":9007199254740993}"""u8.ToArray(), """{ "a": 1 }"""u8.ToArray()];
        using (var producer = new ProducerBuilder<byte[]?, byte[]?>(new ProducerConfig { BootstrapServers = Federation.Gateway("eu"), EnableIdempotence = true }).Build())
        {
            await Task.WhenAll(contents.SelectMany(key => contents.Select((value, index) => producer.ProduceAsync(
                new TopicPartition("copy-from", index % 3),
                new() { Key = key, Value = value, Timestamp = new(DateTimeOffset.UtcNow.AddMinutes(-index)), Headers = [new Header("h", key), new Header("h", value)] }))));
        }

        var copied = await ShellAsync("fed consume copy-from | fed produce copy-to");
        Assert.Equal(0, copied.ExitCode);
        Assert.EndsWith("fed: wrote 49 records to copy-to in eu\n", copied.Errors, StringComparison.Ordinal);
        Assert.Equal(ReadWithKafkaClient("copy-from", 3, 49), ReadWithKafkaClient("copy-to", 3, 49));
    }

    [Fact(Explicit = true)]
    public async Task Reading_starts_at_an_offset_a_time_or_the_offsets_of_a_group()
    {
        await CreateAsync("positions", 1);
        var now = DateTimeOffset.UtcNow;
        var input = string.Concat(Enumerable.Range(0, 5).Select(n => $"{{\"value\":\"v{n}\",\"timestamp\":{now.AddHours(n - 4).ToUnixTimeMilliseconds()}}}\n"));
        Assert.Equal(0, (await FedAsync("produce positions --format records", input)).ExitCode);
        Assert.Equal("v1 v2 ", await ValuesAsync("--from 1 --count 2"));
        Assert.Equal("v3 v4 ", await ValuesAsync("--from -2"));
        Assert.Equal("v2 v3 v4 ", await ValuesAsync("--from 150m"));

        // The client has fetched all records, but the group commits only those that were printed.
        Assert.Equal("v0 v1 ", await ValuesAsync("--group positions --count 2"));
        Assert.Equal("v2 v3 v4 ", await ValuesAsync("--group positions"));
        Assert.Equal("", await ValuesAsync("--group positions"));

        async Task<string> ValuesAsync(string options)
        {
            var ended = await FedAsync($"consume positions --format value {options}");
            Assert.True(ended.ExitCode == 0, ended.Errors);
            return ended.Output.Replace('\n', ' ');
        }
    }

    [Fact]
    public async Task A_slow_pipe_is_written_at_once_and_a_follower_in_another_region_ends_with_its_reader()
    {
        await CreateAsync("live", 1);
        using var producer = Start("produce live");
        using var follower = Start("consume live --follow --region us --format value");
        try
        {
            await producer.StandardInput.WriteLineAsync("first");
            Assert.Equal("first", await follower.StandardOutput.ReadLineAsync().WaitAsync(Wait.Limit));
            follower.StandardOutput.Close();
            await producer.StandardInput.WriteLineAsync("second");
            await follower.WaitForExitAsync().WaitAsync(Wait.Limit);
            Assert.Equal(0, follower.ExitCode);

            Signal.End(producer);
            Assert.Equal("fed: interrupted. The first 2 records were written, and no others\n", await producer.StandardError.ReadToEndAsync().WaitAsync(Wait.Limit));
        }
        finally
        {
            producer.Kill();
            follower.Kill();
        }

        Process Start(string line) => Process.Start(new ProcessStartInfo("dotnet", ArgumentsOf(line))
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
    }

    [Theory]
    [InlineData("avsc", """{"type":"record","name":"F","fields":[{"name":"id","type":"long"}]}""", "8280808080808020", "9007199254740993")]
    [InlineData("proto", "syntax = \"proto3\"; message F { int64 id = 1; }", "00088180808080808010", "\"9007199254740993\"", Explicit = true)]
    [InlineData("json", """{"properties":{"id":{"type":"integer"}}}""", "7B226964223A393030373139393235343734303939337D", "9007199254740993", Explicit = true)]
    public async Task Records_with_a_schema_are_written_from_JSON_and_shown_as_JSON(string ending, string schema, string hex, string shown)
    {
        var topic = $"schema-{ending}";
        await CreateAsync(topic, 1);
        var written = await FedAsync($"produce {topic} --schema {await FileAsync($"{topic}.{ending}", schema)}", "{\"id\":9007199254740993}\n{\"id\":\"x\"}\n");
        Assert.True(written.ExitCode == 2, $"{written}");
        Assert.Matches(@"^fed: standard input, line 2: \$\.id: expected .*, found ""x""\. The first record was written, and no others\n$", written.Errors);
        Assert.Matches($" null 00[0-9A-F]{{8}}{hex} $", Assert.Single(ReadWithKafkaClient(topic, 1, 1)));
        Assert.Equal($"{{\"id\":{shown}}}\n", (await FedAsync($"consume {topic} --region us --follow --count 1 --format value")).Output);
    }

    [Fact]
    public async Task An_error_says_what_is_written()
    {
        await Federation.FedAsync("topic", "create", "strict", "--home", "eu", "--config", "max.message.bytes=1000", "--config", "cleanup.policy=compact");
        var file = await FileAsync("strict.txt", $"a:1\nb:{new string('x', 2000)}\n");
        Assert.Equal(
            new Run.Ended(2, "", $"fed: {file}, line 2: the record has 2001 bytes, which is too large for max.message.bytes=1000 of strict. Nothing was written\n"),
            await FedAsync($"produce strict {file} -K:"));

        // Only the cluster knows that a compacted topic needs keys.
        var refused = await FedAsync("produce strict -o json", "no key\n");
        Assert.Equal((2, 1), (refused.ExitCode, JsonElement.Parse(refused.Output).GetProperty("failed").GetInt32()));
        Assert.Matches("^fed: standard input, line 1: .*Nothing was written\n$", refused.Errors);
        Assert.Equal(new Run.Ended(0, "", "fed: strict has no records in eu. --follow waits for new ones\n"), await FedAsync("consume strict"));

        var unknown = await FedAsync("produce strikt", "a\n");
        Assert.Equal(3, unknown.ExitCode);
        Assert.StartsWith("fed: there is no topic strikt in eu", unknown.Errors, StringComparison.Ordinal);
    }

    private Task<string> CreateAsync(string topic, int partitions) => Federation.FedAsync("topic", "create", topic, "--partitions", $"{partitions}", "--home", "eu", "--mirror", "us");

    private string[] ArgumentsOf(string line) => [Run.Fed, .. line.Split(' '), "--url", Federation.Url("eu")];

    private Task<Run.Ended> FedAsync(string line, string? input = null) => Run.AsyncToEnd("dotnet", ArgumentsOf(line), Run.Limit, input);

    private Task<Run.Ended> ShellAsync(string line) => Run.AsyncToEnd(
        RealParts.Program("sh"), ["-c", $"fed() {{ dotnet '{Run.Fed}' \"$@\"; }}; {line}"], Run.Limit, environment: new Dictionary<string, string> { ["FED_URL"] = Federation.Url("eu") });

    private async Task<string> FileAsync(string name, string text)
    {
        var path = Path.Combine(Federation.DataFolder, name);
        await File.WriteAllTextAsync(path, text);
        return path;
    }

    /// <summary>Everything that is stored of each record, as text.</summary>
    private List<string> ReadWithKafkaClient(string topic, int partitions, int count)
    {
        using var consumer = new ConsumerBuilder<byte[]?, byte[]?>(new ConsumerConfig { BootstrapServers = Federation.Gateway("eu"), GroupId = "none", EnableAutoCommit = false }).Build();
        consumer.Assign(Enumerable.Range(0, partitions).Select(partition => new TopicPartitionOffset(topic, partition, Offset.Beginning)));
        return
        [
            .. Enumerable.Range(0, count).Select(_ => consumer.Consume(Wait.Limit)).Select(static read =>
                $"{read.Partition.Value}:{read.Offset.Value} {read.Message.Timestamp.UnixTimestampMs} {Hex(read.Message.Key)} {Hex(read.Message.Value)} "
                + string.Join(',', read.Message.Headers.Select(static header => $"{header.Key}={Hex(header.GetValueBytes())}"))).Order(StringComparer.Ordinal),
        ];

        static string Hex(byte[]? bytes) => bytes is null ? "null" : Convert.ToHexString(bytes);
    }
}
