using System.Text.Json;
using CsCheck;
using Federation.WebConsole.Api;
using Federation.WebConsole.Records;
using Kernel.Search;
using Microsoft.AspNetCore.Http;

namespace Tests.Unit.WebConsole;

public sealed class RecordSearchTests
{
    private static readonly ReadRecord Order = new(
        0, 0, 0, [new("attempt", "3")], KeyText: "007", Value: JsonElement.Parse("""{"id":9007199254740993,"to":{"city":"K\u00f6ln"},"items":[{"n":1},{"n":5}]}"""));

    [Theory]
    [InlineData("köln", true)]
    [InlineData("ATTEMPT", true)]
    [InlineData("bonn", false)]
    [InlineData("key = 007", true)]
    [InlineData("key = 7", false)]
    [InlineData("value.id > 9007199254740992", true)]
    [InlineData("value.id = 9007199254740992", false)]
    [InlineData("value.to.city=\"Köln\"", true)]
    [InlineData("value.to.city > 5", false)]
    [InlineData("value.items.n >= 5", true)]
    [InlineData("value.missing != 1", false)]
    [InlineData("header.attempt < 10", true)]
    [InlineData("\"key = 007\"", false)]
    public void A_search_is_a_text_or_a_comparison(string search, bool isFound) => Assert.Equal(isFound, RecordFilter.Parse(search)!(Order));

    [Theory]
    [InlineData("123456789012345678901234567890123456789", "value > 123456789012345678901234567890123456788", true)]
    [InlineData("123456789012345678901234567890123456789", "value = 123456789012345678901234567890123456788", false)]
    [InlineData("1e400", "value > 9007199254740992", true)]
    [InlineData("-1e-400", "value < 0", true)]
    [InlineData("42.0", "value = 42", true)]
    [InlineData("4.2e1", "value != 42", false)]
    [InlineData("\"42.0\"", "value = 42", false)]
    public void Numbers_are_compared_with_all_their_digits(string json, string search, bool isFound) =>
        Assert.Equal(isFound, RecordFilter.Parse(search)!(Order with { Value = JsonElement.Parse(json) }));

    [Fact]
    public void Numbers_have_the_order_of_their_values()
    {
        var numbers = Gen.Select(Gen.Int[-120, 120], Gen.Int[-3, 3], Gen.Bool, static (digits, power, isPlain) =>
            decimal.Parse($"{digits}e{power}", System.Globalization.NumberStyles.Float) is var value && isPlain ? (Value: value, Text: $"{value}") : (Value: value, Text: $"{digits}e{power}"));
        Gen.Select(numbers, numbers).Sample(static (a, b) => Math.Sign(DecimalText.Parse(a.Text)!.Value.CompareTo(DecimalText.Parse(b.Text)!.Value)) == a.Value.CompareTo(b.Value), iter: 5000);
        AnyOf("-", "+", ".", "e", "0", "1", " ", "9223372036854775807").Array[0, 6].Select(static parts => string.Concat(parts)).Sample(
            static text => DecimalText.Parse(text) is null || double.TryParse(text, System.Globalization.CultureInfo.InvariantCulture, out _), iter: 5000);
    }

    [Theory]
    [InlineData("ABC", true)]
    [InlineData(@"\xfe\x00a", true)]
    [InlineData(@"value = \xff\xfe\x00abc", true)]
    [InlineData(@"header.id = \xff", true)]
    [InlineData("YWJj", false)]
    [InlineData("xf", false)]
    public void Bytes_are_searched_as_they_are_shown(string search, bool isFound) =>
        Assert.Equal(isFound, RecordFilter.Parse(search)!(new(0, 0, 0, [new("id", ValueBase64: "/w==")], ValueBase64: "//4AYWJj")));

    [Fact]
    public void A_field_with_half_of_a_character_is_in_no_record() => Assert.False(RecordFilter.Parse("value.\ud800 > 1")!(Order));

    [Fact]
    public void Any_search_works_or_is_refused() => AnyOf("key", "value", "header", ".", "id", "=", "!", "<", ">", "\"", " ", "1e999", "\ud800", "\n", new string('x', 300))
        .Array[0, 8].Sample(static parts => Assert.True(Record.Exception(() => { RecordFilter.Parse(string.Concat(parts))?.Invoke(Order); }) is null or ApiException), iter: 2000);

