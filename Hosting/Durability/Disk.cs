using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Hosting.Durability;

/// <summary>
/// The system calls that .NET 10 has no honest version of: its own flushes swallow EIO, and a directory cannot be synced at all. Every error
/// becomes an <see cref="IOException"/> that names the call and the errno.
/// </summary>
public static partial class Disk
{
    private const int Interrupted = 4; // EINTR, the same on Linux and macOS.
    private const int ReadOnly = 0;
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private static readonly SystemNumbers Numbers = SystemNumbers.Current;

    /// <summary>
    /// fdatasync: makes the content and the length durable, but not the timestamps. On macOS this is F_FULLFSYNC, because fsync leaves the data in the drive's
    /// cache there.
    /// </summary>
    public static void SyncData(SafeFileHandle file, string path)
    {
        if (OperatingSystem.IsWindows())
        {
            Check(FlushFileBuffers(file) ? 0 : -1, "FlushFileBuffers", path);
            return;
        }

        int result;
        do
        {
            result = Numbers.FullSync != 0 ? FullSync(file) : FDataSync(file);
        }
        while (result < 0 && Marshal.GetLastPInvokeError() == Interrupted);
        Check(result, Numbers.FullSync != 0 ? "fsync" : "fdatasync", path);
    }

    /// <summary>fsync of a folder: the names in it.</summary>
    public static void SyncDirectory(string path)
    {
        if (OperatingSystem.IsWindows())
        {
            return; // Windows journals names by itself and has no call for it.
        }

        using var handle = OpenDirectory(path);
        int result;
        do
        {
            result = Numbers.FullSync != 0 ? FullSync(handle) : FSync(handle);
        }
        while (result < 0 && Marshal.GetLastPInvokeError() == Interrupted);
        Check(result, "fsync", path);
    }

    /// <summary>syncfs: everything of the file system that holds a folder. Before Linux 5.8 it reports no errors.</summary>
    public static void SyncFileSystem(string path)
    {
        if (OperatingSystem.IsLinux())
        {
            using var handle = OpenDirectory(path);
            Check(SyncFs(handle), "syncfs", path);
        }
        else if (!OperatingSystem.IsWindows())
        {
            // The first call writes everything to the drive, the second makes the drive store it.
            Sync();
            SyncDirectory(path);
        }
    }

    /// <summary>Lets only the file's owner read and write it. On Windows, the folder's permissions apply.</summary>
    public static void AllowOnlyOwner(SafeFileHandle file)
    {
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(file, OwnerOnly);
        }
    }

    /// <summary>Replaces a file as a whole: after a power cut it has the old content or the new one. Throws <see cref="IOException"/>.</summary>
    /// <param name="isSecret">Only the file's owner can read it, from its first byte on. On Windows, the folder's permissions apply.</param>
    public static void ReplaceFile(string path, ReadOnlySpan<byte> content, bool isSecret = false)
    {
        using var file = CreateTemporary(path, isSecret, bufferBytes: 0);
        RandomAccess.Write(file.SafeFileHandle, content, 0);
        Replace(path, file);
    }

    /// <summary>The same for content that is too large to be kept in memory.</summary>
    /// <param name="write">Writes the content.</param>
    public static void ReplaceFile(string path, Action<Stream> write)
    {
        using var file = CreateTemporary(path, isSecret: false, bufferBytes: 64 * 1024);
        write(file);
        file.Flush();
        Replace(path, file);
    }

    /// <summary>
    /// Creates a folder, and the missing ones above it, so that they still exist after a power cut. An existing folder is assumed to be durable. If the caller
    /// is not sure of that, it has to call <see cref="SyncDirectory"/> for the folder above. Throws <see cref="IOException"/>.
    /// </summary>
    public static void CreateDirectory(string path)
    {
        var missing = new Stack<string>();
        for (var folder = Path.GetFullPath(path); folder is not null && !Directory.Exists(folder); folder = Path.GetDirectoryName(folder))
        {
            missing.Push(folder);
        }

        Directory.CreateDirectory(path);
        foreach (var folder in missing)
        {
            SyncDirectory(Path.GetDirectoryName(folder)!);
        }
    }

    /// <summary>Whether a file could not be opened because another process has it for itself; else the disk refused it.</summary>
    public static bool IsHeldByAnother(IOException refused)
    {
        const int SharingViolation = unchecked((int)0x80070020);
        return refused.HResult == (OperatingSystem.IsWindows() ? SharingViolation : Numbers.WouldBlock);
    }

    /// <summary>
    /// Whether a call failed because of the state of the machine, so that it may succeed later or on another disk: the disk is full or fails, a quota is
    /// reached, or there are no free file descriptors. False: the path itself is wrong.
    /// </summary>
    public static bool IsOutOfOrder(Exception refused)
    {
        const int DiskFull = unchecked((int)0x80070070);
        return OperatingSystem.IsWindows()
            ? refused.HResult == DiskFull
            : refused is IOException { HResult: 5 or 23 or 24 or 28 } || refused.HResult == Numbers.QuotaExceeded; // EIO, ENFILE, EMFILE, ENOSPC
    }

    private static FileStream CreateTemporary(string path, bool isSecret, int bufferBytes)
    {
        var temporary = path + ".tmp";
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write, BufferSize = bufferBytes };
        if (isSecret && !OperatingSystem.IsWindows())
        {
            // A file that an interrupted call left would keep its permissions.
            File.Delete(temporary);
            (options.Mode, options.UnixCreateMode) = (FileMode.CreateNew, OwnerOnly);
        }

        return new FileStream(temporary, options);
    }

    private static void Replace(string path, FileStream temporary)
    {
        SyncData(temporary.SafeFileHandle, temporary.Name);
        temporary.Dispose();
        File.Move(temporary.Name, path, overwrite: true);
        SyncDirectory(Path.GetDirectoryName(Path.GetFullPath(path))!);
    }

    private static SafeFileHandle OpenDirectory(string path)
    {
        var descriptor = Open(path, ReadOnly | Numbers.OpenDirectory | Numbers.OpenCloseOnExec);
        Check(descriptor, "open", path);
        return new SafeFileHandle(descriptor, ownsHandle: true);
    }

    /// <summary>Uses fsync on file systems that cannot flush the drive's cache. Any other error, above all EIO, is returned.</summary>
    private static int FullSync(SafeFileHandle file)
    {
        var result = FControl(file, Numbers.FullSync);
        return result < 0 && Numbers.NotSupported.Contains(Marshal.GetLastPInvokeError()) ? FSync(file) : result;
    }

    private static void Check(int result, string call, string path)
    {
        if (result < 0)
        {
            var error = Marshal.GetLastPInvokeError();
            throw new IOException($"{call} of {path}: {Marshal.GetPInvokeErrorMessage(error)} (errno {error})", error);
        }
    }

    [LibraryImport("libc", EntryPoint = "fdatasync", SetLastError = true)]
    private static partial int FDataSync(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "fsync", SetLastError = true)]
    private static partial int FSync(SafeFileHandle file);

    // The command takes no third argument. Passing one would differ between processors.
    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    private static partial int FControl(SafeFileHandle file, int command);

    [LibraryImport("libc", EntryPoint = "syncfs", SetLastError = true)]
    private static partial int SyncFs(SafeFileHandle file);

    [LibraryImport("libc", EntryPoint = "sync")]
    private static partial void Sync();

    [LibraryImport("libc", EntryPoint = "open", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Open(string path, int flags);

    [LibraryImport("kernel32", SetLastError = true)]
    [return: MarshalAs(UnmanagedType.Bool)]
    private static partial bool FlushFileBuffers(SafeFileHandle file);
}
