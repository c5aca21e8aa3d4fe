using System.Text;
using System.Text.RegularExpressions;
using Federation.WebConsole.Api;
using Kernel;

namespace Federation.WebConsole.Records;

/// <summary>
/// What a user searches for: a text anywhere in a record, or a comparison such as `value.customer.id = 42`, `key != LHR` or `header.attempt > 2`. There are no scripts, so
/// the work for a record grows only with its size. Pure.
/// </summary>
internal static partial class RecordFilter
{
    /// <summary>Returns null if there is nothing to search for. Throws <see cref="ApiException"/>.</summary>
    public static Func<ReadRecord, bool>? Parse(string? search)
    {
        // JSON cannot look for a name with half of a surrogate pair.
        var text = Encoding.UTF8.GetString(Encoding.UTF8.GetBytes(search?.Trim() ?? ""));
        if (text.Length > Limits.MaxConsoleSearchChars)
        {
            throw ApiException.Invalid($"a search has at most {Limits.MaxConsoleSearchChars} characters");
        }

        if (Comparison().Match(text) is not { Success: true, Groups: var groups })
        {
            var part = Unquote(text);
            return part.Length == 0 ? null : record => record.KeyPayload.Contains(part) || record.ValuePayload.Contains(part)
                || record.Headers.Any(header => header.Key.Contains(part, StringComparison.OrdinalIgnoreCase) || header.Payload.Contains(part));
        }

        var (field, sign, wanted) = (groups["field"].Value, groups["sign"].Value, Unquote(groups["wanted"].Value));
        var path = field.Length == 0 ? [] : field.Split('.');
        Func<ReadRecord, IEnumerable<FieldValue>> values = groups["part"].Value switch
        {
            "key" => record => record.KeyPayload.ValuesAt(path),
            "value" => record => record.ValuePayload.ValuesAt(path),
            _ when field.Length == 0 => throw ApiException.Invalid("a comparison with a header needs its name, as in header.trace = abc"),
            _ => record => record.Headers.Where(header => header.Key == field).SelectMany(static header => header.Payload.ValuesAt([])),
        };
        var number = DecimalText.Parse(wanted);
        return record => values(record).Any(value => Holds(value, sign, wanted, number));
    }

    /// <summary>Only a number in JSON is equal to other spellings of it, so that the key 007 is not 7. Order is that of numbers if the user has written a number.</summary>
    /// <param name="number">Null if the user has written none.</param>
    private static bool Holds(FieldValue value, string sign, string wanted, DecimalText? number)
    {
        if (sign is "=" or "==" or "!=")
        {
            return (value.Text == wanted || (value.IsNumber && number is not null && DecimalText.Parse(value.Text) == number)) == (sign != "!=");
        }

        var order = number is { } right ? DecimalText.Parse(value.Text)?.CompareTo(right) : string.CompareOrdinal(value.Text, wanted);
        return sign switch { "<" => order < 0, "<=" => order <= 0, ">" => order > 0, _ => order >= 0 };
    }

    private static string Unquote(string text) => text is ['"', .. var inner, '"'] && !inner.Contains('"', StringComparison.Ordinal) ? inner : text;

    [GeneratedRegex(@"^(?<part>key|value|header)(\.(?<field>[^\s=!<>]+))?\s*(?<sign>==|!=|<=|>=|=|<|>)\s*(?<wanted>.*)$", RegexOptions.NonBacktracking | RegexOptions.ExplicitCapture)]
    private static partial Regex Comparison();
}
