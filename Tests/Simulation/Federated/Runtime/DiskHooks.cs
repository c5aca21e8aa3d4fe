using System.Runtime.CompilerServices;
using Hosting.Durability;
using Microsoft.Win32.SafeHandles;
using Protocol.Transport.Files;

namespace Tests.Simulation.Federated.Runtime;

/// <summary>Virtual processes have real files. A kill keeps all that was written, so nothing needs a sync.</summary>
internal static class DiskHooks
{
    /// <summary>Is in the path of each file of a run.</summary>
    public const string FolderPrefix = "simulated-federation-";

    /// <summary>The age of a file counts in virtual time.</summary>
    [Hook(typeof(Disk), nameof(Disk.SyncData))]
    public static void SyncData(SafeFileHandle file, string path) => File.SetLastWriteTimeUtc(file, DateTime.UtcNow);

    [Hook(typeof(Disk), nameof(Disk.SyncDirectory))]
    public static void SyncDirectory(string path)
    {
    }

    [Hook(typeof(Disk), nameof(Disk.SyncFileSystem))]
    public static void SyncFileSystem(string path)
    {
    }

    /// <summary>A run must not depend on the real page cache. Closed files and released indexes still make reads cold.</summary>
    [Hook(typeof(PageCache), nameof(PageCache.TryRead))]
    public static int TryRead(SafeFileHandle file, Span<byte> destination, long position) => 0;

    /// <inheritdoc cref="ThreadHooks.RunLongWork"/>
    [Hook(typeof(DiskReads), "Start")]
    public static Task StartRead(string tenant, Task task)
    {
        task.Start(TaskScheduler.Default);
        return task;
    }

    /// <summary>A killed process gives up its files and their locks.</summary>
    [Hook(typeof(SafeFileHandle), ".ctor", OnlyObserves = true)]
    public static void Open(SafeFileHandle file, bool ownsHandle) => Scheduler.Current.Process.Killed += () =>
    {
        if (PathOf(file)?.Contains(FolderPrefix, StringComparison.Ordinal) == true)
        {
            file.Dispose();
        }
    };

    [UnsafeAccessor(UnsafeAccessorKind.Method, Name = "get_Path")]
    private static extern string? PathOf(SafeFileHandle file);
}
