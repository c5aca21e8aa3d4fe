using System.Buffers;
using System.Text;
using System.Text.Json;
using CsCheck;
using Federation.Bridge;
using Federation.Bridge.Http;
using Federation.Bridge.Sessions;
using Hosting;
using Protocol.Transport;

namespace Tests.Unit.Bridge;

/// <summary>The budgets of tenants, and JSON that is read and written in parts.</summary>
public sealed class BridgeMemoryTests
{
    private const int Limit = 128 << 20;

    private readonly FrameMemory _whole = new(2 * Limit);

    [Fact]
    public void Admitted_requests_and_modest_tenants_continue_when_the_memory_is_used_up()
    {
        foreach (var greedy in new MemoryBudget[] { new(Limit, _whole), new(Limit, _whole) })
        {
            Assert.True(greedy.TryTake(Limit, isAdmitted: false));
            Assert.False(greedy.TryTake(1, isAdmitted: false));
            Assert.True(greedy.TryTake(greedy.Headroom, isAdmitted: true));
            Assert.False(greedy.TryTake(1, isAdmitted: true));
        }

        var modest = new MemoryBudget(Limit, _whole);
        Assert.All(Enumerable.Range(0, 8), _ => Assert.True(modest.TryTake(1 << 20, isAdmitted: false)));
    }

    [Fact]
    public async Task A_large_body_has_the_same_records_as_a_small_one_or_the_same_error()
    {
        var random = new Random(1);
        for (var round = 0; round < 200; round++)
        {
            var text = """[{"at":1},{"a":[{"b":"}\""},[]]},7,[{}],{}]""";
            text = round == 0 ? text : text.Remove(random.Next(1, text.Length - 1), 1).Insert(random.Next(1, 9), round % 2 == 0 ? "" : " ");
            Assert.Equal(await ReadAsync(text), await ReadAsync(text + new string(' ', RequestArrays.MaxPooledBytes)));
        }

        Assert.Equal("too_large", await ReadAsync($"[{string.Concat(Enumerable.Repeat("[1],", 2_000_000))}1]"));
        Assert.Equal(0, _whole.Used);
    }

    [Fact]
    public void Values_are_written_in_pieces_as_they_are_at_once() => Gen.Int[0, 6].Array[0, 2000]
        .Sample(static choices =>
        {
            string[] letters = ["a", "é", "€", "😀", "\"", "\0", "\n"];
            var parts = Array.ConvertAll(choices, choice => letters[choice]);
            var (name, bytes) = (JsonEncodedText.Encode("n"), Encoding.UTF8.GetBytes(string.Concat(parts)));
            var value = JsonSerializer.SerializeToElement(new { é = string.Concat(parts), b = new object?[] { 1.50m, null, true, parts } });
            Assert.Equal(Written(json => json.WriteString(name, bytes)), Written(json => json.WriteText(name, bytes)));
            Assert.Equal(Written(json => json.WriteBase64String(name, bytes)), Written(json => json.WriteBase64(name, bytes)));
            Assert.Equal(Written(WriteWhole), Written(json => json.TryWriteJson(name, Encoding.UTF8.GetBytes(value.GetRawText()))));

            void WriteWhole(Utf8JsonWriter json)
            {
                json.WritePropertyName(name);
                value.WriteTo(json);
            }
        });

    private static string Written(Action<Utf8JsonWriter> write)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes, Answers.Style))
        {
            json.WriteStartObject();
            write(json);
            write(json);
            json.WriteEndObject();
        }

        return Encoding.UTF8.GetString(bytes.WrittenSpan);
    }

    private async Task<string> ReadAsync(string text)
    {
        try
        {
            var memory = new Allowance(new(Limit, _whole), Clock.System);
            using var body = await JsonBody.ParseAsync(Encoding.UTF8.GetBytes(text), 1, memory, Limit / 2, CancellationToken.None);
            return string.Join(' ', body.Records(body.Root).Select(static record => record.GetRawText()));
        }
        catch (ProblemException e)
        {
            return e.Problem.Kind.Reason;
        }
    }
}
