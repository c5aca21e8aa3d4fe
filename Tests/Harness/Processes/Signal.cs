using System.Diagnostics;
using System.Runtime.InteropServices;
using Xunit;

namespace Tests.Harness;

/// <summary>Signals to processes that a test started. By the system's call: a machine with the SDK alone may have no program that sends them.</summary>
internal static partial class Signal
{
    private const int Term = 15;
    private static readonly int Continue = OperatingSystem.IsMacOS() ? 19 : 18;
    private static readonly int Stop = OperatingSystem.IsMacOS() ? 17 : 19;

    /// <summary>SIGTERM, as Ctrl+C does.</summary>
    public static void End(Process process) => Send(process.Id, Term);

    /// <summary>SIGSTOP: the process does nothing more until it gets SIGCONT.</summary>
    public static void Freeze(Process process) => Send(process.Id, Stop);

    /// <inheritdoc cref="Freeze(Process)"/>
    public static void Freeze(int process) => Send(process, Stop);

    /// <summary>SIGCONT: a frozen process goes on.</summary>
    public static void Thaw(Process process) => Send(process.Id, Continue);

    /// <inheritdoc cref="Thaw(Process)"/>
    public static void Thaw(int process) => Send(process, Continue);

    private static void Send(int process, int signal) => Assert.True(Kill(process, signal) == 0, $"signal {signal} could not be sent to process {process}");

    [LibraryImport("libc", EntryPoint = "kill")]
    private static partial int Kill(int process, int signal);
}
