using Microsoft.Win32.SafeHandles;

namespace Federation.Cli.Records;

/// <summary>Standard output for records, which are bytes, and may never end.</summary>
internal static class StandardOutput
{
    private const int BufferBytes = 64 * 1024;
    private const int Descriptor = 1;
    private const int BrokenPipe = 32;

    /// <summary>A buffered stream. Its owner flushes it, and does not dispose it: that would write again after a failure.</summary>
    public static Stream Open()
    {
        // The console's stream ignores that a pipe was closed, so `fed consume --follow | head` would never end. But a FileStream does not move the position of a file
        // that the shell shares with other commands.
        var pipe = OperatingSystem.IsWindows() || !Console.IsOutputRedirected ? null : OpenUnbuffered();
        return new BufferedStream(pipe is { CanSeek: false } ? pipe : Console.OpenStandardOutput(), BufferBytes);
    }

    /// <summary>Like <see cref="Open"/>, but a flush waits until the reader of a pipe has taken the bytes.</summary>
    public static Stream OpenConfirmed(CancellationToken cancel) => ConfirmedPipe.IsPipe(Descriptor)
        ? new BufferedStream(new ConfirmedPipe(OpenUnbuffered(), Descriptor, cancel), BufferBytes)
        : Open();

    public static IOException Closed() => new("the program that reads the output has not taken all of it", BrokenPipe);

    /// <summary>Whether a write has failed because the program that reads the output has ended.</summary>
    public static bool IsClosed(IOException failure) => failure.HResult == BrokenPipe;

    private static FileStream OpenUnbuffered() => new(new SafeFileHandle(Descriptor, ownsHandle: false), FileAccess.Write, bufferSize: 0);
}
