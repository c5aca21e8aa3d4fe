using System.Globalization;
using System.Text.RegularExpressions;
using SchemaRegistry.Serdes;

namespace Federation.Cli.Records.Input;

/// <summary>
/// Reads the numbers of one column, with a decimal point or comma, and with separators between thousands. The first number that shows
/// the decimal mark decides for the later ones. One owner. Throws <see cref="FormatException"/> with what follows the cell in a message.
/// </summary>
/// <param name="mark">The decimal mark, if the user has named it.</param>
/// <param name="assumesPoint">Whether 1.234 is a fraction if nothing says otherwise.</param>
internal sealed partial class NumberCells(char? mark, bool assumesPoint)
{
    private readonly bool _isMarkNamed = mark is not null;
    private char? _mark = mark;

    /// <summary>Throws if a spreadsheet has shortened a long whole number, as to 1.23457E+15.</summary>
    public static void CheckUnrounded(string number)
    {
        if (Scientific().Match(number) is { Success: true, Groups: var parts }
            && parts[1].Length < int.Parse(parts[2].ValueSpan, CultureInfo.InvariantCulture))
        {
            throw new FormatException("has probably lost digits in a spreadsheet. Format the column as text, and save the file again");
        }
    }

    /// <summary>Whether a cell is a number, in a column that also takes text. 00501 and +4712345 are not.</summary>
    public bool Recognizes(string text) =>
        JsonNumbers.IsNumber(text) || (_isMarkNamed && text.AsSpan().ContainsAny('.', ',') && Read(text) is not null);

    /// <summary>The number in JSON's notation; null if the text is none.</summary>
    public string? Read(string text)
    {
        text = text.Replace('−', '-');
        var withPoint = WithPoint(text);
        if (!text.AsSpan().ContainsAny('.', ',') || (_mark == '.' && withPoint is not null))
        {
            return withPoint;
        }

        var withComma = WithPoint(string.Concat(text.Select(static c => c switch { '.' => ',', ',' => '.', _ => c })));
        if (withPoint is null && withComma is null)
        {
            return null;
        }

        var isAmbiguous = withPoint is not null && withComma is not null;
        if (_mark is null && isAmbiguous && !(assumesPoint && text == withPoint))
        {
            throw new FormatException($"can be {withPoint} or {withComma}. Choose with --decimal-mark . or --decimal-mark ,");
        }

        _mark ??= withPoint is null ? ',' : '.';
        return (_mark == '.' ? withPoint : withComma)
            ?? throw new FormatException($"does not have the decimal mark '{_mark}', which is that of the rows above or of --decimal-mark");
    }

    private static string? WithPoint(string text) => JsonNumbers.FromText(text) ?? (Grouped().Match(text) is { Success: true } match
        ? JsonNumbers.FromText(text.Replace(match.Groups["separator"].Value, "", StringComparison.Ordinal))
        : null);

    // Groups have three digits. In India, all but the last have two.
    [GeneratedRegex(@"^[+-]?[1-9][0-9]{0,2}((?<separator>[,'’ \u00A0\u202F])[0-9]{3}|(,[0-9]{2})+(?<separator>,)[0-9]{3})+(\.[0-9]+)?\z")]
    private static partial Regex Grouped();

    [GeneratedRegex(@"^-?[1-9]\.?([0-9]*)E\+(1[1-9]|[2-9][0-9])\z")]
    private static partial Regex Scientific();
}
