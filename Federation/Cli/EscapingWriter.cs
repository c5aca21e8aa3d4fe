using System.Text;
using Kernel;

namespace Federation.Cli;

/// <summary>Standard output or error of `fed`. Tenants choose many of the names that it prints, so it escapes control characters.</summary>
internal sealed class EscapingWriter(TextWriter inner) : TextWriter
{
    [ThreadStatic]
    private static bool _isVerbatim;

    public override Encoding Encoding => inner.Encoding;

    /// <summary>Runs code that writes control characters of its own, such as colours.</summary>
    public static void Verbatim(Action write)
    {
        _isVerbatim = true;
        try
        {
            write();
        }
        finally
        {
            _isVerbatim = false;
        }
    }

    public override void Write(ReadOnlySpan<char> buffer) => inner.Write(_isVerbatim ? buffer : ControlCharacters.Escape(buffer));

    public override void Write(char value) => Write(new ReadOnlySpan<char>(in value));

    public override void Write(char[] buffer, int index, int count) => Write(new ReadOnlySpan<char>(buffer, index, count));

    public override void Write(string? value) => Write(value.AsSpan());

    public override void WriteLine(string? value) => Write(value + NewLine);

    public override void Flush() => inner.Flush();
}
