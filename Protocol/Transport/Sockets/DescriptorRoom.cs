namespace Protocol.Transport.Sockets;

/// <summary>How near the process is to its limit of open files.</summary>
internal enum DescriptorRoom
{
    /// <summary>Far from the limit, or the system cannot tell.</summary>
    Enough,

    /// <summary>A flood of connections must not get more descriptors. Other clients may.</summary>
    Little,

    /// <summary>The remaining descriptors are reserved for files and for connections to other servers.</summary>
    OnlyReserve,
}
