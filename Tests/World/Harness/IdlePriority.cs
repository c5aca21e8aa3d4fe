using System.Globalization;
using System.Runtime.InteropServices;

namespace Tests.World.Harness;

/// <summary>
/// Until it is disposed, the test's own process uses only the first processor, and only while no other process needs it, as if its clients ran on another machine.
/// The priority alone is not enough: a thread that opens thousands of connections still delays other threads on its processor. This also slows down other tests in the
/// process, and programs that they start. Higher priorities for the servers would not do: the kernel's threads for the disk would wait for them.
/// </summary>
internal sealed partial class IdlePriority : IDisposable
{
    private const int Usual = 0;
    private const int Idle = 5;
    private const ulong FirstProcessor = 1;
    private const ulong AllProcessors = ulong.MaxValue;

    /// <summary>Changes nothing on other systems than Linux.</summary>
    public IdlePriority() => SetAll(Idle, FirstProcessor);

    /// <summary>Only a privileged process gets its usual priority back.</summary>
    public void Dispose() => SetAll(Usual, AllProcessors);

    /// <summary>Each thread has its own policy and processors. New threads inherit them from the thread that starts them.</summary>
    private static void SetAll(int policy, ulong processors)
    {
        foreach (var folder in OperatingSystem.IsLinux() ? Directory.GetDirectories("/proc/self/task") : [])
        {
            // A thread may have ended since it was listed.
            var thread = int.Parse(Path.GetFileName(folder), CultureInfo.InvariantCulture);
            _ = SetPolicy(thread, policy, priority: 0);
            _ = SetProcessors(thread, sizeof(ulong), processors);
        }
    }

    [LibraryImport("libc", EntryPoint = "sched_setscheduler")]
    private static partial int SetPolicy(int thread, int policy, in int priority);

    [LibraryImport("libc", EntryPoint = "sched_setaffinity")]
    private static partial int SetProcessors(int thread, nint maskBytes, in ulong mask);
}
