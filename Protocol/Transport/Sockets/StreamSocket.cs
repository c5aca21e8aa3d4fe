using System.Net;
using System.Net.Sockets;

namespace Protocol.Transport.Sockets;

/// <summary>A connected stream that never waits: each call does what can be done now. Owned by one loop.</summary>
internal abstract class StreamSocket : PollSource
{
    /// <summary>Nothing can be done now; the poller says when.</summary>
    public const int WouldBlock = -1;

    /// <summary>The connection is broken; <see cref="Failure"/> says why.</summary>
    public const int Failed = -2;

    /// <summary>The connection cannot hand files to the kernel: they have to be copied.</summary>
    public const int Unsupported = -3;

    /// <summary>The local end of the connection; null if it is not known.</summary>
    public abstract IPEndPoint? LocalEnd { get; }

    /// <summary>Whether the peer has closed or reset the connection, even if its last bytes are not read yet. False on systems that cannot tell.</summary>
    public virtual bool HasPeerEnded => false;

    /// <summary>How near the process is to its limit of open files. Only a socket that was just accepted can tell.</summary>
    public virtual DescriptorRoom Room => DescriptorRoom.Enough;

    /// <summary>Why the last call returned <see cref="Failed"/>.</summary>
    public string Failure { get; protected set; } = "";

    /// <summary>The socket that a poller watches: this one, or the one that it encrypts.</summary>
    public virtual PollSource Polled => this;

    /// <summary>Whether a poller has to watch the socket. If not, the socket itself tells its sink when it is ready.</summary>
    public virtual bool IsPolled => true;

    /// <summary>Whether there are bytes to receive that the kernel has already delivered. Pollers do not report them.</summary>
    public virtual bool HasInput => false;

    /// <summary>Whether some sent bytes have not reached the kernel yet. <see cref="Flush"/> sends them when the socket is ready for writing.</summary>
    public virtual bool HasOutput => false;

    /// <summary>Whether <see cref="SendFile"/> is worth trying.</summary>
    public abstract bool CanSendFile { get; }

    /// <summary>Fills the first span, then the second (which may be empty). Bytes received, 0 at the end of the stream, or a negative result from above.</summary>
    public abstract int Receive(Span<byte> first, Span<byte> second);

    /// <summary>As <see cref="Receive"/>, but the bytes stay in the socket. Only a socket without encryption can do this.</summary>
    public virtual int Peek(Span<byte> into) => throw new NotSupportedException();

    /// <summary>Sends what was gathered, in one call to the kernel. Bytes sent or a negative result.</summary>
    /// <param name="more">More follows at once: the kernel may hold back an incomplete segment.</param>
    public abstract int Send(OutputGather output, bool more);

    /// <summary>Sends bytes. Returns the number of sent bytes, or a negative result.</summary>
    public abstract int Send(ReadOnlySpan<byte> bytes);

    /// <summary>Sends the bytes that the kernel had no room for before. Returns 0 or more, or a negative result.</summary>
    public virtual int Flush() => 0;

    /// <summary>Sends bytes of a file without copying them here. Bytes sent or a negative result.</summary>
    /// <param name="from">How many bytes of the slice have been sent already.</param>
    public abstract int SendFile(FileSlice slice, int from);

    /// <summary>Of a socket that is connecting, once it is ready for writing: null when it is connected, else why not.</summary>
    public abstract SocketException? ConnectFailure();
}
