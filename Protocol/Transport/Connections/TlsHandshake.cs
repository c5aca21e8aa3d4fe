using Protocol.Transport.Loops;
using Protocol.Transport.Sockets;
using Protocol.Transport.Sockets.Tls;

namespace Protocol.Transport.Connections;

/// <summary>
/// The TLS handshake of one connection, on the server's or the client's side. Its loop waits for the other side, and other threads do each step, because signatures
/// and certificate checks take milliseconds. During a step, only that thread uses the socket. All calls are on the loop's thread.
/// </summary>
/// <param name="tenant">Whose share of the loop's time it uses.</param>
/// <param name="origin">Handshakes with the same origin share the time of one thread, so that a flood does not delay those of other origins.</param>
/// <param name="opened">Takes over the socket, which no poller watches.</param>
/// <param name="failed">Learns why the handshake failed. It has to call <see cref="Cancel"/>.</param>
internal sealed class TlsHandshake(EventLoop loop, TlsSocket socket, string tenant, string origin, Action<StreamSocket> opened, Action<Exception> failed) : IReadySink
{
    private static readonly Lazy<FairThreads> Threads = new(static () => new("handshakes", Math.Max(2, Environment.ProcessorCount / 2)));

    private bool _isStepping;
    private bool _isCancelled;

    public string Tenant => tenant;

    /// <summary>Waits for the other side. A server begins with this.</summary>
    public void Wait()
    {
        socket.Polled.Sink = this;
        try
        {
            loop.Poller.Add(socket.Polled, socket.HasOutput ? Interest.Read | Interest.Write : Interest.Read);
        }
        catch (IOException e)
        {
            // The machine's limit of watched descriptors.
            failed(e);
        }
    }

    /// <summary>Does the next step. A client begins with this.</summary>
    public void OnReady(Interest ready)
    {
        loop.Poller.Remove(socket.Polled);
        _isStepping = true;
        Threads.Value.Post(origin, Step);
    }

    /// <summary>Closes the socket, at once or after the present step.</summary>
    public void Cancel()
    {
        Volatile.Write(ref _isCancelled, true);
        if (!_isStepping)
        {
            loop.Poller.Remove(socket.Polled);
            socket.Close();
        }
    }

    private void Step()
    {
        Exception? failure = null;
        var isOpen = false;
        try
        {
            isOpen = !Volatile.Read(ref _isCancelled) && socket.TryOpen();
        }
        catch (Exception e)
        {
            failure = e;
        }

        if (!loop.Post(() => AfterStep(isOpen, failure), tenant))
        {
            socket.Close();
        }
    }

    private void AfterStep(bool isOpen, Exception? failure)
    {
        _isStepping = false;
        if (_isCancelled)
        {
            socket.Close();
        }
        else if (failure is not null)
        {
            failed(failure);
        }
        else if (isOpen)
        {
            opened(socket);
        }
        else
        {
            Wait();
        }
    }
}
