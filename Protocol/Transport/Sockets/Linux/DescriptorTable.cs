namespace Protocol.Transport.Sockets.Linux;

/// <summary>
/// The kernel's table of this process's file descriptors. Linux doubles it whenever it is full. In a process with several threads, the call that needs the room then
/// blocks for tens of milliseconds, until no processor can still read the old table. If that call accepts a client, all connections of its loop wait.
/// </summary>
internal static class DescriptorTable
{
    /// <summary>With this descriptor, the table has room for twice as many, and takes 512 KB.</summary>
    private const int High = 32_768;

    /// <summary>The reserve is a twentieth of the limit, and at most 1,000 descriptors.</summary>
    private const int LimitPerReserved = 20;
    private const int MaxReserved = 1000;

    /// <summary>The process's limit of open files. Operators can change it while the process runs.</summary>
    public static unsafe int Limit
    {
        get
        {
            // struct rlimit: the soft limit, then the hard one.
            var limits = stackalloc ulong[2];
            return Libc.GetLimit(Libc.RLIMIT_NOFILE, limits) == 0 ? (int)Math.Min(limits[0], int.MaxValue) : int.MaxValue;
        }
    }

    /// <summary>
    /// Estimates from a new socket's descriptor how near the process is to its limit. Linux assigns the lowest free descriptor, so all lower ones are in use.
    /// The acceptor closes connections that get one of the highest descriptors, which keeps these free for log files and connections to brokers.
    /// </summary>
    public static DescriptorRoom RoomAbove(int descriptor, int limit)
    {
        var (above, reserved) = (limit - 1 - descriptor, Math.Min(limit / LimitPerReserved, MaxReserved));
        return above < reserved ? DescriptorRoom.OnlyReserve : above < 2 * reserved ? DescriptorRoom.Little : DescriptorRoom.Enough;
    }

    /// <summary>Enlarges the table once, on a thread of its own. It never shrinks. A failure only means that it grows later.</summary>
    public static void Enlarge() => new Thread(Run) { IsBackground = true, Name = "descriptors" }.Start();

    private static void Run()
    {
        var any = Libc.EventFd(0, Libc.CloseOnExec);
        if (any < 0)
        {
            return;
        }

        // The kernel refuses numbers above the process's limit of open files.
        for (var least = High; least > any; least /= 2)
        {
            if (Libc.FileControl(any, Libc.F_DUPFD_CLOEXEC, least) is >= 0 and var copy)
            {
                _ = Libc.Close(copy);
                break;
            }
        }

        _ = Libc.Close(any);
    }
}
