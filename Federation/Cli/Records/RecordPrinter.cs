using System.Globalization;
using System.Text;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records;

/// <summary>Prints records in a format of `fed consume`. One owner.</summary>
/// <param name="format">One that <see cref="ProblemOf"/> accepts.</param>
/// <param name="isTerminal">Whether the output is a terminal. Then every format escapes control characters.</param>
/// <param name="decoder">Null: keys and values with a schema are shown as they are.</param>
internal sealed class RecordPrinter(Stream output, string format, bool isTerminal, string topic, RecordDecoder? decoder)
{
    public const string Text = "text";
    public const string Records = "records";
    public const string Value = "value";
    public const string Raw = "raw";

    public const string Placeholders = "%k key, %v value, %h headers, %t topic, %p partition, %o offset, %T timestamp in ms, %d time, \\n, \\t";

    private readonly string _template = format switch
    {
        Value => "%v\\n",
        Raw => "%v",
        _ => format,
    };

    public static string[] Names { get; } = [Text, Records, Value, Raw];

    /// <summary>Whether the format text names the topic, because the output has several.</summary>
    public bool ShowsTopic { get; init; }

    /// <summary>Why a text is neither the name of a format nor a template; null if it is.</summary>
    public static string? ProblemOf(string format)
    {
        if (!format.Contains('%', StringComparison.Ordinal))
        {
            return Names.Contains(format) ? null : $"--format takes {string.Join(", ", Names)}, or a template such as '%k %v\\n'";
        }

        for (var at = 0; at < format.Length; at++)
        {
            if (format[at] == '%' && (++at == format.Length || !"kvshtpoTd%".Contains(format[at], StringComparison.Ordinal)))
            {
                return $"--format has the unknown placeholder {format[(at - 1)..Math.Min(at + 1, format.Length)]}; there are {Placeholders}";
            }
        }

        return null;
    }

    public async ValueTask PrintAsync(TopicRecord record, CancellationToken cancel)
    {
        var decodes = format == Raw ? null : decoder;
        var key = decodes is null || format == Value ? null : await decodes.DecodeAsync(record, "key", cancel).ConfigureAwait(false);
        RefuseBytesInPlaceOfJson(record, decodes, "%k");
        var value = decodes is null ? null : await decodes.DecodeAsync(record, "value", cancel).ConfigureAwait(false);
        RefuseBytesInPlaceOfJson(record, decodes, "%v", "%s");
        switch (format)
        {
            case Records:
                Write($"{RecordJson.Write(topic, record, key, value)}\n");
                break;
            case Text:
                var headers = string.Concat(record.Headers.Select(static header => $"  {TerminalText.Of(header.Name)}={Shown(header.Value)}"));
                Write(ShowsTopic ? $"{topic}:" : "");
                Write($"{record.Partition}:{record.Offset}  {TimeOf(record)}  {Shown(key?.Json ?? record.Key)}  {Shown(value?.Json ?? record.Value)}{headers}\n");
                break;
            default:
                WriteTemplate(record, key?.Json ?? record.Key, value?.Json ?? record.Value);
                break;
        }

        static string Shown(byte[]? bytes) => bytes is null ? "(null)" : bytes.Length == 0 ? "(empty)" : TerminalText.Of(bytes);
    }

    private static string TimeOf(TopicRecord record) => record.Timestamp is { } ms and >= 0 and <= RecordJson.MaxTimestamp
        ? DateTimeOffset.FromUnixTimeMilliseconds(ms).ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
        : "-";

    /// <summary>A program that reads a template's output could not tell that a record was not decoded, and a group would pass it.</summary>
    private void RefuseBytesInPlaceOfJson(TopicRecord record, RecordDecoder? used, params string[] placeholders)
    {
        if (used?.Outage is { } outage && !isTerminal && placeholders.Any(code => _template.Contains(code, StringComparison.Ordinal)))
        {
            var place = $"the record at partition {record.Partition}, offset {record.Offset}";
            throw new SchemaLookupException(
                outage.Failure, $"{place} cannot be decoded: {outage.Message.TrimEnd('.')}. --format raw or records needs no registry");
        }
    }

    private void WriteTemplate(TopicRecord record, byte[]? key, byte[]? value)
    {
        for (var rest = _template.AsSpan(); !rest.IsEmpty;)
        {
            var literal = rest.IndexOfAny('%', '\\') is >= 0 and var at && at < rest.Length - 1 ? at : rest.Length;
            Write(rest[..literal].ToString());
            if (literal == rest.Length)
            {
                return;
            }

            var code = rest.Slice(literal, 2);
            rest = rest[(literal + 2)..];
            switch (code)
            {
                case "%k":
                    WriteData(key);
                    break;
                case "%v" or "%s":
                    WriteData(value);
                    break;
                case "%h":
                    WriteData([.. record.Headers.SelectMany(static (header, index) => Encoding.UTF8.GetBytes($"{(index > 0 ? "," : "")}{header.Name}=").Concat(header.Value ?? []))]);
                    break;
                default:
                    Write(code switch
                    {
                        "%t" => topic,
                        "%p" => $"{record.Partition}",
                        "%o" => $"{record.Offset}",
                        "%T" => $"{record.Timestamp}",
                        "%d" => TimeOf(record),
                        "\\n" => "\n",
                        "\\t" => "\t",
                        "\\r" => "\r",
                        "%%" or "\\\\" => code[1..].ToString(),
                        _ => code.ToString(),
                    });
                    break;
            }
        }
    }

    private void WriteData(byte[]? bytes) => output.Write(isTerminal ? Encoding.UTF8.GetBytes(TerminalText.Of(bytes)) : bytes);

    private void Write(string text) => output.Write(Encoding.UTF8.GetBytes(text));
}
