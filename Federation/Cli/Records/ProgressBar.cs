namespace Federation.Cli.Records;

/// <summary>Shows on a terminal how far long work is, in one line that is erased at the end. Short work shows nothing.</summary>
internal sealed class ProgressBar : IDisposable
{
    private const int Width = 24;

    private readonly Lock _gate = new();
    private readonly TextWriter _terminal;
    private readonly Timer _timer;
    private int _shown;
    private bool _isDisposed;

    /// <param name="read">The part that is done, from 0 to 1, or null if the total is not known; and a few words.</param>
    public ProgressBar(TextWriter terminal, Func<(double? Done, string Text)> read)
    {
        _terminal = terminal;
        _timer = new(_ => Draw(LineOf(read())), null, TimeSpan.FromMilliseconds(300), TimeSpan.FromMilliseconds(100));
    }

    public void Dispose()
    {
        _timer.Dispose();
        lock (_gate)
        {
            if (_shown > 0)
            {
                EscapingWriter.Verbatim(() => _terminal.Write($"\r{new string(' ', _shown)}\r"));
            }

            _isDisposed = true;
        }
    }

    private static string LineOf((double? Done, string Text) progress) => progress.Done is { } done
        ? $"[{new string('#', (int)(Math.Clamp(done, 0, 1) * Width)).PadRight(Width, '-')}] {(int)(Math.Clamp(done, 0, 1) * 100),3}%  {progress.Text}"
        : progress.Text;

    private void Draw(string line)
    {
        lock (_gate)
        {
            if (!_isDisposed)
            {
                EscapingWriter.Verbatim(() => _terminal.Write($"\r{TerminalText.Of(line).PadRight(_shown)}"));
                _shown = Math.Max(_shown, line.Length);
            }
        }
    }
}
