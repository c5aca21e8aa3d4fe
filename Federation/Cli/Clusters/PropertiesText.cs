using System.Globalization;
using System.Text;

namespace Federation.Cli.Clusters;

/// <summary>Reads the text of a Java properties file, in which Kafka's tools take their settings. Pure.</summary>
internal static class PropertiesText
{
    /// <summary>The values by name. If a name is there twice, the last value counts. Any text can be read.</summary>
    public static Dictionary<string, string> Parse(string text)
    {
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        var entry = new StringBuilder();
        foreach (var line in text.Split(["\r\n", "\n", "\r"], StringSplitOptions.None).Append("").Select(static line => line.TrimStart(' ', '\t', '\f')))
        {
            if (entry.Length == 0 && line is "" or ['#' or '!', ..])
            {
                continue;
            }

            // An odd number of backslashes continues the entry in the next line.
            var continues = (line.Length - line.TrimEnd('\\').Length) % 2 == 1;
            entry.Append(line.AsSpan(0, line.Length - (continues ? 1 : 0)));
            if (!continues)
            {
                var whole = entry.ToString();
                var end = whole.AsSpan().IndexOfAny("=: \t") is >= 0 and var at ? at : whole.Length;
                var rest = whole[end..].TrimStart(' ', '\t');

                // Kafka trims the values of its settings.
                values[whole[..end]] = Unescape(rest is ['=' or ':', ..] ? rest[1..] : rest).Trim();
                entry.Clear();
            }
        }

        return values;
    }

    private static string Unescape(string text)
    {
        var plain = new StringBuilder();
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] != '\\' || ++i == text.Length)
            {
                plain.Append(text[Math.Min(i, text.Length - 1)]);
            }
            else if (text[i] == 'u' && i + 4 < text.Length && ushort.TryParse(text.AsSpan(i + 1, 4), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var code))
            {
                plain.Append((char)code);
                i += 4;
            }
            else
            {
                plain.Append(text[i] switch { 'n' => '\n', 'r' => '\r', 't' => '\t', 'f' => '\f', var other => other });
            }
        }

        return plain.ToString();
    }
}
