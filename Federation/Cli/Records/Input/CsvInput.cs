using System.Globalization;
using System.Text.RegularExpressions;
using CsvHelper;
using CsvHelper.Configuration;
using Kernel;

namespace Federation.Cli.Records.Input;

/// <summary>
/// Reads the rows of CSV as spreadsheets save it: with any common delimiter, and with empty rows and columns. What could be misread, such as a title or a missing header,
/// is an error. One owner. Throws <see cref="CliException"/>.
/// </summary>
internal sealed partial class CsvInput : IDisposable
{
    public const string TitleHint = "If the file begins with a title, use --skip-lines";

    private const string Delimiters = ",;\t|";

    private readonly RowReader _text;
    private readonly CsvParser _parser;
    private readonly string[] _header;
    private long _count;

    public CsvInput(TextInput input, InputSettings settings)
    {
        var first = input.Peek(1).TrimEnd('\r');
        var declared = first is ['s', 'e', 'p', '=', var named] ? $"{named}" : null;
        while (declared is not null && string.IsNullOrWhiteSpace(input.ReadLine()))
        {
        }

        // If the first line has no delimiter, it is a title, or the file has one column.
        const int LinesToSearch = 10;
        var delimiter = settings.Delimiter ?? declared ?? DelimiterIn(first) ?? DelimiterIn(input.Peek(LinesToSearch)) ?? ",";
        var header = Quoted().Replace(input.Peek(1).TrimEnd(), "x");
        _text = new(input);
        _parser = new(_text, new CsvConfiguration(CultureInfo.InvariantCulture)
        {
            Delimiter = delimiter,
            IgnoreBlankLines = false,
            ExceptionMessagesContainRawData = false,

            // If the header has spaces around its delimiters, they are layout in all rows.
            TrimOptions = header.Contains($"{delimiter} ", StringComparison.Ordinal) || header.Contains($" {delimiter}", StringComparison.Ordinal) ? TrimOptions.Trim : TrimOptions.None,
            BadDataFound = bad =>
            {
                // Other quotes are text, as in: 3.5" disk.
                if (bad.Field.TrimStart().StartsWith('"'))
                {
                    throw _text.RowStart.Error("a field begins with a quote, but does not end with one. Inside quotes, write a quote as \"\"");
                }
            },
        });
        _header = settings.Columns.Length > 0 ? settings.Columns : [.. (NextRow() ?? []).Select(static name => name.Trim())];
        Columns = [.. _header.Where(static name => name.Length > 0)];
        if (Columns.CountBy(static name => name).FirstOrDefault(static name => name.Value > 1).Key is { } twice)
        {
            throw _text.RowStart.Error($"two columns have the name '{twice}'. If the file has no header, name the columns with --columns");
        }

        if (settings.Columns.Length == 0 && Array.Find(Columns, Data().IsMatch) is { } data)
        {
            throw _text.RowStart.Error($"'{data}' looks like data, not like the name of a column. Name the columns with --columns; if this line is a header, also add --skip-lines 1");
        }
    }

    /// <summary>The names of the columns; none if the input is empty.</summary>
    public string[] Columns { get; }

    public string Delimiter => _parser.Delimiter;

    /// <summary>The next row, with a field for each of <see cref="Columns"/>; null at the end of the input.</summary>
    public (string[] Fields, InputPlace Place)? Read()
    {
        if (NextRow() is not { } row)
        {
            return null;
        }

        var place = _text.RowStart with { Number = ++_count };
        var unnamed = row.Index().FirstOrDefault(field => _header.ElementAtOrDefault(field.Index) is null or "" && !string.IsNullOrWhiteSpace(field.Item));
        if (unnamed.Item is not null || row.Length <= Array.FindLastIndex(_header, static name => name.Length > 0))
        {
            var problem = row.Length == _header.Length ? $"column {unnamed.Index + 1} has a value, but no name in the header"
                : $"the row has {row.Length} {(row.Length == 1 ? "field" : "fields")}, but the header has {_header.Length}, with the delimiter '{_parser.Delimiter}'";
            throw place.Error(_count == 1 ? $"{problem}. {TitleHint}; --delimiter sets another delimiter" : problem);
        }

        string[] fields = [.. row.Where((_, index) => _header.ElementAtOrDefault(index) is { Length: > 0 })];
        return Columns.Length > 1 && fields.Select(static field => Kernel.Utf8Text.WithoutMark(field).Trim()).SequenceEqual(Columns)
            ? throw place.Error("the row repeats the header")
            : (fields, place);
    }

    public void Dispose() => _parser.Dispose();

    /// <summary>The most frequent delimiter outside quotes; null if there is none.</summary>
    private static string? DelimiterIn(string text) => Quoted().Replace(text, "").Where(Delimiters.Contains).CountBy(static c => c)
        .OrderByDescending(static found => found.Value).ThenByDescending(static found => found.Key != ',').Select(static found => $"{found.Key}").FirstOrDefault();

    /// <summary>The next row that is not empty.</summary>
    private string[]? NextRow()
    {
        for (_text.StartRow(); _parser.Read(); _text.StartRow())
        {
            if (_parser.Count > Limits.MaxCsvColumns)
            {
                throw _text.RowStart.Error($"the row has more than {Limits.MaxCsvColumns} fields");
            }

            if (_parser.Record is { } row && !Array.TrueForAll(row, string.IsNullOrWhiteSpace))
            {
                return row;
            }
        }

        return null;
    }

    [GeneratedRegex("\"[^\"]*\"", RegexOptions.NonBacktracking)]
    private static partial Regex Quoted();

    // A fraction, a date, a negative number or an id. Short numbers can be names, such as years.
    [GeneratedRegex(@"^(-?[0-9]+[.,/-][0-9][0-9.,/:TZ -]*|-[0-9]+|0[0-9]+|[0-9]{5,})$", RegexOptions.NonBacktracking)]
    private static partial Regex Data();

    /// <summary>Gives the parser one line at a time, so that the line of a row is known, and limits the size of a row.</summary>
    private sealed class RowReader(TextInput input) : TextReader
    {
        private ReadOnlyMemory<char> _rest;
        private long _chars;

        public InputPlace RowStart { get; private set; } = input.Place;

        public void StartRow() => (RowStart, _chars) = (input.Place, 0);

        public override int Read(char[] buffer, int index, int count)
        {
            _rest = _rest.IsEmpty ? input.ReadLine().AsMemory() : _rest;
            var length = Math.Min(count, _rest.Length);
            _rest.Span[..length].CopyTo(buffer.AsSpan(index));
            _rest = _rest[length..];
            return (_chars += length) <= Limits.MaxInputRecordBytes ? length : throw TextInput.TooLarge(RowStart);
        }
    }
}
