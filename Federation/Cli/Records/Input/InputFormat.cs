using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Federation.Cli.Records.Input;

/// <summary>The formats that `fed produce` reads, and which of them an input has.</summary>
internal static partial class InputFormat
{
    public const string Lines = "lines";
    public const string Json = "json";
    public const string JsonLines = "jsonl";
    public const string Csv = "csv";
    public const string Records = "records";
    public const string Raw = "raw";

    public static string[] Names { get; } = [Lines, Json, JsonLines, Csv, Records, Raw];

    /// <summary>The format if the user names none: by the options, the file's ending and the first lines.</summary>
    public static string Detect(InputSettings settings, TextInput input)
    {
        if (settings.KeySeparator is not null || HasCsvOptions(settings))
        {
            return settings.KeySeparator is null ? Csv : Lines;
        }

        // If a JSON value has several lines, the next ones show whether it is the output of `fed consume`.
        const int MaxLines = 100;
        var first = input.Peek(1).Trim();
        var isOpen = LeavesJsonOpen(first);
        var isRecords = Enumerable.Range(1, isOpen ? MaxLines : 1).Select(lines => RecordJson.IsAtStartOf(input.Peek(lines))).FirstOrDefault(static known => known is not null);
        var needsFields = settings.KeyField is not null || settings.ValueSchema is not null;
        return isRecords == true ? Records : Path.GetExtension(settings.FileName)?.ToLowerInvariant() switch
        {
            ".json" or ".jsonl" or ".ndjson" => Json,
            ".csv" or ".tsv" => Csv,
            _ when isOpen || ArrayOfObjects().IsMatch(first) || (needsFields && first.StartsWith('{')) => Json,
            _ when settings.KeyField is not null => Csv,
            _ => needsFields ? JsonLines : Lines,
        };
    }

    /// <summary>Throws <see cref="CliException"/> if the format would ignore an option.</summary>
    public static void Check(string format, InputSettings settings)
    {
        var option = settings switch
        {
            { KeySeparator: not null } when format != Lines => "--key-separator",
            { KeyField: not null } when format is not (Json or JsonLines or Csv) => "--key-field",
            { ValueSchema: not null } when format is Records or Raw => "a schema",
            { KeySchema: not null } when format == Records => "a schema",
            { Key: not null } when format == Records => "--key",
            { Repartitions: true } when format != Records => "--repartition",
            { SkipLines: > 0 } when format == Raw => "--skip-lines",
            _ when format != Csv && HasCsvOptions(settings) =>
                "--delimiter, --columns, --skip-columns, --numbers, --decimal-mark, --dates, --time-zone or --null",
            _ => null,
        };
        if (option is not null)
        {
            var hint = format == Records ? "To convert the values, read them with `fed consume --format value`" : "--format names another one";
            throw new CliException($"the input has the format {format}, which does not take {option}. {hint}", ExitCode.Usage);
        }
    }

    /// <summary>Whether a line begins a JSON object or array, and does not end it.</summary>
    private static bool LeavesJsonOpen(string line)
    {
        var reader = new Utf8JsonReader(Encoding.UTF8.GetBytes(line), isFinalBlock: false, default);
        try
        {
            return line is ['{' or '[', ..] && reader.Read() && !reader.TrySkip();
        }
        catch (JsonException)
        {
            return false;
        }
    }

    private static bool HasCsvOptions(InputSettings settings) =>
        settings is { Delimiter: not null } or { Columns.Length: > 0 } or { SkipColumns.Length: > 0 } or { Numbers.Length: > 0 }
        or { DecimalMark: not null } or { Dates.Length: > 0 } or { TimeZone: not null } or { Nulls.Length: > 0 };

    [GeneratedRegex(@"^\[\s*\{")]
    private static partial Regex ArrayOfObjects();
}
