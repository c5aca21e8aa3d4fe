using Protocol.Transport;
using Protocol.Transport.Connections;

namespace Tests.Unit.Transport;

public class FrameReceiverTests
{
    [Fact]
    public void A_large_frame_whose_memory_is_counted_is_not_copied_when_most_of_it_has_arrived()
    {
        const int Length = 20_000_000;
        var scratch = new byte[64 * 1024];
        var receiver = new FrameReceiver(Length, trustedBytes: scratch.Length) { Memory = new FrameMemory(Length) };
        var socket = new EndlessSocket(Frames.Bytes(1, Length - sizeof(int)));
        var before = GC.GetAllocatedBytesForCurrentThread();
        ReceivedFrame? frame;
        while (!receiver.TryNext(out frame))
        {
            receiver.Receive(socket, scratch, out _);
        }

        // The frame gets 64 KB, then 1 MB, and then its full length, without a step of 16 MB.
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, Length, Length + 2_000_000);
        Frames.Check(frame!.Bytes.Span, 1, Length - sizeof(int));
        frame.Dispose();
        receiver.Drop();
    }

    [Theory]
    [InlineData(FrameMemory.MaxPooledBytes, true, 0, 0)]
    [InlineData(20 * 1024 * 1024, false, 0, 0)]
    [InlineData(20 * 1024 * 1024, true, 64, 80)]
    public void Only_a_counted_frame_that_is_too_long_for_the_pool_is_read_with_pauses(int length, bool isCounted, int fewestPauses, int mostPauses)
    {
        var scratch = new byte[64 * 1024];
        var receiver = new FrameReceiver(length, trustedBytes: scratch.Length) { Memory = isCounted ? new FrameMemory(length) : null };
        var socket = new EndlessSocket(Frames.Bytes(1, length - sizeof(int)));
        var pauses = 0;
        ReceivedFrame? frame;
        while (!receiver.TryNext(out frame))
        {
            pauses += receiver.TakePause() ? 1 : 0;
            receiver.Receive(socket, scratch, out _);
        }

        Assert.InRange(pauses, fewestPauses, mostPauses);
        Assert.False(receiver.TakePause());
        Frames.Check(frame!.Bytes.Span, 1, length - sizeof(int));
        frame.Dispose();
        receiver.Drop();
    }
}
