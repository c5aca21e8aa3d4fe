using System.Diagnostics.CodeAnalysis;
using System.Text;
using System.Text.RegularExpressions;
using Kernel;

namespace Protocol.Wire;

/// <summary>
/// The regular expression with which a consumer subscribes to topics (KIP-848). It has the syntax of RE2 and must match the whole name. Matching takes linear time.
/// Thread-safe.
/// </summary>
public sealed class SubscriptionPattern
{
    private const RegexOptions Options = RegexOptions.CultureInvariant;

    private static readonly Dictionary<string, string> PosixClasses = new(StringComparer.Ordinal)
    {
        ["alnum"] = "0-9A-Za-z",
        ["alpha"] = "A-Za-z",
        ["ascii"] = @"\x00-\x7f",
        ["blank"] = @"\t ",
        ["cntrl"] = @"\x00-\x1f\x7f",
        ["digit"] = "0-9",
        ["graph"] = "!-~",
        ["lower"] = "a-z",
        ["print"] = " -~",
        ["punct"] = @"!-/:-@\[-`{-~",
        ["space"] = @"\t-\r ",
        ["upper"] = "A-Z",
        ["word"] = "0-9A-Za-z_",
        ["xdigit"] = "0-9A-Fa-f",
    };

    private readonly Regex _regex;

    private SubscriptionPattern(Regex regex) => _regex = regex;

    /// <summary>Reads an expression. If it is invalid, <paramref name="problem"/> says why, without quoting it.</summary>
    public static bool TryParse(string text, [NotNullWhen(true)] out SubscriptionPattern? pattern, [NotNullWhen(false)] out string? problem)
    {
        (pattern, problem) = (null, null);
        try
        {
            if (text.Length > Limits.MaxBrokerPatternChars)
            {
                throw new FormatException($"it has more than {Limits.MaxBrokerPatternChars} characters");
            }

            // The expression must be valid by itself. Otherwise it could close the group around it.
            var translated = Translate(text);
            _ = new Regex(translated, Options);
            pattern = new(new Regex($@"\A(?:{translated})\z", Options | RegexOptions.NonBacktracking));
            return true;
        }
        catch (Exception e) when (e is FormatException or ArgumentException or NotSupportedException)
        {
            var why = e switch
            {
                FormatException => e.Message,
                RegexParseException parse => Regex.Replace(parse.Error.ToString(), "([a-z])([A-Z])", "$1 $2", Options | RegexOptions.NonBacktracking).ToLowerInvariant(),
                _ => "it is too complex",
            };
            problem = $"The regular expression is not valid in the syntax of RE2: {why}.";
            return false;
        }
    }

    /// <summary>Whether the expression matches a topic's whole name.</summary>
    public bool Matches(string topic) => _regex.IsMatch(topic);

    /// <summary>Writes an expression of RE2 in the syntax of .NET.</summary>
    private static string Translate(string text)
    {
        var to = new StringBuilder(text.Length);
        var classStart = -1;
        for (var at = 0; at < text.Length;)
        {
            var rest = text.AsSpan(at);
            if (rest[0] == '\\')
            {
                at += AppendEscape(rest, to);
            }
            else if (classStart >= 0 && rest[0] == '[')
            {
                at += AppendPosixClass(rest, to);
            }
            else if (classStart < 0 && rest.StartsWith("(?"))
            {
                at += AppendGroup(rest, to);
            }
            else
            {
                // A bracket at the beginning of a class is one of its characters.
                classStart = classStart < 0 ? (rest[0] != '[' ? -1 : at + (rest.StartsWith("[^") ? 2 : 1)) : rest[0] == ']' && at > classStart ? -1 : classStart;
                to.Append(text[at++]);
            }
        }

        return to.ToString();
    }

    /// <summary>Returns the number of characters that were translated, like the next methods.</summary>
    private static int AppendEscape(ReadOnlySpan<char> rest, StringBuilder to)
    {
        switch (rest)
        {
            case [_, 'Q', .. var quoted]:
                var end = quoted.IndexOf(@"\E");
                foreach (var c in end < 0 ? quoted : quoted[..end])
                {
                    to.Append($@"\u{(int)c:x4}");
                }

                return end < 0 ? rest.Length : end + 4;
            case [_, 'p' or 'P', not '{', ..]:
                to.Append(rest[..2]).Append('{').Append(rest[2]).Append('}');
                return 3;
            case [_, 'x', '{', .. var digits] when digits.IndexOf('}') is > 0 and <= 4 and var count:
                to.Append(@"\u").Append('0', 4 - count).Append(digits[..count]);
                return count + 4;
            case [_, '_', ..]:
                to.Append('_');
                return 2;
            case [_, var c, ..] when !char.IsAsciiLetterOrDigit(c) && c is not ('<' or '\''):
            case [_, var known, ..] when "0aAbBdDfnpPrsStvwWxz".Contains(known):
                to.Append(rest[..2]);
                return 2;
            case [_, '<' or '\'', ..]:
                to.Append(rest[1]);
                return 2;
            default:
                throw new FormatException("it has a backreference or an unknown escape sequence");
        }
    }

    private static int AppendPosixClass(ReadOnlySpan<char> rest, StringBuilder to)
    {
        if (!rest.StartsWith("[:") || rest[2..].IndexOf(":]") is not (>= 0 and var length))
        {
            to.Append(@"\[");
            return 1;
        }

        to.Append(PosixClasses.GetValueOrDefault(rest.Slice(2, length).ToString()) ?? throw new FormatException("it has an unknown or negated POSIX character class"));
        return length + 4;
    }

    private static int AppendGroup(ReadOnlySpan<char> rest, StringBuilder to)
    {
        var name = rest.StartsWith("(?P<") ? 4 : rest.StartsWith("(?<") ? 3 : 0;
        if (name > 0 && rest[name..].IndexOf('>') is > 0 and var length && char.IsAsciiLetterOrDigit(rest[name]))
        {
            to.Append("(?:");
            return name + length + 1;
        }

        var flags = rest[2..].IndexOfAnyExcept("imsU-");
        if (flags < 0 || rest[2 + flags] is not (':' or ')'))
        {
            throw new FormatException("it has a lookahead, a lookbehind or an unknown flag");
        }

        // Whether repetitions are greedy (U) does not change which whole names match, and neither does the flag n.
        to.Append(rest[..(flags + 3)].ToString().Replace('U', 'n'));
        return flags + 3;
    }
}
