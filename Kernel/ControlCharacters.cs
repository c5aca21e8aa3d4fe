using System.Globalization;
using System.Text;

namespace Kernel;

/// <summary>The characters that a terminal would obey: they move the cursor, change the clipboard, or reorder what a reader sees.</summary>
public static class ControlCharacters
{
    /// <summary>Whether a code point is one of them.</summary>
    public static bool Contains(int code) =>
        code is < 0x20 or (>= 0x7F and <= 0x9F) or 0x061C or 0x200E or 0x200F or (>= 0x2028 and <= 0x202E) or (>= 0x2066 and <= 0x2069);

    /// <summary>Writes them as JSON does, apart from tabs and the ends of lines. Escaping the result again changes nothing.</summary>
    public static string Escape(ReadOnlySpan<char> text)
    {
        var escaped = new StringBuilder(text.Length);
        for (; !text.IsEmpty; text = text[1..])
        {
            if (Contains(text[0]) && text is not (['\t' or '\n', ..] or ['\r', '\n', ..]))
            {
                escaped.Append(CultureInfo.InvariantCulture, $"\\u{(int)text[0]:X4}");
            }
            else
            {
                escaped.Append(text[0]);
            }
        }

        return escaped.ToString();
    }
}
