using System.CommandLine;
using System.Text;
using Federation.Cli.Records.Input;

namespace Federation.Cli.Records;

/// <summary>The options of `fed produce` that say how the input becomes records.</summary>
internal static class ProduceOptions
{
    private static readonly Option<string> Format = new Option<string>("--format", "-f")
    {
        Description = "lines, json (the items of an array, or one value after another), jsonl (each value, also an array), csv, records (the output of `fed consume`), "
            + "or raw (all bytes as one record). Default: by the file's ending or the first line, else lines",
    }.OneOf(InputFormat.Names);

    private static readonly Option<string?> Key = new("--key", "-k") { Description = "The key of all records" };
    private static readonly Option<string?> KeyField = new("--key-field") { Description = "JSON and CSV: the field or column that is the key, such as origin or customer.id" };
    private static readonly Option<string?> KeySeparator = new("--key-separator", "-K") { Description = "Lines: the text between key and value, such as : or \\t" };
    private static readonly Option<bool> Tombstones = new("--tombstones", "-Z") { Description = "Lines: an empty value after the key is null, which deletes the key in a compacted topic" };
    private static readonly Option<string[]> Headers = new("--header", "-H") { Description = "A header for all records, as name=value; repeatable" };
    private static readonly Option<int?> Partition = new("--partition", "-p") { Description = "The partition for all records (default: by the key)", CustomParser = NumberOption.ReadIfSaid };
    private static readonly Option<bool> Repartition = new("--repartition") { Description = "Records: choose partitions by the keys, instead of keeping them" };
    private static readonly Option<string?> Message = new("--message")
    {
        Description = "The Protobuf message of the values (default: the first one of the schema), or their record in an Avro union",
    };
    private static readonly Option<string?> Delimiter = new("--delimiter") { Description = "CSV: the character between columns (default: that of the header, one of , ; | and \\t)" };
    private static readonly Option<string[]> Columns = new("--columns") { Description = "CSV: the names of the columns, separated by commas, if the file has no header" };
    private static readonly Option<string[]> Numbers = new("--numbers") { Description = "CSV: the columns that become numbers, separated by commas. Without a schema, others stay strings" };
    private static readonly Option<int?> SkipLines = new("--skip-lines") { Description = "The number of lines to ignore at the start, such as a title", CustomParser = NumberOption.ReadIfSaid };

    private static readonly Option<string?> DecimalMark = new("--decimal-mark")
    {
        Description = "CSV: the character before a number's fraction, . or , (default: as the column's numbers show)",
    };

    private static readonly Option<string[]> SkipColumns = new("--skip-columns")
    {
        Description = "CSV: the columns to leave out of the value, separated by commas. One of them can still be the key",
    };

    private static readonly Option<string[]> Dates = new("--dates")
    {
        Description = "CSV with a schema: the order in dates (dmy, mdy), or what numbers for dates and times count (excel, days, seconds, "
            + "millis, micros, nanos). COLUMN=FORM is for one column; repeatable",
    };

    private static readonly Option<string?> TimeZone = new("--time-zone")
    {
        Description = "CSV with a schema: the zone of timestamps that name none, such as UTC, +01:00 or Europe/Oslo",
    };

    private static readonly Option<string[]> Nulls = new("--null")
    {
        Description = "CSV: a text that means an empty field, such as N/A; repeatable",
    };

    private static readonly Option<bool> AvroJson = new("--avro-json")
    {
        Description = "The input is in Avro's JSON encoding, in which a string for a decimal has its bytes instead of its digits",
    };

    public static Option<string?> Schema { get; } = new("--schema") { Description = $"Write values with a schema of the subject TOPIC-value: {SchemaChoice.Forms}" };

    public static Option<string?> KeySchema { get; } = new("--key-schema") { Description = "The same for keys, and the subject TOPIC-key" };

    public static Option[] All { get; } =
    [
        Format, Key, KeyField, KeySeparator, Tombstones, Headers, Partition, Repartition, Schema, KeySchema, Message, AvroJson,
        Delimiter, Columns, Numbers, DecimalMark, Dates, TimeZone, Nulls, SkipColumns, SkipLines,
    ];

