using System.Net;
using Protocol.Transport;
using Protocol.Transport.Connections;
using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;

namespace Tests.Unit.Transport;

public class ReadTurnTests
{
    [Fact]
    public async Task A_connection_gets_its_turn_soon_although_another_one_has_much_to_read()
    {
        var loop = new EventLoop(SocketPlatform.Native, "test");
        var frames = 0;
        var framesBefore = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var sending = new Connection(loop, onFrame: null, onTurn: () => _ = frames > 0 && framesBefore.TrySetResult(frames));
        var reading = new Connection(loop, onFrame: Forward, onTurn: null);
        loop.Post(() =>
        {
            sending.Open(NewSocket());
            reading.Open(NewSocket());
        });

        // 64 KB of frames with 1000 bytes each.
        Assert.InRange(await framesBefore.Task.WaitAsync(Frames.Patience), 1, 66);

        // The connection that stopped early reads on.
        await Wait.UntilAsync(() => Volatile.Read(ref frames) > 10_000);
        loop.Post(() =>
        {
            sending.Close(null);
            reading.Close(null);
        });
        loop.Stop();

        void Forward()
        {
            frames++;
            loop.TurnLater(sending);
        }
    }

    /// <summary>Returns a socket that always has frames to read. It has no file descriptor, so the event loop polls a listening socket without clients instead.</summary>
    private static EndlessSocket NewSocket() =>
        new(Frames.Bytes(1, 992), SocketPlatform.Native.Listen(new IPEndPoint(IPAddress.Loopback, 0)));

    /// <param name="onFrame">Null: it reads nothing.</param>
    private sealed class Connection(EventLoop loop, Action? onFrame, Action? onTurn) : FrameConnection(loop, new FrameReceiver(1000, 64 * 1024))
    {
        protected override bool WantsFrames => onFrame is not null;

        public override void OnSent(Outgoing item)
        {
        }

        protected override void BeforeSend() => onTurn?.Invoke();

        protected override void OnFrame(ReceivedFrame frame)
        {
            frame.Dispose();
            onFrame?.Invoke();
        }

        protected override void OnReadEnded()
        {
        }

        protected override void OnRefused(int length)
        {
        }

        protected override void OnDropped(Outgoing item)
        {
        }

        protected override void OnClosed(Exception? reason)
        {
        }
    }
}
