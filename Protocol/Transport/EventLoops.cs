using Protocol.Transport.Sockets;

namespace Protocol.Transport;

/// <summary>
/// The threads on which connections run. Each connection stays on one thread. All servers and clients of a process share these threads. A client that a handler
/// opens runs on the thread of the handler's own connection. If its server is in the same process, the server's end of the connection runs there, too. Thread-safe.
/// </summary>
public sealed class EventLoops : IDisposable
{
    private static readonly Lazy<EventLoops> SharedLoops = new(() => new(ThisProcess.Size.EventLoops));

    private readonly Loops.EventLoop[] _loops;
    private int _next = -1;

    /// <summary>Starts so many threads. They end with <see cref="Dispose"/>.</summary>
    public EventLoops(int threads)
        : this(threads, SocketPlatform.Native)
    {
    }

    internal EventLoops(int threads, SocketPlatform platform, TimeProvider? time = null, string name = "transport")
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(threads, 1);
        _loops = [.. Enumerable.Range(0, threads).Select(i => new Loops.EventLoop(platform, $"{name}-{i}", time))];
    }

    /// <summary>The loops of the process: by default, one for each processor. Started when first asked for, never stopped.</summary>
    public static EventLoops Shared => SharedLoops.Value;

    /// <summary>How many threads there are.</summary>
    public int Count => _loops.Length;

    /// <summary>Starts an event loop that serves only one replica fetcher, which may therefore block it with fsync.</summary>
    /// <param name="name">The name of its thread.</param>
    public static EventLoops CreateOwn(string name) => new(1, SocketPlatform.Native, name: name);

    /// <summary>Stops the threads, once their servers and clients have been disposed.</summary>
    public void Dispose()
    {
        foreach (var loop in _loops)
        {
            loop.Stop();
        }
    }

    /// <summary>Whether the loop is one of these.</summary>
    internal bool Has(Loops.EventLoop loop) => Array.IndexOf(_loops, loop) >= 0;

    /// <summary>The loop for the next connection, in turn.</summary>
    internal Loops.EventLoop Next() => _loops[(int)((uint)Interlocked.Increment(ref _next) % (uint)_loops.Length)];
}
