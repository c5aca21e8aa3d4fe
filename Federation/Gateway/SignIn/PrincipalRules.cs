using System.Text.RegularExpressions;

namespace Federation.Gateway.SignIn;

/// <summary>Turns a certificate's subject into a principal, with the syntax of Kafka's ssl.principal.mapping.rules. Immutable.</summary>
internal sealed partial class PrincipalRules
{
    /// <summary>The longest text of all rules.</summary>
    public const int MaxChars = 16 * 1024;

    private static readonly TimeSpan MatchTimeout = TimeSpan.FromMilliseconds(250);

    // Each returns null for a subject that it does not match.
    private readonly List<Func<string, string?>> _rules = [];

    /// <summary>Throws <see cref="FormatException"/> with the reason.</summary>
    public static PrincipalRules Parse(string text)
    {
        if (text.Length is 0 or > MaxChars)
        {
            throw new FormatException($"the rules must have 1 to {MaxChars} characters");
        }

        var rules = new PrincipalRules();
        for (var at = 0; at < text.Length;)
        {
            if (Rule().Match(text, at) is not { Success: true, Groups: var parts } rule)
            {
                throw new FormatException($"'{text[at..]}' is neither DEFAULT nor RULE:pattern/replacement/ with an optional L or U");
            }

            rules._rules.Add(parts[1].Success ? Compile(parts[1].Value, parts[2].Value, parts[3].Value) : static subject => subject);
            at += rule.Length;
        }

        return rules;
    }

    /// <summary>The result of the first rule that matches the whole subject; null if none does.</summary>
    public string? PrincipalOf(string subject)
    {
        try
        {
            return _rules.Select(rule => rule(subject)).FirstOrDefault(static principal => principal is not null);
        }
        catch (RegexMatchTimeoutException)
        {
            // A later rule could give the client another principal.
            return null;
        }
    }

    private static Func<string, string?> Compile(string pattern, string replacement, string letters)
    {
        replacement = Escaped().Replace(replacement, static escaped => escaped.Value == @"\$" ? "$$" : escaped.Value[1..]);
        Regex part, whole;
        try
        {
            // .NET gives these another meaning than Java.
            if (pattern.Contains("&&", StringComparison.Ordinal)
                || new Regex(pattern, RegexOptions.None, MatchTimeout).GetGroupNames().Any(static name => !char.IsAsciiDigit(name[0])))
            {
                throw new FormatException($"'{pattern}' has a named group or '&&', which are not supported");
            }

            // With this option, \w and \d match only ASCII, as in Java.
            part = new(pattern, RegexOptions.ECMAScript, MatchTimeout);
            whole = new($@"\A(?:{pattern})\z", RegexOptions.ECMAScript, MatchTimeout);

            // Throws if the replacement is invalid.
            _ = part.Replace("", replacement);
        }
        catch (ArgumentException e)
        {
            throw new FormatException(e.Message, e);
        }

        return subject => !whole.IsMatch(subject) ? null : letters switch
        {
            "L" => part.Replace(subject, replacement).ToLowerInvariant(),
            "U" => part.Replace(subject, replacement).ToUpperInvariant(),
            _ => part.Replace(subject, replacement),
        };
    }

    [GeneratedRegex(@"\G\s*(?:DEFAULT|RULE:((?:\\.|[^\\/])*)/((?:\\.|[^\\/])*)/([LU]?))\s*(?:,\s*|\z)")]
    private static partial Regex Rule();

    [GeneratedRegex(@"\\.")]
    private static partial Regex Escaped();
}
