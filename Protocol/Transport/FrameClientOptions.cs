namespace Protocol.Transport;

/// <summary>How a client connects and whose threads it uses.</summary>
public sealed record FrameClientOptions
{
    /// <summary>The client id of the requests that the client makes itself.</summary>
    public required string ClientId { get; init; }

    /// <summary>The TLS settings and the credential that the server needs; null: it needs neither.</summary>
    public BrokerAccess? Access { get; init; } = BrokerAccess.OfProcess;

    /// <summary>Translates the names in <see cref="FrameClient.CallAsync"/> for an imported cluster; null: they are sent as they are.</summary>
    public Clusters.ImportedNames? Names { get; init; }

    /// <summary>A longer answer breaks the connection.</summary>
    public int MaxResponseFrameBytes { get; init; } = Kernel.Limits.MaxResponseFrameBytes;

    /// <summary>
    /// Whether the code after an awaited answer runs on the thread of the event loop. This saves a switch of threads, but the loop's other connections wait
    /// meanwhile. So this code has to be short, and must never block. False: it does so only for calls that were made on that thread, such as those of a
    /// handler.
    /// </summary>
    public bool InlineContinuations { get; init; }

    /// <summary>How long an answer to <see cref="FrameClient.ForwardAsync"/> may keep the server's files open.</summary>
    internal TimeSpan MaxFileHold { get; init; } = TimeSpan.FromMilliseconds(Kernel.Limits.MaxFileHoldMs);

    /// <summary>The threads on which the connection may live; null: the caller's loop, or one of those that the process shares.</summary>
    public EventLoops? Loops { get; init; }
}