    [Fact]
    public Task Any_position_works_or_is_refused() => AnyOf("0", "7", ".", "_", "-", "9223372036854775807", "0.0.9223372036854775807").Array[0, 8].SampleAsync(
        static async parts => Assert.True(await Record.ExceptionAsync(() => new BackwardScan(ApiOf([[]], 1), "t", null).StepAsync(string.Concat(parts), 5)) is null or ApiException), iter: 200);

    [Fact]
    public void A_value_keeps_its_digits_and_is_cut_where_it_says_so()
    {
        Assert.Equal("""{"id": 9007199254740993, "to": {"city": "Köln"}, "items": [{"n": 1}, {"n": 5}]}""", TextOf(Order.ValuePayload, 100));
        Assert.Equal("""{"id": 900…""", TextOf(Order.ValuePayload, 10));
        Assert.Equal(@"\xff\xfe\x00a…", TextOf(new(null, null, "//4AYWJj", null, null), 13));
        Assert.Equal(@"a\x1b\u202eb", TextOf(new(null, "a\u001b\u202eb", null, null, null), 4));

        static string TextOf(Payload payload, int maxChars) => string.Concat(payload.Tokens(maxChars, isIndented: false).Select(static token => token.Text));
    }

    /// <summary>The logs have the gaps of compaction, and an answer may hold as little as one record.</summary>
    [Fact]
    public Task A_scan_finds_each_match_once_in_either_direction() => Gen.Select(AnyOf(1, 1, 1, 2, 90, 1_000_000).Array[0, 40].Array[1, 3], AnyOf(1, 3, 1000), Gen.Bool).SampleAsync(
        static async (gaps, perAnswer, isFiltered) =>
        {
            long[][] logs = [.. gaps.Select(static steps => steps.Select((_, at) => (long)steps.Take(at + 1).Sum()).ToArray())];
            Func<ReadRecord, bool>? filter = isFiltered ? static record => record.Offset % 2 == 0 : null;
            var backward = new BackwardScan(ApiOf(logs, perAnswer), "t", filter);
            var found = await AllAsync(await backward.BeginAsync(Enumerable.Range(0, logs.Length)), backward.StepAsync);
            foreach (var (partition, log) in logs.Index())
            {
                var matches = log.Where(offset => !isFiltered || offset % 2 == 0).ToList();
                Assert.Equal(Enumerable.Reverse(matches), found.Where(record => record.Partition == partition).Select(static record => record.Offset));
                Assert.Equal(matches, (await AllAsync("0", new ForwardScan(ApiOf(logs, perAnswer), "t", $"{partition}", filter).StepAsync)).Select(static record => record.Offset));
            }
        },
        iter: 40);

    private static Gen<T> AnyOf<T>(params T[] values) => Gen.Int[0, values.Length - 1].Select(at => values[at]);

    private static async Task<List<ReadRecord>> AllAsync(string? position, Func<string, int, Task<ScanStep>> stepAsync)
    {
        var found = new List<ReadRecord>();
        for (var steps = 0; position is not null; steps++)
        {
            var step = await stepAsync(position, 7);
            Assert.True(step.Found.Count <= 7 && steps < 1000);
            found.AddRange(step.Found);
            position = step.Next;
        }

        return found;
    }

    /// <summary>A topic whose partitions have records at these offsets, and a transaction's marker at their ends.</summary>
    private static ApiClient ApiOf(long[][] logs, int perAnswer)
    {
        var region = new FakeRegion();
        foreach (var (partition, log) in logs.Index())
        {
            region.Answers[$"/kafka/topics/t/partitions/{partition}/offsets"] = _ => new { beginning_offset = 0, end_offset = log.LastOrDefault() + 2 };
        }

        region.Answers["/kafka/topics/t/records"] = request =>
        {
            var (partition, from) = (int.Parse(request.Query["partition"]!), long.Parse(request.Query["from"]!));
            var left = (logs.ElementAtOrDefault(partition) ?? []).Where(offset => offset >= from).ToList();
            var page = left.Take(Math.Min(perAnswer, int.Parse(request.Query["limit"]!))).ToList();
            return new ReadPage([.. page.Select(offset => new ReadRecord(partition, offset, offset % 5, []))], $"{page.LastOrDefault() + 1}", page.Count == left.Count);
        };
        return new(new DefaultHttpContext(), region.Options, null);
    }
}
