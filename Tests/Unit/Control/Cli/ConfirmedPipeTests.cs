using System.IO.Pipes;
using Federation.Cli.Records;

namespace Tests.Unit.Cli;

/// <summary>`fed consume --group` commits after a flush of its output.</summary>
public sealed class ConfirmedPipeTests
{
    private static readonly byte[] Lines = [.. "one\ntwo\n"u8];

    [Theory]
    [InlineData(0, false)]
    [InlineData(1, false)]
    [InlineData(2, true)]
    public async Task A_flush_succeeds_only_if_the_reader_has_come_back_for_the_last_byte(int reads, bool isTaken)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux tells what a pipe holds");
        using var writer = new AnonymousPipeServerStream(PipeDirection.Out);
        using var reader = new AnonymousPipeClientStream(PipeDirection.In, writer.ClientSafePipeHandle);
        using var pipe = Open(writer, CancellationToken.None);
        pipe.Write(Lines, 0, 4);
        pipe.Write(Lines, 4, 4);
        var flushing = Task.Run(pipe.Flush, TestContext.Current.CancellationToken);

        // Like `head`, each read takes all that the pipe has.
        var (block, read) = (new byte[100], new List<byte>());
        for (var i = 0; i < reads; i++)
        {
            read.AddRange(block[..reader.Read(block)]);
        }

        reader.Close();
        var failure = await Record.ExceptionAsync(() => flushing);
        Assert.Equal((isTaken, isTaken), (failure is null, read.SequenceEqual(Lines)));
        Assert.True(failure is null or IOException);
    }

    private static ConfirmedPipe Open(PipeStream writer, CancellationToken cancel)
    {
        var descriptor = (int)writer.SafePipeHandle.DangerousGetHandle();
        Assert.True(ConfirmedPipe.IsPipe(descriptor));
        return new(writer, descriptor, cancel);
    }
}
