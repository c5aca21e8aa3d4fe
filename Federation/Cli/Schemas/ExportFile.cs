using System.Globalization;
using System.Text;
using System.Text.Json;
using Kernel;

namespace Federation.Cli.Schemas;

/// <summary>
/// One line of an export. The first line has the format ("registry"), the last one the numbers of schemas and settings ("end"), so that readers detect an
/// incomplete file. Between them are "schema" lines, each after the schemas that it refers to, then
/// "config", "mode" and "key" lines.
/// </summary>
internal sealed record ExportLine
{
    public required string Kind { get; init; }

    /// <summary>Only in the first line: the version of the format.</summary>
    public int? Format { get; init; }

    /// <summary>Qualified. Settings: empty for the default context, ":.name:" for another one, ":.__GLOBAL:" for all.</summary>
    public string? Subject { get; init; }
    public int? Version { get; init; }
    public int? Id { get; init; }
    public string? SchemaType { get; init; }
    public SchemaReference[]? References { get; init; }
    public JsonElement? Metadata { get; init; }
    public JsonElement? RuleSet { get; init; }
    public string? Schema { get; init; }

    /// <summary>True for a soft-deleted schema; absent for a live one.</summary>
    public bool? Deleted { get; init; }

    /// <summary>As GET /config gives it.</summary>
    public JsonElement? Config { get; init; }
    public string? Mode { get; init; }

    /// <summary>Of the last line.</summary>
    public int? Schemas { get; init; }

    /// <summary>Of the last line.</summary>
    public int? Settings { get; init; }

    /// <summary>Of the last line; absent for none.</summary>
    public int? Keys { get; init; }

    public ExportedKey? Key { get; init; }
}

/// <summary>A whole registry in a file of JSON lines: it can be searched, compared by lines and kept in version control.</summary>
internal sealed record ExportFile(IReadOnlyList<ExportLine> Schemas, IReadOnlyList<ExportLine> Settings)
{
    public const string SchemaKind = "schema";
    public const string ConfigKind = "config";
    public const string ModeKind = "mode";
    private const string KeyKind = "key";
    private const string FirstKind = "registry";
    private const string LastKind = "end";

    /// <summary>Increased when the meaning of a line changes. Readers refuse formats that they do not know.</summary>
    private const int CurrentFormat = 1;

    /// <summary>The longest line. A schema has up to 1 MB, and six times that if each character is escaped, plus metadata and rules.</summary>
    private const int MaxLineChars = 16 * 1024 * 1024;

    /// <summary>The encryption keys.</summary>
    public IReadOnlyList<ExportedKey> Keys { get; init; } = [];

    public void Write(TextWriter to)
    {
        WriteLine(to, new ExportLine { Kind = FirstKind, Format = CurrentFormat });
        foreach (var line in Schemas.Concat(Settings).Concat(Keys.Select(static key => new ExportLine { Kind = KeyKind, Key = key })))
        {
            WriteLine(to, line);
        }

        int? keys = Keys.Count > 0 ? Keys.Count : null;
        WriteLine(to, new ExportLine { Kind = LastKind, Schemas = Schemas.Count, Settings = Settings.Count, Keys = keys });
    }

    /// <summary>Throws <see cref="CliException"/> with the line number if the file is not a complete export.</summary>
    public static ExportFile Read(string path)
    {
        try
        {
            using var reader = FileText.Reader(path == "-" ? Console.OpenStandardInput() : File.OpenRead(path));
            return Read(reader, path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new CliException($"{path}: {e.Message}", e is FileNotFoundException or DirectoryNotFoundException ? ExitCode.NotFound : ExitCode.Error);
        }
    }

    public static ExportFile Read(TextReader reader, string path)
    {
        var schemas = new List<ExportLine>();
        var settings = new List<ExportLine>();
        var keys = new List<ExportedKey>();
        ExportLine? last = null;
        var number = 0;
        var isFirst = true;
        foreach (var text in Lines(reader, path))
        {
            number++;
            if (string.IsNullOrWhiteSpace(text))
            {
                // Editors end a file with an empty line.
                continue;
            }

            var line = Parse(text, path, number);
            if (isFirst != (line.Kind == FirstKind) || last is not null)
            {
                throw Bad(path, number, last is null ? "an export begins with its format" : "there is more behind the end");
            }

            isFirst = false;
            switch (line.Kind)
            {
                case FirstKind when line.Format != CurrentFormat:
                    throw Bad(path, number, $"format {line.Format?.ToString(CultureInfo.InvariantCulture) ?? "null"} is not known here; {CurrentFormat} is");
                case FirstKind:
                    break;
                case SchemaKind when line is { Subject.Length: > 0, Version: > 0, Id: >= 0, Schema: not null }:
                    schemas.Add(line with { SchemaType = line.SchemaType ?? "AVRO" });
                    break;
                case ConfigKind when line is { Subject: not null, Config.ValueKind: JsonValueKind.Object }:
                case ModeKind when line is { Subject: not null, Mode: not null }:
                    settings.Add(line);
                    break;
                case KeyKind when line.Key is { IsComplete: true } key:
                    keys.Add(key);
                    break;
                case LastKind when (line.Keys ?? 0) != keys.Count:
                    throw Bad(path, number, $"{line.Keys ?? 0} keys were written, {keys.Count} are here");
                case LastKind:
                    last = line;
                    break;
                default:
                    throw Bad(path, number, $"the kind '{line.Kind}' is not known, or one of its members is missing");
            }
        }

        return last is null ? throw Bad(path, number, isFirst ? "there is no export in it" : "the file ends too early")
            : last.Schemas != schemas.Count || last.Settings != settings.Count
                ? throw Bad(path, number, $"{last.Schemas} schemas and {last.Settings} settings were written, {schemas.Count} and {settings.Count} are here")
            : new ExportFile(schemas, settings) { Keys = keys };
    }

    private static void WriteLine(TextWriter to, ExportLine line)
    {
        to.Write(JsonSerializer.Serialize(line, RegistryJson.Plain.ExportLine));
        to.Write('\n');
    }

    private static ExportLine Parse(string text, string path, int number)
    {
        try
        {
            return JsonSerializer.Deserialize(text, RegistryJson.Plain.ExportLine) ?? throw Bad(path, number, "null is no line");
        }
        catch (JsonException e)
        {
            throw new CliException($"{path}, {JsonProblem.Of(e, firstLine: number)}", ExitCode.Usage);
        }
    }

    private static IEnumerable<string> Lines(TextReader reader, string path)
    {
        var line = new StringBuilder();
        var buffer = new char[64 * 1024];
        var lines = 0;
        for (int read; (read = Read(buffer)) > 0;)
        {
            var rest = buffer.AsMemory(0, read);
            for (int end; (end = rest.Span.IndexOf('\n')) >= 0; rest = rest[(end + 1)..])
            {
                line.Append(rest.Span[..end]);
                yield return line.ToString();
                line.Clear();
                lines++;
            }

            line.Append(rest.Span);
            if (line.Length > MaxLineChars)
            {
                throw new CliException($"{path}: a line of more than {MaxLineChars} characters", ExitCode.Usage);
            }
        }

        if (line.Length > 0)
        {
            yield return line.ToString();
        }

        int Read(char[] into)
        {
            try
            {
                return reader.Read(into);
            }
            catch (DecoderFallbackException bad)
            {
                throw FileText.Bad($"{path}, after line {lines}", bad);
            }
        }
    }

    private static CliException Bad(string path, int line, string why) => new($"{path}, line {line}: {why}", ExitCode.Usage);
}
