namespace Protocol.Transport.Sockets.Linux;

/// <summary>
/// The kernel's table of this process's file descriptors. Linux doubles it whenever it is full. In a process with several threads, the call that needs the room then
/// blocks for tens of milliseconds, until no processor can still read the old table. If that call accepts a client, all connections of its loop wait.
/// </summary>
internal static class DescriptorTable
{
    /// <summary>With this descriptor, the table has room for twice as many, and takes 512 KB.</summary>
    private const int High = 32_768;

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
