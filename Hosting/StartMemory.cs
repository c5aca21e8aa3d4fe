using System.Runtime.InteropServices;

namespace Hosting;

/// <summary>Gives memory that only the start of a process needed back to the system. An idle process would otherwise keep it, because it never has to collect garbage.</summary>
public static partial class StartMemory
{
    /// <summary>A collection takes about a millisecond for each megabyte, and clients may be connected already. So a larger heap is left to the collector.</summary>
    private const long MaxHeapBytes = 32 * 1024 * 1024;

    /// <summary>After the start, the parts still connect to each other, and the runtime compiles their code.</summary>
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(3);

    /// <summary>Call this when the start is complete. Three seconds later, the process stops once for some milliseconds. Disposing the timer cancels that.</summary>
    public static ITimer ReleaseSoon(Clock clock) => clock.Provider.CreateTimer(static _ => Release(), state: null, Delay, Timeout.InfiniteTimeSpan);

    private static void Release()
    {
        if (GC.GetTotalMemory(forceFullCollection: false) <= MaxHeapBytes)
        {
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive, blocking: true, compacting: true);
        }

        try
        {
            // The compiler's working memory comes from the C library.
            _ = OperatingSystem.IsLinux() ? Trim(keptBytes: 0) : 0;
        }
        catch (EntryPointNotFoundException)
        {
            // Only glibc has this function.
        }
    }

    [LibraryImport("libc", EntryPoint = "malloc_trim")]
    private static partial int Trim(nuint keptBytes);
}
