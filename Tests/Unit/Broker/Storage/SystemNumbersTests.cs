using System.Globalization;
using System.Reflection;
using System.Runtime.InteropServices;
using Broker.Node;
using Hosting.Durability;
using Protocol.Transport;

namespace Tests.Unit.Storage;

/// <summary>
/// Compares the constants and function names of our system calls with the operating systems' own headers. The test fails if the code has a constant that the
/// table lacks.
/// </summary>
public class SystemNumbersTests
{
    /// <summary>In octal, as the headers have them: include/uapi/asm-generic/fcntl.h, arch/arm64/include/uapi/asm/fcntl.h, bsd/sys/fcntl.h and errno.h.</summary>
    [Theory]
    [InlineData("linux", Architecture.X64, "00200000", "02000000", 11, 122, 0)]
    [InlineData("linux", Architecture.Arm64, "00040000", "02000000", 11, 122, 0)]
    [InlineData("linux", Architecture.Arm, "00040000", "02000000", 11, 122, 0)]
    [InlineData("linux", Architecture.Ppc64le, "00040000", "02000000", 11, 122, 0)]
    [InlineData("linux", Architecture.RiscV64, "00200000", "02000000", 11, 122, 0)]
    [InlineData("linux", Architecture.LoongArch64, "00200000", "02000000", 11, 122, 0)]
    [InlineData("linux", Architecture.S390x, "00200000", "02000000", 11, 122, 0)]
    [InlineData("macos", Architecture.Arm64, "04000000", "100000000", 35, 69, 51)]
    [InlineData("macos", Architecture.X64, "04000000", "100000000", 35, 69, 51)]
    public void Files_and_folders(string system, Architecture processor, string directory, string closeOnExec, int wouldBlock, int quota, int fullSync)
    {
        var numbers = SystemNumbers.Of(system == "macos", processor);
        Assert.Equal((Convert.ToInt32(directory, 8), Convert.ToInt32(closeOnExec, 8)), (numbers.OpenDirectory, numbers.OpenCloseOnExec));
        Assert.Equal((wouldBlock, quota, fullSync), (numbers.WouldBlock, numbers.QuotaExceeded, numbers.FullSync));
    }

    /// <summary>The transport's constants, which it uses only on Linux. x86-64 and arm64 both take them from include/uapi/asm-generic.</summary>
    private static readonly Dictionary<string, int> Linux = new()
    {
        ["EINTR"] = 4, ["EAGAIN"] = 11, ["ENOMEM"] = 12, ["EINVAL"] = 22, ["ENFILE"] = 23, ["EMFILE"] = 24, ["ENOSYS"] = 38, ["ENETUNREACH"] = 101, ["ENOBUFS"] = 105,
        ["ETIMEDOUT"] = 110, ["ECONNREFUSED"] = 111, ["EHOSTUNREACH"] = 113, ["EINPROGRESS"] = 115,
        ["CloseOnExec"] = Convert.ToInt32("02000000", 8), ["NonBlocking"] = Convert.ToInt32("00004000", 8),
        ["F_DUPFD_CLOEXEC"] = 1030, ["RLIMIT_NOFILE"] = 7,
        ["SOCK_STREAM"] = 1, ["AF_INET"] = 2, ["AF_INET6"] = 10, ["IPPROTO_TCP"] = 6, ["TCP_NODELAY"] = 1, ["TCP_INFO"] = 11,
        ["SOL_SOCKET"] = 1, ["SO_ERROR"] = 4, ["SO_KEEPALIVE"] = 9,
        ["MSG_PEEK"] = 0x2, ["MSG_NOSIGNAL"] = 0x4000, ["MSG_MORE"] = 0x8000, ["SIGPIPE"] = 13,
    };

    [Fact]
    public void Sockets_on_Linux()
    {
        var constants = typeof(FrameServer).Assembly.GetType("Protocol.Transport.Sockets.Linux.Libc", throwOnError: true)!
            .GetFields(BindingFlags.Static | BindingFlags.NonPublic | BindingFlags.Public).Where(field => field.IsLiteral)
            .ToDictionary(field => field.Name, field => Convert.ToInt32(field.GetRawConstantValue(), CultureInfo.InvariantCulture));
        Assert.Equal(Linux.OrderBy(pair => pair.Key), constants.OrderBy(pair => pair.Key));
    }

    /// <summary>The C functions that we call. Both musl 1.2.5 and glibc export them. Since 1.2.4, musl has no names that end with 64.</summary>
    private static readonly HashSet<string> InBothLibraries =
    [
        "accept4", "clock_gettime", "close", "connect", "epoll_create1", "epoll_ctl", "epoll_wait", "eventfd", "fcntl",
        "fdatasync", "flock", "fsync", "getrlimit", "getsockname", "getsockopt", "open",
        "readv", "recv", "send", "sendfile", "sendmsg", "setsockopt", "signal", "socket", "sync", "syncfs", "write",
        "execv", "preadv2", "setenv", "syscall",
    ];

    [Fact]
    public void Calls_have_names_that_every_C_library_exports()
    {
        var names = new[] { typeof(FrameServer), typeof(Disk), typeof(BrokerNode) }.SelectMany(type => type.Assembly.GetTypes())
            .SelectMany(type => type.GetMethods(BindingFlags.Static | BindingFlags.NonPublic | BindingFlags.Public | BindingFlags.DeclaredOnly))
            .Select(method => method.GetCustomAttribute<DllImportAttribute>()).Where(import => import?.Value == "libc").Select(import => import!.EntryPoint!).Distinct().ToList();
        Assert.Equal(InBothLibraries.Order(StringComparer.Ordinal), names.Order(StringComparer.Ordinal));
        if (OperatingSystem.IsLinux())
        {
            var library = NativeLibrary.Load("libc", typeof(Disk).Assembly, null);
            Assert.All(names, name => Assert.True(NativeLibrary.TryGetExport(library, name, out _), $"this machine's C library does not export {name}"));
        }
    }

    /// <summary>Makes system calls on this machine with the constants.</summary>
    [Fact]
    public void Folders_are_synced_and_files_are_not_taken_for_folders()
    {
        var folder = Directory.CreateTempSubdirectory("federation-numbers-").FullName;
        try
        {
            Disk.SyncDirectory(folder);
            Disk.SyncFileSystem(folder);
            var file = Path.Combine(folder, "file");
            Disk.ReplaceFile(file, [1, 2, 3]);
            if (!OperatingSystem.IsWindows())
            {
                const int NotADirectory = 20;
                Assert.Equal(NotADirectory, Assert.Throws<IOException>(() => Disk.SyncDirectory(file)).HResult);
            }
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
