using System.Buffers;
using System.Runtime.InteropServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using Kernel;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records.Input;

/// <summary>
/// Turns rows of CSV into JSON objects. CSV has no types, and guessing them would turn the postal code 00501 into 501. So a field is a string, unless the schema or the user
/// says otherwise. One owner.
/// </summary>
internal sealed class CsvValues
{
    private static readonly JsonWriterOptions Writing = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly ArrayBufferWriter<byte> _bytes = new();
    private readonly CsvColumn[] _columns;

    /// <summary>The key's column with the type that the key's own schema gives it; null if the key is a text.</summary>
    private readonly CsvColumn? _typedKey;
    private readonly int _keyIndex;
    private readonly HashSet<int> _skipped;
    private readonly string[] _fields;

    /// <summary>Throws <see cref="CliException"/> if an option names an unknown column, or would have no effect.</summary>
    public CsvValues(string[] header, string delimiter, InputSettings settings)
    {
        _fields = settings.ValueSchema?.FieldsOf(settings.Message) ?? [];
        var numbers = settings.Numbers.Select(IndexOf).ToList();
        var dates = settings.Dates.ToLookup(given => IndexOf(given.Column), static given => given.Form);
        _keyIndex = IndexOf(settings.KeyField);
        _skipped = [.. settings.SkipColumns.Select(IndexOf)];
        _columns = [.. header.Select(ColumnOf)];
        if (_keyIndex >= 0 && settings.KeySchema?.ShapeOf(null) is { } key && !key.Kinds.HasFlag(JsonKinds.String))
        {
            _typedKey = new(header[_keyIndex], key, settings, delimiter, DatesOf(_keyIndex));
        }

        if (dates.Any(given => !HasTimes(given.Key)) || (settings.TimeZone is not null && !HasTimes(-1)))
        {
            throw new CliException("--dates or --time-zone is given for columns in which the schema has no date or time", ExitCode.Usage);
        }

        string? DatesOf(int index) => dates[index].LastOrDefault() ?? dates[-1].LastOrDefault();

        bool HasTimes(int index) => index < 0
            ? Enumerable.Range(0, header.Length).Any(HasTimes)
            : _columns[index].HasTimes || (index == _keyIndex && _typedKey?.HasTimes == true);

        CsvColumn ColumnOf(string column, int index)
        {
            var name = FieldNames.Find(column, _fields) is { } field && !header.Contains(field) ? field : column;
            var shape = settings.ValueSchema?.ShapeOf(name, settings.Message) ?? new(JsonKinds.Any);
            shape = numbers.Contains(index) ? shape with { Kinds = JsonKinds.Number | JsonKinds.Null } : shape;
            return new(name, shape, settings, delimiter, DatesOf(index));
        }

        int IndexOf(string? name) =>
            name is null ? -1 : Array.IndexOf(header, FieldNames.Find(name, header) ?? throw NoColumn(name, header));
    }

    /// <summary>A row's value, and its key as a text; null if no column is the key. Throws <see cref="FormatException"/>.</summary>
    public (JsonElement Value, string? Key) Read(string[] cells)
    {
        var key = cells.ElementAtOrDefault(_keyIndex);
        _bytes.ResetWrittenCount();
        using (var writer = new Utf8JsonWriter(_bytes, Writing))
        {
            writer.WriteStartObject();
            foreach (var (index, column) in _columns.Index())
            {
                var isSkipped = _skipped.Contains(index);
                if (!isSkipped && index != _keyIndex && column.IsText(cells[index]))
                {
                    writer.WriteString(column.Name, cells[index]);
                    continue;
                }

                var value = isSkipped && index != _keyIndex ? null : column.Read(cells[index]);
                if (value is not null && !isSkipped)
                {
                    writer.WritePropertyName(column.Name);
                    writer.WriteRawValue(JsonMarshal.GetRawUtf8Value(value.Value), skipInputValidation: true);
                }

                if (index == _keyIndex)
                {
                    key = _typedKey is null ? column.TextOf(value) : _typedKey.TextOf(_typedKey.Read(cells[index]));
                }
            }

            writer.WriteEndObject();
        }

        return (JsonElement.Parse(_bytes.WrittenSpan, new() { MaxDepth = Limits.MaxConvertedDepth + 1 }), key);
    }

    /// <summary>The schema's error for a row, with its likely cause in the file.</summary>
    public string Explain(ConversionException error, string[] cells)
    {
        var index = Array.FindIndex(_columns, column => error.Path == $"$.{column.Name}");
        if (_fields.Length > 0 && !_columns.Any(column => _fields.Contains(column.Name)))
        {
            return $"{error.Message}. No column has the name of a field. {CsvInput.TitleHint}; --columns names the columns";
        }

        if (index >= 0 && FieldNames.Find(_columns[index].Name, _fields) is null)
        {
            return $"{error.Message}. --skip-columns leaves a column out";
        }

        var isEmpty = index >= 0 && string.IsNullOrWhiteSpace(cells[index]);
        return isEmpty ? $"{error.Message}. The cell is empty; if the row has totals or a note, remove it" : error.Message;
    }

    private static CliException NoColumn(string name, string[] header) => new(
        $"there is no column {name}{Spelling.Hint(name, header)}"
        + $"{(Spelling.Nearest(name, header) is null ? $". {CsvInput.TitleHint}" : "")}",
        ExitCode.Usage);
}
