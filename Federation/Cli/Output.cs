using System.CommandLine;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Federation.Cli.Records;
using Kernel;
using Spectre.Console;

namespace Federation.Cli;

/// <summary>Prints results: the API's object unchanged as JSON, or a table. Data goes to standard output, messages go to standard error.</summary>
internal static class Output
{
    public const string Json = "json";
    public const string Table = "table";

    private const string TenantColumn = "TENANT";
    private const string ErrorColumn = "ERROR";

    // People read this output too, so escape only what JSON requires.
    private static readonly JsonWriterOptions Pretty = new() { Indented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    public static void Print<T>(T value, JsonTypeInfo<T> type, string format, string[] columns, IEnumerable<string[]> rows) =>
        Print(value, type, format, columns, rows, Console.Out);

    /// <param name="to">The output. Everything except Console.Out counts as redirected.</param>
    /// <param name="keepsTenant">Show the tenant column in a terminal even if all rows have the same tenant.</param>
    public static void Print<T>(T value, JsonTypeInfo<T> type, string format, string[] columns, IEnumerable<string[]> rows, TextWriter to, bool keepsTenant = false)
    {
        if (format == Json)
        {
            PrintJson(value, type, to);
            return;
        }

        // A tab or a line break in a cell would forge a column or a row.
        rows = rows.Select(static row => Array.ConvertAll(row, static cell => TerminalText.Of(cell ?? "")));
        if (!IsTerminal(to))
        {
            // A program reads this output line by line, so separate columns by tabs and do not wrap.
            to.WriteLine(string.Join('\t', columns));
            foreach (var row in rows)
            {
                to.WriteLine(string.Join('\t', row));
            }

            return;
        }

        foreach (var line in ForTerminal(columns, [.. rows], AnsiConsole.Profile.Width, keepsTenant))
        {
            to.WriteLine(line);
        }
    }

    /// <summary>
    /// Lays out a table for a terminal. Leaves out the tenant column if all rows have the same tenant. Prints errors, which are sentences, on lines of their
    /// own below the table.
    /// </summary>
    internal static List<string> ForTerminal(string[] columns, IReadOnlyList<string[]> rows, int width, bool keepsTenant = false)
    {
        var hasErrors = columns[^1] == ErrorColumn;
        var shown = Enumerable.Range(0, columns.Length - (hasErrors ? 1 : 0))
            .Where(at => keepsTenant || columns[at] != TenantColumn || rows.DistinctBy(row => row[at]).Count() > 1).ToList();
        var lines = TextTable.Lines([.. shown.Select(at => columns[at])], [.. rows.Select(row => shown.Select(at => row[at]).ToArray())], width);
        if (hasErrors)
        {
            var names = Enumerable.Range(0, columns.Length).Where(at => columns[at] is TenantColumn or "TOPIC" or "TO" && shown.Contains(at)).ToList();
            lines.AddRange(rows.Where(row => row[^1].Length > 0).Select(row => $"{string.Join(' ', names.Select(at => row[at]))}: {row[^1]}"));
        }

        return lines;
    }

    /// <summary>Prints JSON, indented.</summary>
    public static void PrintJson<T>(T value, JsonTypeInfo<T> type, TextWriter to)
    {
        using var stream = new MemoryStream();
        using (var writer = new Utf8JsonWriter(stream, Pretty))
        {
            JsonSerializer.Serialize(writer, value, type);
        }

        stream.Write("\n"u8);
        PrintUtf8(System.Text.Encoding.UTF8.GetString(stream.GetBuffer(), 0, (int)stream.Length), to);
    }

    /// <summary>Prints a document in UTF-8, whatever the console's own encoding is. A file or a pipe gets it unchanged.</summary>
    public static void PrintUtf8(string text, TextWriter to)
    {
        if (to != Console.Out)
        {
            to.Write(text);
            return;
        }

        using var output = Console.OpenStandardOutput();
        output.Write(System.Text.Encoding.UTF8.GetBytes(IsTerminal(to) ? ControlCharacters.Escape(text) : text));
    }

    /// <summary>Whether the output is a terminal, where colours and aligned columns are useful.</summary>
    public static bool IsTerminal(TextWriter to) => to == Console.Out && !Console.IsOutputRedirected;

    /// <summary>Prints a line, with a colour if the output is a terminal and NO_COLOR is not set.</summary>
    public static void Line(TextWriter to, string text, string? colour = null)
    {
        if (colour is null || !IsTerminal(to))
        {
            to.WriteLine(text);
            return;
        }

        EscapingWriter.Verbatim(() => AnsiConsole.MarkupLine($"[{colour}]{Markup.Escape(ControlCharacters.Escape(text))}[/]"));
    }

    /// <summary>If a table has no rows, tells the user what that means.</summary>
    public static void SayIfEmpty(ParseResult parsed, Array rows, string text)
    {
        if (rows.Length == 0 && CommandTree.FormatOf(parsed) == Table)
        {
            parsed.InvocationConfiguration.Error.WriteLine(text);
        }
    }

    /// <summary>Prints a message for the user to standard error.</summary>
    public static void Say(string text) => Console.Error.WriteLine(text);
}
