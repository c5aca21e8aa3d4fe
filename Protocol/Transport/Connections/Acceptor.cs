using System.Diagnostics;
using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;

namespace Protocol.Transport.Connections;

/// <summary>An open port on a loop: takes connections as they come and hands them to its server.</summary>
/// <param name="pace">See <see cref="FrameServerOptions.NewConnections"/>.</param>
internal sealed class Acceptor(FrameServer server, EventLoop loop, ListenSocket socket, Pace? pace) : IReadySink
{
    /// <summary>How many clients are accepted before others get their turn, so that a rush of new clients does not delay those that are connected.</summary>
    private const int MaxAtOnce = 64;

    /// <summary>How long no client is accepted if the process has no free file descriptors. Clients still wait at the port, so without a pause the loop would try again and again.</summary>
    private static readonly TimeSpan ExhaustedPause = TimeSpan.FromMilliseconds(100);

    private bool _isClosed;

    /// <summary>Begins, on the loop's thread.</summary>
    public void Open()
    {
        socket.Sink = this;
        loop.Poller.Add(socket, Interest.Read);
    }

    public void OnReady(Interest ready)
    {
        for (var i = 0; i < MaxAtOnce && !_isClosed; i++)
        {
            switch (socket.TryAccept(out var accepted, out var remote))
            {
                case AcceptResult.Accepted:
                    server.Admit(accepted!, remote);
                    if (pace?.TakeTurn(Stopwatch.GetTimestamp()) is { Ticks: > 0 } wait)
                    {
                        Pause(wait);
                        return;
                    }

                    break;
                case AcceptResult.Nobody:
                    return;
                case AcceptResult.Exhausted:
                    server.OnExhausted();
                    Pause(ExhaustedPause);
                    return;
            }
        }
    }

    /// <summary>On the loop's thread.</summary>
    public void Close()
    {
        _isClosed = true;
        loop.Poller.Remove(socket);
        socket.Close();
    }

    private void Pause(TimeSpan time)
    {
        loop.Poller.Change(socket, Interest.None);
        loop.Timers.Schedule(new LoopTimer(Resume), time);
    }

    private void Resume()
    {
        if (!_isClosed)
        {
            loop.Poller.Change(socket, Interest.Read);
        }
    }
}
