using System.Security.Cryptography.X509Certificates;
using Protocol.Wire;
using Protocol.Wire.Codec;

namespace Protocol.Transport;

/// <summary>
/// Handles the requests of one accepted connection. The transport owns the handler, and calls it on the thread of an event loop, which many connections share.
/// There, the handler may write to a file. It must not wait for another server, an fsync, or a lock that is held during I/O. If it waits for something that the
/// same loop has to do, it waits for ever. To block, first await <see cref="Task.Yield"/>: the handler then continues on the thread pool.
/// </summary>
public interface IConnectionHandler
{
    /// <summary>
    /// Handles one request frame, without its length field. Called in arrival order, one call at a time for a connection. What must happen in arrival order (an
    /// append, a membership change) happens before the call returns. The returned task may stay pending. Meanwhile later frames are handled only if the client
    /// cannot notice: appends after an append that waits for the disk, and any request after a long poll. All others wait until the task completes, so that a
    /// request sees the effects of earlier ones. Responses are sent in the order of the requests.
    /// The handler owns the frame and disposes it, at the latest through <see cref="FrameWriter.Own"/> of the answer.
    /// An exception closes the connection. A task that is completed on the loop's thread (by a <see cref="FrameClient"/> of the same loop) is answered
    /// from there; one that another thread completes wakes the loop.
    /// </summary>
    /// <param name="frame">The request, from its API key on.</param>
    /// <param name="closed">Cancelled when the connection is gone, on the loop's thread.</param>
    ValueTask<Answer> HandleAsync(ReceivedFrame frame, CancellationToken closed);

    /// <summary>
    /// The tenant whose share of the event loop's time the connection uses now, or one of <see cref="LoopTenants"/>. Any thread may read it, and the server does so often.
    /// </summary>
    string TenantName => LoopTenants.Own;

    /// <summary>
    /// The pace at which this request begins; null: at once. While a request waits for its turn, the server reads nothing more from this client. Only for a handler that
    /// needs a fixed rate: <see cref="TenantName"/> already keeps tenants from delaying each other.
    /// </summary>
    /// <param name="request">The frame without its length. It may be malformed, and is valid only during the call.</param>
    Pace? PaceOf(ApiKey key, ReadOnlyMemory<byte> request) => null;

    /// <summary>
    /// Whether the last call of <see cref="HandleAsync"/> has left work to another thread that must happen in arrival order. Later requests then wait for its answer.
    /// The server reads this property after every request.
    /// </summary>
    bool IsLastRequestUnfinished => false;

    /// <summary>Called before <see cref="OnEncrypted"/>, with the host name that the client has asked for (SNI); empty for none.</summary>
    void OnServerName(string host)
    {
    }

    /// <summary>Called once on servers with TLS, after the handshake and before the first request.</summary>
    /// <param name="client">The client's certificate, checked against the server's options; null if the client has none.</param>
    void OnEncrypted(X509Certificate2? client)
    {
    }

    /// <summary>
    /// The longest frame that the server accepts from this client now, if that is less than the server's limit. Read after every request and answer, so that the limit can
    /// rise once the client has authenticated.
    /// </summary>
    int MaxFrameBytes => int.MaxValue;

    /// <summary>
    /// The memory for large frames from this client; null: without a limit. If a frame needs more than is left, the server reads nothing more from this client until
    /// other frames have been processed. The server reads this property after every request.
    /// </summary>
    FrameMemory? Memory => null;

    /// <summary>See <see cref="MemoryConnection.Status"/>. Any thread may read it.</summary>
    ClientStatus Status => default;

    /// <summary>
    /// The transport refuses what came instead of a frame: one that is too long, or none at all. At most once; the connection is closed next, and
    /// the transport has logged it.
    /// </summary>
    void OnRefused()
    {
    }

    /// <summary>
    /// The operating system has the answer to a request. Called for metrics, in the order of the requests. Times are in ticks of the Stopwatch class.
    /// </summary>
    /// <param name="queueTicks">How long the complete request waited for earlier requests of the connection, before it was handled.</param>
    /// <param name="sendTicks">How long the answer waited for earlier answers and for the socket.</param>
    void OnAnswerSent(ApiKey key, long queueTicks, long sendTicks)
    {
    }

    /// <summary>The connection is gone. Called once, after the last <see cref="HandleAsync"/> has returned (its task may still be pending).</summary>
    void OnClosed();
}

/// <summary>What to do with a request that has been handled.</summary>
/// <param name="Frame">The complete frame to send; null sends nothing (acks=0).</param>
/// <param name="CloseAfter">Close the connection once everything before it, and the frame, has been sent.</param>
/// <param name="Mute">Do not read from the connection for this long after sending (KIP-219: reply first, then mute).</param>
public readonly record struct Answer(FrameWriter? Frame, bool CloseAfter = false, TimeSpan Mute = default)
{
    /// <summary>Nothing to send.</summary>
    public static readonly Answer None = new(null);

    /// <summary>Close without a word, as Kafka does with what it cannot read.</summary>
    public static readonly Answer Close = new(null, CloseAfter: true);
}