    /// <summary>The settings without the schemas, which have to be fetched. Throws <see cref="CliException"/>.</summary>
    public static InputSettings Read(ParseResult parsed)
    {
        var settings = new InputSettings
        {
            Format = parsed.GetValue(Format),
            Key = parsed.GetValue(Key),
            KeyField = parsed.GetValue(KeyField),
            KeySeparator = WithTab(parsed.GetValue(KeySeparator)),
            HasTombstones = parsed.GetValue(Tombstones),
            Headers = [.. (parsed.GetValue(Headers) ?? []).Select(HeaderOf)],
            Partition = parsed.GetValue(Partition),
            Repartitions = parsed.GetValue(Repartition),
            Message = parsed.GetValue(Message),
            Delimiter = WithTab(parsed.GetValue(Delimiter)),
            Columns = NamesIn(parsed.GetValue(Columns)),
            Numbers = NamesIn(parsed.GetValue(Numbers)),
            DecimalMark = parsed.GetValue(DecimalMark)?.FirstOrDefault(),
            Dates = [.. NamesIn(parsed.GetValue(Dates)).Select(DateFormOf)],
            TimeZone = parsed.GetValue(TimeZone) is { } zone ? ZoneOf(zone) : null,
            Nulls = parsed.GetValue(Nulls) ?? [],
            IsAvroJson = parsed.GetValue(AvroJson),
            SkipColumns = NamesIn(parsed.GetValue(SkipColumns)),
            SkipLines = parsed.GetValue(SkipLines) ?? 0,
        };
        var keys = new[] { settings.Key, settings.KeyField, settings.KeySeparator }.Count(static key => key is not null);
        var problem = settings switch
        {
            _ when keys > 1 => "--key, --key-field and --key-separator all set the key: use one of them",
            _ when keys == 0 && parsed.GetValue(KeySchema) is not null => "--key-schema needs a key: add --key, --key-field or --key-separator",
            { Message: not null } when parsed.GetValue(Schema) is null => "--message needs --schema",
            { HasTombstones: true, KeySeparator: null } => "--tombstones needs --key-separator, as in: echo 'LHR:' | fed produce flights -K: --tombstones",
            { KeySeparator: "" } => "--key-separator needs at least one character",
            { Delimiter: { Length: not 1 } or "\"" or "\n" or "\r" or " " } => "--delimiter takes one character, such as ';' or '\\t'",
            _ when parsed.GetValue(DecimalMark) is not (null or "." or ",") => "--decimal-mark takes . or ,",
            { Partition: < 0 } => "--partition cannot be negative",
            { Partition: not null, Repartitions: true } => "--partition and --repartition both choose the partition: use one of them",
            { SkipLines: < 0 } => "--skip-lines cannot be negative",
            _ => null,
        };
        return problem is null ? settings : throw new CliException(problem, ExitCode.Usage);
    }

    private static (string? Column, string Form) DateFormOf(string text)
    {
        var at = text.LastIndexOf('=');
        var form = text[(at + 1)..].ToLowerInvariant();
        return TimeCells.Forms.Contains(form) ? (at < 0 ? null : text[..at], form)
            : throw new CliException(
                $"--dates {text}: expected FORM or COLUMN=FORM, with {string.Join(", ", TimeCells.Forms)}", ExitCode.Usage);
    }

    private static TimeZoneInfo ZoneOf(string text)
    {
        if (DateText.OffsetOf(text) is { } offset)
        {
            return TimeZoneInfo.CreateCustomTimeZone(text, offset, text, text);
        }

        return TimeZoneInfo.TryFindSystemTimeZoneById(text, out var zone) ? zone
            : throw new CliException(
                $"--time-zone {text}: this machine has no such zone. Examples: UTC, +01:00, Europe/Oslo", ExitCode.Usage);
    }

    private static string? WithTab(string? text) => text == "\\t" ? "\t" : text;

    private static string[] NamesIn(string[]? texts) => [.. (texts ?? []).SelectMany(static text => text.Split(',', StringSplitOptions.TrimEntries))];

    private static RecordHeader HeaderOf(string text) => text.Split('=', 2) is [{ Length: > 0 } name, var value] ? new(name, Encoding.UTF8.GetBytes(value))
        : throw new CliException($"--header {text}: name=value is expected", ExitCode.Usage);
}
