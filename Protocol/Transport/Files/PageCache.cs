using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Protocol.Transport.Sockets.Linux;

namespace Protocol.Transport.Files;

/// <summary>Asks Linux whether bytes of a file are in memory. Where the system cannot tell, they count as being there.</summary>
public static unsafe partial class PageCache
{
    private const int RWF_NOWAIT = 8;
    private const int SYS_cachestat = 451;

    /// <summary>Without cachestat, one byte is tried in so many: the kernel's usual read-ahead.</summary>
    private const int SampleBytes = 128 * 1024;

    private static readonly bool CanAsk = OperatingSystem.IsLinux() && Environment.Is64BitProcess
        && NativeLibrary.TryGetExport(NativeLibrary.GetMainProgramHandle(), "preadv2", out _);

    private static readonly bool CanCount = RuntimeInformation.ProcessArchitecture is Architecture.X64 or Architecture.Arm64;

    /// <summary>
    /// Reads without waiting for the disk. Returns the number of bytes, or -1 if the first one is not in memory. 0: use an ordinary read,
    /// because the file ends here, the system cannot tell, or there is an error.
    /// </summary>
    public static int TryRead(SafeFileHandle file, Span<byte> destination, long position)
    {
        if (!CanAsk)
        {
            return 0;
        }

        fixed (byte* bytes = destination)
        {
            var vector = new Libc.IoVector { Base = bytes, Length = (nuint)destination.Length };
            var read = (int)ReadVector(file, &vector, 1, position, RWF_NOWAIT);
            return read < 0 && Libc.Errno != Libc.EAGAIN ? 0 : read;
        }
    }

    /// <summary>Whether a range can be read, or sent with sendfile, without waiting for the disk.</summary>
    public static bool Contains(SafeFileHandle file, long position, int lengthBytes)
    {
        // The count below includes pages that the kernel is still reading ahead. Those are at the end.
        Span<byte> one = stackalloc byte[1];
        var last = position + lengthBytes - 1;
        if (TryRead(file, one, last) is <= 0 and var result)
        {
            return result == 0;
        }

        if (CountPages(file, position, lengthBytes) is > 0 and var cached)
        {
            return cached > (last / Environment.SystemPageSize) - (position / Environment.SystemPageSize);
        }

        for (var at = position; at < last; at += SampleBytes)
        {
            if (TryRead(file, one, at) < 0)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>The cached pages of a range. 0 before Linux 6.5, and where a container forbids the call or has an overlay.</summary>
    private static long CountPages(SafeFileHandle file, long position, int lengthBytes)
    {
        // struct cachestat_range, and struct cachestat, which begins with nr_cache.
        var range = stackalloc long[] { position, lengthBytes };
        var counts = stackalloc long[5];
        return CanCount && SystemCall(SYS_cachestat, file, range, counts, 0) == 0 ? counts[0] : 0;
    }

    [LibraryImport("libc", EntryPoint = "preadv2", SetLastError = true)]
    private static partial nint ReadVector(SafeFileHandle file, Libc.IoVector* vectors, int count, long position, int flags);

    [LibraryImport("libc", EntryPoint = "syscall")]
    private static partial nint SystemCall(nint number, SafeFileHandle file, long* range, long* counts, nint flags);
}
