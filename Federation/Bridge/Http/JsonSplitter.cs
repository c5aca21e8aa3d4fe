namespace Federation.Bridge.Http;

/// <summary>
/// Finds where each of the JSON objects ends that follow each other in a stream. It looks at each byte once, however the bytes arrive, and checks only brackets and strings. One
/// owner.
/// </summary>
internal sealed class JsonSplitter
{
    private int _depth;
    private bool _isInString;
    private bool _isEscaped;
    private bool _hasBegun;

    /// <summary>Whether an object has begun and not ended.</summary>
    public bool IsInObject => _depth > 0;

    /// <summary>Takes the stream's next bytes, up to the end of an object. Throws <see cref="ProblemException"/> if something else than an object begins.</summary>
    /// <returns>The range of the bytes that belongs to the present object; the caller continues after it. It is complete unless <see cref="IsInObject"/>, or the range is empty.</returns>
    public (int Start, int End) Take(ReadOnlySpan<byte> bytes)
    {
        var start = 0;
        for (var i = 0; i < bytes.Length; i++)
        {
            var next = bytes[i];
            if (_depth == 0 && next != '{')
            {
                // A byte-order mark may arrive in parts.
                start = " \t\r\n"u8.Contains(next) || (!_hasBegun && Kernel.Utf8Text.Strict.Preamble.Contains(next))
                    ? i + 1
                    : throw ProblemKind.Invalid.Error("each record must be a JSON object in UTF-8, without commas or brackets between them; the rest of the body is not read");
            }
            else if (_isInString)
            {
                (_isInString, _isEscaped) = (_isEscaped || next != '"', !_isEscaped && next == '\\');
            }
            else
            {
                (_hasBegun, _isInString) = (true, next == '"');
                _depth += next is (byte)'{' or (byte)'[' ? 1 : next is (byte)'}' or (byte)']' ? -1 : 0;
                if (_depth == 0)
                {
                    return (start, i + 1);
                }
            }
        }

        return (start, bytes.Length);
    }
}
