using System.Text;
using System.Text.Json;
using Federation.Bridge;
using Federation.Bridge.Http;
using Federation.Bridge.Reading;
using Federation.Bridge.Rpc;
using Federation.Bridge.Sessions;
using Google.Protobuf;
using Kernel;
using Kernel.Machines;
using Protocol.Contracts.Records;
using Tests.Unit.Gateway;

namespace Tests.Unit.Bridge;

/// <summary>The bridge's parsers with random input, and its decisions about cursors.</summary>
public sealed class BridgeInputTests
{
    private readonly Prng _random = new((ulong)RandomSeed.Choose(usual: 1));

    [Fact]
    public void A_cursor_is_read_as_it_was_written_and_no_changed_one_is()
    {
        var codec = new CursorCodec(Door.Secret);
        for (var round = 0; round < 300; round++)
        {
            var hasEnds = round % 2 == 0;
            var cursor = new Cursor(Guid.NewGuid(), round % 3 == 0, [.. Enumerable.Range(0, 1 + _random.Next(5)).Select(p => new Position(p, Number(), _random.Next(1 << 30) - 1, hasEnds ? Number() : long.MaxValue))]);
            var text = codec.Write(cursor, "demo", "orders");
            var read = codec.Read(StartPoint.Parse(text).Cursor!, "demo", "orders");
            Assert.Equal((cursor.TopicId, cursor.TakesNewPartitions), (read.TopicId, read.TakesNewPartitions));
            Assert.Equal(cursor.Positions, read.Positions);

            var at = _random.Next(text.Length - 1);
            Assert.All(
                [() => codec.Read(text[..at], "demo", "orders"), () => codec.Read($"{text[..at]}{(text[at] == 'B' ? 'C' : 'B')}{text[(at + 1)..]}", "demo", "orders"),
                    () => codec.Read(text, "acme", "orders"), () => new CursorCodec(new byte[16]).Read(text, "demo", "orders")],
                static (Func<Cursor> forged) => Assert.Equal(ProblemKind.InvalidCursor, Assert.Throws<ProblemException>(forged).Problem.Kind));
        }

        var largest = new Cursor(Guid.Empty, true, [.. Enumerable.Repeat(new Position(Limits.MaxPartitionsPerTopic, long.MaxValue - 1, int.MaxValue - 1, long.MaxValue - 1), Limits.MaxCursorPartitions)]);
        Assert.InRange(codec.Write(largest, "demo", "orders").Length, 0, Limits.MaxCursorChars);

        long Number() => (long)_random.Next(1 << 30) << _random.Next(32);
    }

    [Fact]
    public void Objects_are_found_however_their_bytes_arrive()
    {
        for (var round = 0; round < 300; round++)
        {
            var objects = Enumerable.Range(0, _random.Next(5)).Select(_ => JsonSerializer.Serialize(new { text = Text("{}[]\"\\ é"), list = new[] { new { } } }, new JsonSerializerOptions { Encoder = Answers.Style.Encoder })).ToList();
            var (splitter, found, present) = (new JsonSplitter(), new List<string>(), new List<byte>());
            foreach (var chunk in Encoding.UTF8.GetBytes("\uFEFF" + string.Concat(objects.Select(one => one + Text(" \r\n")))).Chunk(1 + _random.Next(40)))
            {
                for (var rest = chunk; rest.Length > 0;)
                {
                    var (start, end) = splitter.Take(rest);
                    present.AddRange(rest[start..end]);
                    rest = rest[end..];
                    if (!splitter.IsInObject && present.Count > 0)
                    {
                        found.Add(Encoding.UTF8.GetString([.. present]));
                        present.Clear();
                    }
                }
            }

            Assert.Equal(objects, found);
        }
    }

    [Fact]
    public void Damaged_input_is_read_or_refused_with_a_reason()
    {
        var (tickets, valid) = (new ReadTickets(Door.Secret), """[{"key":"h\u00e9","value":"MQ=="},{"key":"\ud83d\ude00","value":null}]"""u8.ToArray());
        var message = new ProduceRequest { Topic = "t", Records = { new NewRecord { Value = ByteString.CopyFromUtf8("value"), Headers = { new Header { Name = "h" } } } } }.ToByteArray();
        var refused = 0;
        for (var round = 0; round < 1000; round++)
        {
            Try(() => JsonInput.Headers(JsonInput.Parse(Damaged(valid)).RootElement, "key", 400));
            Try(() => StartPoint.Parse(Encoding.UTF8.GetString(Damaged("2026-01-31T12:00:00.123456789+01:00"u8.ToArray()))));
            Try(() => CloudEvents.Decode("ce-id", Text("\"\\%C3A9+é")));
            Try(() => tickets.Open(Text("AQz-_= ") + new string('A', _random.Next(80)), "t", 0));
            Try(() => Damaged(message) is var bytes ? MessageLimits.Check(bytes, bytes.Length) : null);
        }

        Assert.InRange(refused, 1000, 4999);

        void Try(Func<object?> read)
        {
            try
            {
                read();
            }
            catch (Exception e) when (e is InvalidProtocolBufferException || (e is ProblemException { Problem.HttpStatus: >= 400 and < 500 } && e.Message.Length > 0))
            {
                refused++;
            }
        }

        byte[] Damaged(byte[] bytes)
        {
            var copy = bytes[..(_random.Next(4) == 0 ? _random.Next(bytes.Length) + 1 : bytes.Length)];
            copy[_random.Next(copy.Length)] = _random.Next(2) == 0 ? bytes[_random.Next(bytes.Length)] : (byte)_random.Next(256);
            return copy;
        }
    }

    /// <summary>The reader is at offset 100, after a record of epoch 5. The partition's leader epoch is 6, unless the row says otherwise.</summary>
    [Theory]
    [InlineData(120, 200, false, -1, -1, 6, "records_deleted 120")]
    [InlineData(0, 90, true, -1, -1, 6, "wait")]
    [InlineData(0, 90, true, 5, 90, 6, "wait")]
    [InlineData(0, 95, true, 5, 90, 6, "truncated 90")]
    [InlineData(0, 90, false, 5, 90, 6, "truncated 90")]
    [InlineData(0, 90, false, -1, -1, 5, "truncated 90")]
    [InlineData(0, 200, false, 4, 150, 6, "truncated 100")]
    [InlineData(0, 200, false, 4, 100, 6, "epoch 4")]
    [InlineData(0, 90, false, -1, -1, 4, "unavailable 100")]
    public void A_partition_that_is_behind_differs_from_one_that_has_other_records(long start, long end, bool mayCatchUp, int epoch, long epochEnd, int leaderEpoch, string expected)
    {
        var at = new Position(0, 100, 5);
        var (next, problem) = PositionCheck.Judge(at, new(start, end, leaderEpoch, mayCatchUp, epoch < 0 ? null : (epoch, epochEnd)));
        Assert.Equal(expected, problem is not null ? $"{problem.Kind.Reason} {next.Offset}" : next == at ? "wait" : $"epoch {next.Epoch}");
    }

    private string Text(string letters) => string.Concat(Enumerable.Range(0, _random.Next(10)).Select(_ => letters[_random.Next(letters.Length)]));
}
