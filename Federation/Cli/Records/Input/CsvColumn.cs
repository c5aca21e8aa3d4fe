using System.Text.Json;
using Kernel;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records.Input;

/// <summary>Gives the cells of one column the type of their field. One owner. Throws <see cref="FormatException"/>.</summary>
internal sealed class CsvColumn
{
    public const string NullHint = "If it means an empty field, name it with --null";

    private const int ShownChars = 40;

    private readonly FieldShape _shape;
    private readonly InputSettings _settings;
    private readonly NumberCells _numbers;
    private readonly TimeCells? _times;

    /// <param name="dates">The column's form of --dates.</param>
    public CsvColumn(string name, FieldShape shape, InputSettings settings, string delimiter, string? dates)
    {
        (Name, _shape, _settings) = (name, shape, settings);

        // Spreadsheets use semicolons where the comma is the decimal mark, and there 1.234 is a whole number.
        _numbers = new(settings.DecimalMark, assumesPoint: shape.Time != TimeKind.None || (delimiter != ";" && !shape.IsWhole));
        _times = shape.Time == TimeKind.None ? null : new(name, shape, dates, settings.TimeZone, _numbers);
    }

    /// <summary>The name of the field.</summary>
    public string Name { get; }

    public bool HasTimes => _times is not null;

    /// <summary>Whether <see cref="Read"/> would only return the cell as a string.</summary>
    public bool IsText(string cell) =>
        _shape.Kinds is JsonKinds.Any or JsonKinds.String && !HasTimes && !_settings.Nulls.Contains(cell.Trim());

    /// <summary>Null for an empty cell whose field cannot be empty. Then the schema's default applies.</summary>
    public JsonElement? Read(string cell)
    {
        var (text, kinds) = (cell.Trim(), _shape.Kinds);
        var isText = kinds.HasFlag(JsonKinds.String) && (!HasTimes || _shape.TimeBranch is not null);
        var isMarkedEmpty = _settings.Nulls.Contains(text) && (!isText || kinds.HasFlag(JsonKinds.Null));
        if (isMarkedEmpty || (text.Length == 0 && !isText))
        {
            return kinds.HasFlag(JsonKinds.Null) ? JsonElement.Parse("null") : null;
        }

        try
        {
            if (_shape.TimeBranch is { } branch && _times!.Recognizes(text))
            {
                // Without its name, a date would take the branch for strings.
                return JsonElement.Parse($"{{\"{branch}\":{TextValues.JsonOf(_times.Read(text), JsonKinds.Number).GetRawText()}}}");
            }

            var takesNumbersAndMore = kinds != JsonKinds.Any && kinds.HasFlag(JsonKinds.Number)
                && (kinds & ~JsonKinds.Null) != JsonKinds.Number;
            if (takesNumbersAndMore)
            {
                return TextValues.JsonOf(_numbers.Recognizes(text) ? NumberOf(text) : cell, kinds);
            }

            return TextValues.JsonOf(isText ? cell : Normalized(text), kinds);
        }
        catch (FormatException e)
        {
            throw new FormatException($"column {Name}: '{text[..Math.Min(text.Length, ShownChars)]}' {e.Message}");
        }
        catch (JsonException e)
        {
            throw new FormatException($"column {Name} is not JSON: {JsonProblem.Of(e)}");
        }
    }

    /// <summary>A result of <see cref="Read"/> as the text of a key.</summary>
    public string TextOf(JsonElement? value) => value?.ValueKind switch
    {
        null or JsonValueKind.Null => "",
        JsonValueKind.String => value.Value.GetString()!,
        JsonValueKind.Object when _shape.TimeBranch is { } branch && value.Value.TryGetProperty(branch, out var time) => TextOf(time),
        _ => value.Value.GetRawText(),
    };

    private string Normalized(string text) => _times?.Read(text) ?? (_shape.Kinds & ~JsonKinds.Null) switch
    {
        JsonKinds.Number when !_shape.HasNames => NumberOf(text),
        JsonKinds.Boolean => text.ToLowerInvariant() switch
        {
            "true" or "t" or "yes" or "y" or "1" => "true",
            "false" or "f" or "no" or "n" or "0" => "false",
            _ => throw new FormatException($"is neither true nor false. {NullHint}"),
        },
        _ => text,
    };

    private string NumberOf(string text)
    {
        var hasSchema = _settings.ValueSchema is not null;
        if (hasSchema && !_shape.IsWhole && text is "NaN" or "Infinity" or "-Infinity")
        {
            return text;
        }

        if (!hasSchema && text is ['0', >= '0' and <= '9', ..])
        {
            throw new FormatException("is not a number such as 1234.5: it would lose its leading zeros");
        }

        var number = _numbers.Read(text) ?? throw new FormatException($"is not a number such as 1234.5, without a unit. {NullHint}");
        if (_shape.IsWhole || _shape.IsDecimal)
        {
            NumberCells.CheckUnrounded(number);
        }

        if (_shape.IsWhole && number.Split('.') is [var whole, var fraction] && fraction.All(char.IsAsciiDigit))
        {
            return fraction.All(static digit => digit == '0') ? whole : throw new FormatException("is not a whole number");
        }

        return number;
    }
}
