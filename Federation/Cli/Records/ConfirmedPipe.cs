using System.Runtime.InteropServices;

namespace Federation.Cli.Records;

/// <summary>
/// A pipe whose <see cref="Flush"/> returns only when the reader has taken all that was written. An empty pipe does not prove that: `head`
/// reads a block, and drops its rest. So the last byte is written alone, when the pipe is empty. A reader asks for it only after it has
/// used the bytes before. Only for Linux. Not thread-safe.
/// </summary>
/// <param name="pipe">Writes to <paramref name="descriptor"/> without a buffer.</param>
/// <param name="cancel">After it, a flush gives up on a reader that takes nothing.</param>
internal sealed partial class ConfirmedPipe(Stream pipe, int descriptor, CancellationToken cancel) : Stream
{
    private const int GetPipeSize = 1032;
    private const nuint CountUnread = 0x541B;
    private const int MaxPauseMs = 32;
    private const int WaitAfterCancelMs = 2000;

    private byte? _last;
    private bool _isGivenUp;

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public static bool IsPipe(int descriptor) => OperatingSystem.IsLinux() && Control(descriptor, GetPipeSize) > 0;

    public override void Write(byte[] buffer, int offset, int count)
    {
        if (count == 0)
        {
            return;
        }

        WriteLast();
        pipe.Write(buffer, offset, count - 1);
        _last = buffer[offset + count - 1];
    }

    /// <summary>Throws <see cref="StandardOutput.Closed"/> if the reader ends before.</summary>
    public override void Flush()
    {
        WaitUntilEmpty();
        WriteLast();
        WaitUntilEmpty();
    }

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    [LibraryImport("libc", EntryPoint = "fcntl")]
    private static partial int Control(int descriptor, int command);

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int Ask(int descriptor, nuint request, out int value);

    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref PollEntry entry, nuint count, int timeoutMs);

    private void WriteLast()
    {
        if (_last is { } last)
        {
            pipe.Write([last]);
            _last = null;
        }
    }

    private bool IsEmpty() => Ask(descriptor, CountUnread, out var unread) == 0 && unread == 0;

    private void WaitUntilEmpty()
    {
        for (var (pauseMs, cancelledMs) = (1, 0); !IsEmpty(); pauseMs = Math.Min(2 * pauseMs, MaxPauseMs))
        {
            if (_isGivenUp)
            {
                throw StandardOutput.Closed();
            }

            // No event tells that a pipe is empty. Without any, poll returns early only when the reader has closed its end.
            var entry = new PollEntry(descriptor, 0, 0);
            cancelledMs += cancel.IsCancellationRequested ? pauseMs : 0;
            _isGivenUp = Poll(ref entry, 1, pauseMs) > 0 || cancelledMs > WaitAfterCancelMs;
        }
    }

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct PollEntry(int Descriptor, short Events, short Returned);
}
