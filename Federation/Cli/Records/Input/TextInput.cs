using System.Text;
using System.Text.Unicode;
using Federation.Cli.Schemas;
using Kernel;

namespace Federation.Cli.Records.Input;

/// <summary>
/// A text as UTF-8, whatever its encoding, with the number of the current line. It reads only when it has to, so that a record from a slow pipe is written at once, and
/// holds at most <see cref="Limits.MaxInputRecordBytes"/>. One owner. Throws <see cref="CliException"/>.
/// </summary>
internal sealed class TextInput
{
    private const int PeekBytes = 64 * 1024;

    private readonly string _source;
    private Stream _stream;
    private byte[] _buffer = new byte[PeekBytes];
    private int _start;
    private int _end;
    private long _line = 1;
    private byte _lineEnd = (byte)'\n';

    /// <param name="source">The input's name in messages.</param>
    /// <param name="isText">False for bytes that stay as they are.</param>
    public TextInput(Stream stream, string source, bool isText = true)
    {
        (_stream, _source) = (stream, source);
        if (isText)
        {
            Decode();
        }
    }

    /// <summary>The bytes that are read and not yet skipped.</summary>
    public ReadOnlySpan<byte> Unread => _buffer.AsSpan(_start.._end);

    /// <summary>Whether <see cref="Unread"/> is the rest of the input.</summary>
    public bool IsComplete { get; private set; }

    /// <summary>The line in which <see cref="Unread"/> begins.</summary>
    public InputPlace Place => new(_source, _line);

    /// <summary>Reads more bytes. False at the end of the input.</summary>
    public bool Fill()
    {
        if (IsComplete)
        {
            return false;
        }

        if (_end == _buffer.Length)
        {
            var unread = Unread;
            if (unread.Length >= Limits.MaxInputRecordBytes)
            {
                throw TooLarge(Place);
            }

            _buffer = unread.Length > _buffer.Length / 2 ? new byte[Math.Min(2 * _buffer.Length, Limits.MaxInputRecordBytes)] : _buffer;
            unread.CopyTo(_buffer);
            (_start, _end) = (0, unread.Length);
        }

        try
        {
            var count = _stream.Read(_buffer.AsSpan(_end));
            (_end, IsComplete) = (_end + count, count == 0);
            return count > 0;
        }
        catch (DecoderFallbackException)
        {
            throw Place.Error("the text after this line is not valid in its encoding. Save the file as UTF-8");
        }
    }

    public static CliException TooLarge(InputPlace place) => place.Error($"a record has more than {Limits.MaxInputRecordBytes} bytes");

    public void Skip(int bytes)
    {
        _line += Unread[..bytes].Count(_lineEnd);
        _start += bytes;
    }

    /// <summary>The first lines that are not blank, or their beginning, without skipping them.</summary>
    public string Peek(int lines)
    {
        while (true)
        {
            var text = Encoding.UTF8.GetString(Unread[..Math.Min(Unread.Length, PeekBytes)]).TrimStart().Split((char)_lineEnd, lines + 1);
            if (text.Length > lines || Unread.Length >= PeekBytes || !Fill())
            {
                return string.Join('\n', text.Take(lines));
            }
        }
    }

    /// <summary>The next line with its end; null at the end of the input.</summary>
    public string? ReadLine()
    {
        var searched = 0;
        int found;
        while ((found = Unread[searched..].IndexOf(_lineEnd)) < 0)
        {
            searched = Unread.Length;
            if (!Fill())
            {
                break;
            }
        }

        var length = found < 0 ? searched : searched + found + 1;
        CheckUtf8(length);
        var line = Encoding.UTF8.GetString(Unread[..length]);
        Skip(length);
        return length > 0 ? line : null;
    }

    /// <summary>Throws if the next bytes are not UTF-8. They are never replaced.</summary>
    public void CheckUtf8(int length)
    {
        var bytes = Unread[..length];
        if (!Utf8.IsValid(bytes))
        {
            Utf8.ToUtf16(bytes, new char[length], out var valid, out _, replaceInvalidSequences: false);
            Skip(valid);
            throw FileText.Bad($"{Place}", new DecoderFallbackException(null, [bytes[valid]], valid));
        }
    }

    private void Decode()
    {
        // A short line in UTF-8 must not wait for more input.
        while (Unread.Length < FileText.MaxMarkBytes && (Unread.IsEmpty || Unread[^1] != '\n') && Fill())
        {
        }

        var (mark, encoding) = Kernel.Utf8Text.EncodingOf(Unread);
        _start += mark;
        if (encoding is not UTF8Encoding)
        {
            _stream = Encoding.CreateTranscodingStream(new PrefixedStream(Unread.ToArray(), _stream), encoding, Encoding.UTF8);
            (_start, _end, IsComplete) = (0, 0, false);
        }

        if (Unread.StartsWith("PK\u0003\u0004"u8) || Unread is [0x1F, 0x8B, ..] or [0xD0, 0xCF, 0x11, 0xE0, ..])
        {
            throw Place.Error("this is a spreadsheet or a compressed file. Save it as CSV, or unpack it. --format raw writes it as one record");
        }

        // Excel for Mac ends lines with \r only.
        Peek(1);
        _lineEnd = !Unread.Contains((byte)'\n') && Unread.IndexOf((byte)'\r') is >= 0 and var at && at < Unread.Length - 1 ? (byte)'\r' : (byte)'\n';
    }

    /// <summary>A stream whose first bytes were read already.</summary>
    private sealed class PrefixedStream(byte[] first, Stream rest) : MemoryStream(first)
    {
        public override int Read(byte[] buffer, int offset, int count) => base.Read(buffer, offset, count) is > 0 and var read ? read : rest.Read(buffer, offset, count);
    }
}
