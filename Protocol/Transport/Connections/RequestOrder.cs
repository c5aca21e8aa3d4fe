using System.Buffers.Binary;
using Protocol.Wire;

namespace Protocol.Transport.Connections;

/// <summary>
/// Decides when the next request of a connection may start. Kafka guarantees that requests take effect in the order in which they were sent: a client may send
/// Produce and ListOffsets without waiting in between, and gets the new end. So a request starts only after all earlier ones were answered. The exceptions in
/// <see cref="RequestCourse"/> keep pipelined appends fast. Owned by one connection.
/// </summary>
internal struct RequestOrder
{
    private int _appends;
    private int _others;

    /// <summary>The API key at the start of a request's frame; -1 if the frame is too short.</summary>
    public static ApiKey KeyOf(ReadOnlySpan<byte> frame) => (ApiKey)(frame.Length < sizeof(short) ? -1 : BinaryPrimitives.ReadInt16BigEndian(frame));

    /// <summary>How a request may run alongside others.</summary>
    public static RequestCourse CourseOf(ApiKey key) => key switch
    {
        ApiKey.Produce or ApiKey.MirrorAppend or ApiKey.OffsetCommit or ApiKey.WriteTxnMarkers or ApiKey.DescribeRanges or ApiKey.AppendCommit => RequestCourse.Append,
        ApiKey.Fetch or ApiKey.JoinGroup or ApiKey.SyncGroup => RequestCourse.LongPoll,
        ApiKey.ApiVersions or ApiKey.ClusterPeer or ApiKey.ForwardCommand => RequestCourse.Free,
        _ => RequestCourse.Alone,
    };

    /// <summary>Whether a request may start while earlier ones are unanswered.</summary>
    public readonly bool Allows(RequestCourse course) =>
        course == RequestCourse.Free || (_others == 0 && (_appends == 0 || course == RequestCourse.Append));

    /// <summary>A request starts.</summary>
    public void Begin(RequestCourse course) => Count(course, 1);

    /// <summary>A request was answered, and all its effects have happened.</summary>
    public void End(RequestCourse course) => Count(course, -1);

    private void Count(RequestCourse course, int change)
    {
        _appends += course == RequestCourse.Append ? change : 0;
        _others += course == RequestCourse.Alone ? change : 0;
    }
}

/// <summary>How a request may run alongside others of its connection.</summary>
internal enum RequestCourse : byte
{
    /// <summary>Waits for all earlier requests, and all later ones wait for it.</summary>
    Alone,

    /// <summary>
    /// Stores its data before its handler returns, and is answered once the data is durable. So appends need not wait for each other, and share disk syncs.
    /// </summary>
    Append,

    /// <summary>Waits for earlier requests. Later requests do not wait for it, because it changes nothing that they could miss.</summary>
    LongPoll,

    /// <summary>Does not affect other requests: it only reads, or a broker sends it for many clients.</summary>
    Free,
}
