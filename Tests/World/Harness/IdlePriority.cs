using System.Globalization;
using System.Runtime.InteropServices;

namespace Tests.World.Harness;

/// <summary>
/// Until it is disposed, the test's own process uses the processors only while no other process needs them, as if its clients ran on another machine. This also slows
/// down other tests in the process, and programs that they start. Higher priorities for the servers would not do: the kernel's threads for the disk would wait for them.
/// </summary>
internal sealed partial class IdlePriority : IDisposable
{
    private const int Usual = 0;
    private const int Idle = 5;

    /// <summary>Changes nothing on other systems than Linux.</summary>
    public IdlePriority() => SetAll(Idle);

    /// <summary>Only a privileged process gets its usual priority back.</summary>
    public void Dispose() => SetAll(Usual);

    /// <summary>Each thread has a policy of its own. New threads inherit it from the thread that starts them.</summary>
    private static void SetAll(int policy)
    {
        foreach (var folder in OperatingSystem.IsLinux() ? Directory.GetDirectories("/proc/self/task") : [])
        {
            // A thread may have ended since it was listed.
            _ = SetPolicy(int.Parse(Path.GetFileName(folder), CultureInfo.InvariantCulture), policy, priority: 0);
        }
    }

    [LibraryImport("libc", EntryPoint = "sched_setscheduler")]
    private static partial int SetPolicy(int thread, int policy, in int priority);
}
