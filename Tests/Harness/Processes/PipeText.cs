using System.Text;

namespace Tests.Harness;

/// <summary>Collects what a program writes to a pipe.</summary>
internal sealed class PipeText
{
    /// <summary>Much longer than a busy machine needs to read the rest of a pipe.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private readonly StringBuilder _text = new();
    private readonly Task _reading;

    public PipeText(StreamReader pipe) => _reading = ReadAsync(pipe);

    /// <summary>
    /// The text of a program that has ended. The pipe stays open if the program has passed it on to a server that it started, so the wait for its end has a limit.
    /// </summary>
    public async Task<string> AfterExitAsync()
    {
        await _reading.WaitAsync(Patience).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        lock (_text)
        {
            return _text.ToString();
        }
    }

    private async Task ReadAsync(StreamReader pipe)
    {
        var buffer = new char[4096];
        while (await pipe.ReadAsync(buffer) is > 0 and var count)
        {
            lock (_text)
            {
                _text.Append(buffer, 0, count);
            }
        }
    }
}
