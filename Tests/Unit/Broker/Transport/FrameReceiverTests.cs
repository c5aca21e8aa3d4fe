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
}
