using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Federation.WebConsole.Api;
using Federation.WebConsole.Parts;
using Kernel;
using Kernel.Search;

namespace Federation.WebConsole.Records;

/// <summary>A limited number of records as JSON, in the form of the HTTP API, or as CSV for spreadsheets. Pure.</summary>
internal sealed class RecordFile(bool isCsv)
{
    /// <summary>Below the size from which an array goes to the large object heap.</summary>
    private const int PieceChars = 16 * 1024;

    private static readonly JsonSerializerOptions Json =
        new(ApiClient.KafkaNames) { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly List<byte[]> _pieces = [];
    private readonly StringBuilder _last = new();
    private long _bytes;

    public int Count { get; private set; }

    /// <summary>Returns false if the file is full.</summary>
    public bool TryAdd(ReadRecord record)
    {
        if (Count >= Limits.MaxDownloadRecords || _bytes >= Limits.MaxDownloadBytes)
        {
            return false;
        }

        _last.Append(isCsv || Count == 0 ? "" : ",\n").Append(isCsv ? RowOf(record) : JsonSerializer.Serialize(record, Json));
        Count++;
        if (_last.Length >= PieceChars)
        {
            _pieces.Add(Encoding.UTF8.GetBytes(_last.ToString()));
            _bytes += _pieces[^1].Length;
            _last.Clear();
        }

        return true;
    }

    /// <param name="caveats">Why the file lacks records.</param>
    public IEnumerable<byte[]> Pieces(string[] caveats)
    {
        var verdict = $"\"complete\":{(caveats.Length == 0 ? "true" : "false")},\"notes\":{JsonSerializer.Serialize(caveats, Json)}";

        // Without a byte order mark, Excel does not read UTF-8.
        var head = isCsv ? "\uFEFFtime,partition,offset,key,value,headers\r\n" : $"{{{verdict},\"records\":[\n";
        var tail = isCsv ? string.Concat(caveats.Select(static caveat => $"{Cell($"Incomplete: {caveat}")},,,,,\r\n")) : "\n]}\n";
        return [Encoding.UTF8.GetBytes(head), .. _pieces, Encoding.UTF8.GetBytes(_last + tail)];
    }

    private static string RowOf(ReadRecord record)
    {
        var time = Show.Time(record.Timestamp, "yyyy-MM-dd'T'HH:mm:ss.fff'Z'");
        var headers = record.Headers.Length == 0 ? null : JsonSerializer.Serialize(record.Headers, Json);
        return $"{(record.Timestamp < 0 ? "" : time)},{record.Partition},{record.Offset},"
            + $"{Cell(TextOf(record.KeyPayload))},{Cell(TextOf(record.ValuePayload))},{Cell(headers)}\r\n";
    }

    private static string? TextOf(Payload payload) => payload switch
    {
        { Bytes: { } bytes } => ShownText.Of(bytes),
        { Json: { ValueKind: JsonValueKind.String } text } => text.GetString(),
        _ => payload.Text ?? payload.Json?.GetRawText(),
    };

    /// <summary>Spreadsheets evaluate a cell such as =A1, and round or shorten one such as 007. An apostrophe keeps both as text.</summary>
    private static string Cell(string? text)
    {
        var staysText = text is null or "" or ['{' or '[', ..] || char.IsLetter(text[0]);
        return text is null ? "" : $"\"{(staysText ? "" : "'")}{text.Replace("\"", "\"\"", StringComparison.Ordinal)}\"";
    }
}
