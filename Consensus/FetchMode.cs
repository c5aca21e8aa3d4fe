namespace Consensus;

/// <summary>
/// Options of fetches between regions. They travel beside the encoded message. A version that does not know them answers as usual.
/// </summary>
[Flags]
internal enum FetchMode
{
    None = 0,

    /// <summary>A follower may answer in place of its leader.</summary>
    Relayed = 1,

    /// <summary>Asks only for the high watermark, and tells a leader that the replica runs.</summary>
    Probe = 2,

    /// <summary>The replica can read a stream, so it wants small parts, each of which arrives in time over a slow connection.</summary>
    InParts = 4,

    /// <summary>In a response: further parts are ready. In a request: the hosts stream these parts.</summary>
    More = 8,

    /// <summary>The sender of a stream asks for the next part in the replica's name. This acknowledges nothing.</summary>
    Ahead = 16,
}
