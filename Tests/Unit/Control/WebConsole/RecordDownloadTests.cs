using System.Text.Json;
using Federation.WebConsole.Records;
using Kernel;
using Microsoft.AspNetCore.Http;
using Protocol.Contracts.Control;

namespace Tests.Unit.WebConsole;

public sealed class RecordDownloadTests
{
    private const string Query = "?tenant=acme&topic=t&start=oldest";

    private readonly FakeRegion _region = new();
    private Func<int, object> _record = static offset => new { offset, headers = Array.Empty<int>(), value = new { n = offset } };
    private int _count = 12_000;
    private int _uncommitted;
    private int _partitions = 1;

    public RecordDownloadTests()
    {
        _region.Answers["/kafka/topics/t/partitions"] = _ => new int[_partitions];
        _region.Answers["/kafka/topics/t/partitions/0/offsets"] = request => new { end_offset = EndFor(request, "read_uncommitted") };
        _region.Answers["/kafka/topics/t/records"] = Read;
    }

    [Theory]
    [InlineData("oldest", new[] { 1, 11_999 })]
    [InlineData("newest", new[] { 11_999, 1 })]
    public async Task A_download_has_all_that_the_search_finds(string start, int[] offsets)
    {
        var (response, text) = await _region.SendAsync($"/console/download?tenant=acme&topic=t&start={start}&search=value.n=1+or+11999");
        var file = JsonElement.Parse(text);
        Assert.Equal("attachment;filename=t.json", response.Headers.ContentDisposition);
        Assert.True(file.GetProperty("complete").GetBoolean());
        Assert.Equal(offsets, file.GetProperty("records").EnumerateArray().Select(static one => one.GetProperty("offset").GetInt32()));
        Assert.Equal("Bearer pass", _region.Requests[^1].Headers.Authorization);
    }

    [Fact]
    public async Task A_download_needs_the_reason_that_the_records_need()
    {
        _region.Answers["/v1/whoami"] = static _ => new OperatorResource("root", "admin", null, true, "with-reason", "root");
        var (response, html) = await _region.SendAsync($"/console/download{Query}");
        Assert.Equal((403, 1), (response.StatusCode, _region.Requests.Count));
        Assert.Contains("Why do you need them?", html, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("=1+1", "\"'=1+1\"")]
    [InlineData("\t@A1", "\"'\t@A1\"")]
    [InlineData("007", "\"'007\"")]
    [InlineData("a\",=1\n", "\"a\"\",=1\n\"")]
    [InlineData("", "\"\"")]
    public async Task Text_stays_text_in_a_spreadsheet(string key, string cell)
    {
        (_count, _record) = (1, _ => new { headers = Array.Empty<int>(), key_text = key });
        var (_, text) = await _region.SendAsync($"/console/download{Query}&format=csv");
        Assert.Equal($"\uFEFFtime,partition,offset,key,value,headers\r\n1970-01-01T00:00:00.000Z,0,0,{cell},,\r\n", text);
    }

    [Theory]
    [InlineData(0, Limits.MaxDownloadRecords)]
    [InlineData(Limits.MaxDownloadBytes / 4, 4)]
    public void A_file_has_limits(int bytes, int records)
    {
        var file = new RecordFile(isCsv: true);
        var offered = Enumerable.Repeat(new ReadRecord(0, 0, 0, [], ValueText: new('x', bytes)), records + 1);
        Assert.Equal(records, offered.Count(file.TryAdd));
    }

    [Theory]
    [InlineData(false, "Incomplete: The file is cut after 1 record.")]
    [InlineData(true, "Incomplete: The search has stopped at its limit, after 15,000 records.")]
    public async Task A_file_says_that_it_is_cut(bool isSlow, string note)
    {
        _count = 20_000;
        _record = offset =>
        {
            _region.Time.Advance(TimeSpan.FromMilliseconds(isSlow && offset % 5000 == 0 ? Limits.MaxConsoleSearchMs / 3 : 0));
            return new { headers = Array.Empty<int>(), value_text = new string('x', !isSlow && offset == 0 ? Limits.MaxDownloadBytes : 0) };
        };
        var (response, text) = await _region.SendAsync($"/console/download{Query}&format=csv");
        Assert.Equal("attachment;filename=t-incomplete.csv", response.Headers.ContentDisposition);
        Assert.Contains(note, text[^200..], StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Only partitions")]
    [InlineData("active-active")]
    [InlineData("The mirror in eu")]
    [InlineData("an open transaction")]
    [InlineData("could not decode")]
    public async Task A_search_with_a_gap_is_not_called_complete(string gap)
    {
        _count = 3;
        Assert.Contains("is complete", (await _region.SendAsync($"/console/part/records{Query}&search=x")).Html, StringComparison.Ordinal);

        var topic = SampleAnswers.Of<TopicResource>() with { Mirrors = ["eu"] };
        var mirror = SampleAnswers.Of<MirrorResource>() with { Region = "eu", State = "following" };
        _region.Answers["/v1/topics/t"] = _ => gap == "active-active" ? topic : topic with { RegionalTopics = null };
        _region.Answers["/v1/mirrors"] = _ => new MirrorList([mirror with { LagRecords = gap == "The mirror in eu" ? 1 : 0 }]);
        _partitions += gap == "Only partitions" ? Limits.MaxCursorPartitions : 0;
        _uncommitted = gap == "an open transaction" ? 1 : 0;
        _record = offset => new { offset, headers = Array.Empty<int>(), value_error = gap == "could not decode" ? "no schema" : null };

        Assert.Matches($"missed records.*{gap}", (await _region.SendAsync($"/console/part/records{Query}&search=x&of={_partitions}")).Html);
        var file = JsonElement.Parse((await _region.SendAsync($"/console/download{Query}&search=x")).Html);
        Assert.False(file.GetProperty("complete").GetBoolean());
        Assert.Contains(gap, Assert.Single(file.GetProperty("notes").EnumerateArray()).GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_newest_records_are_those_before_a_long_open_transaction()
    {
        (_count, _uncommitted) = (3, 1000);
        var (_, html) = await _region.SendAsync("/console/part/records?tenant=acme&topic=t&of=1");
        Assert.Contains("3 records in", html, StringComparison.Ordinal);
    }

    private int EndFor(HttpRequest request, string usualIsolation) =>
        _count + (((string?)request.Query["isolation"] ?? usualIsolation) == "read_committed" ? 0 : _uncommitted);

    private object Read(HttpRequest request)
    {
        var end = EndFor(request, "read_committed");
        var from = (string)request.Query["from"]! switch { "earliest" => 0, "latest" => end, var offset => int.Parse(offset) };
        var next = Math.Min(end, from + int.Parse((string?)request.Query["limit"] ?? "500"));
        return from > end ? 400
            : new { records = Enumerable.Range(from, next - from).Select(_record), cursor = $"{next}", done = next == end };
    }
}
