using System.Text.RegularExpressions;

namespace Kernel.Search;

/// <summary>A text of a search, without the quotes around it.</summary>
internal sealed record SearchText(string Written, bool IsQuoted)
{
    /// <summary>A backslash in quotes may be an escape that was copied from a page, or part of the text, as in "C:\temp".</summary>
    public string[] Readings { get; } = [.. new[] { IsQuoted ? ShownText.Unescape(Written) : Written, Written }.Distinct()];

    public override string ToString() => IsQuoted || !Written.Contains('"', StringComparison.Ordinal) ? $"\"{Written}\"" : Written;
}

/// <summary>What the smallest conditions of a search mean: a text anywhere in a record, and a comparison.</summary>
internal static partial class SearchTerms
{
    public static RecordSearch Anywhere(SearchText text)
    {
        var line = !text.IsQuoted && PieceOfJson().IsMatch(text.Written) ? ShownText.OnOneLine(text.Written) : null;

        // The copied field "cents": 100 must not find "cents": 1000.
        var endsWithNumber = line is not null && FieldWithNumber().IsMatch(text.Written);
        string[] whole = [$"{line},", $"{line}}}"];
        var inText = endsWithNumber ? [.. ",} \r\n".Select(next => text.Written + next)] : text.Readings;
        return new(text.ToString(), record => IsIn(record.Key) || IsIn(record.Value)
            || record.Headers.Any(header => header.Name.Contains(text.Written, StringComparison.OrdinalIgnoreCase) || IsIn(header.Value)));

        bool IsIn(RecordPart part)
        {
            if (line is null || !part.IsJson)
            {
                return Array.Exists(text.Readings, part.Contains);
            }

            return Array.Exists(endsWithNumber ? whole : [line], piece => part.Shown.Contains(piece, StringComparison.OrdinalIgnoreCase))
                || Array.Exists(inText, part.Contains);
        }
    }

    /// <param name="field">The left side as the user has written it.</param>
    /// <param name="part">`key`, `value` or `header`.</param>
    public static RecordSearch Comparison(string field, string part, string[] path, string sign, SearchText wanted)
    {
        var (name, number) = (string.Join('.', path), DecimalText.Parse(wanted.Written));
        Func<SearchedRecord, IEnumerable<FieldValue>> values = part switch
        {
            "key" => record => record.Key.ValuesAt(path),
            "value" => record => record.Value.ValuesAt(path),
            _ => record => record.Headers.Where(header => header.Name == name).SelectMany(static header => header.Value.ValuesAt([])),
        };
        return new($"{field} {sign} {(number is null ? wanted.ToString() : wanted.Written)}", record => values(record).Any(Holds));

        bool Holds(FieldValue value) => sign switch
        {
            "<" => OrderOf(value) < 0,
            "<=" => OrderOf(value) <= 0,
            ">" => OrderOf(value) > 0,
            ">=" => OrderOf(value) >= 0,
            _ => IsEqual(value) == (sign != "!="),
        };

        // Only a number in JSON is equal to other spellings of it, so that the key 007 is not 7.
        bool IsEqual(FieldValue value) =>
            wanted.Readings.Contains(value.Text) || (value.IsNumber && number is not null && DecimalText.Parse(value.Text) == number);

        // A number and a text have no order.
        int? OrderOf(FieldValue value)
        {
            if (number is { } right)
            {
                return DecimalText.Parse(value.Text)?.CompareTo(right);
            }

            return value.IsNumber ? null : string.CompareOrdinal(value.Text, wanted.Readings[0]);
        }
    }

    [GeneratedRegex("""^[{\[]|"\s*[:,}\]]""")]
    private static partial Regex PieceOfJson();

    [GeneratedRegex("\":\\s+-?[0-9][-+.eE0-9]*$")]
    private static partial Regex FieldWithNumber();
}
