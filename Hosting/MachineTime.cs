using System.Runtime.InteropServices;

namespace Hosting;

/// <summary>
/// The system's time, with timestamps that continue while the machine is suspended. Those of .NET stop then, except on Windows, so a lease
/// would outlast the failover of its topics. To the process, a suspension is thus the same as being frozen.
/// </summary>
internal sealed partial class MachineTime : TimeProvider
{
    private const long NanosecondsPerSecond = 1_000_000_000;
    private const int LinuxBootTime = 7;
    private const int MacMonotonicRaw = 4;

    private readonly int _clockId;

    private MachineTime(int clockId) => _clockId = clockId;

    public override long TimestampFrequency => NanosecondsPerSecond;

    public static TimeProvider Create() =>
        OperatingSystem.IsLinux() ? new MachineTime(LinuxBootTime) : OperatingSystem.IsMacOS() ? new MachineTime(MacMonotonicRaw) : System;

    public override long GetTimestamp() => GetTime(_clockId, out var time) == 0
        ? (time.Seconds * NanosecondsPerSecond) + time.Nanoseconds
        : throw new PlatformNotSupportedException($"the system has no clock {_clockId}");

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    [SuppressGCTransition]
    private static partial int GetTime(int clockId, out TimeSpec time);

    [StructLayout(LayoutKind.Sequential)]
    private readonly record struct TimeSpec(nint Seconds, nint Nanoseconds);
}
