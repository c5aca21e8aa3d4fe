using Kernel;
using Protocol.Transport.Sockets.Linux;

namespace Protocol.Transport;

/// <summary>Measures the machine, and has the size of the threads that all parts of the process share.</summary>
public static class ThisProcess
{
    /// <summary>A program may set this before it opens its first connection. The default follows from the machine.</summary>
    public static ProcessSize Size { get => field ??= ProcessSize.Of(Measure()); set; }

    /// <summary>The runtime applies the limits of a container: its processors, and by default 75 % of its memory.</summary>
    public static MachineSize Measure()
    {
        var (memory, assumed) = (GC.GetGCMemoryInfo().TotalAvailableMemoryBytes, ProcessSize.Small.Machine);
        var files = OperatingSystem.IsLinux() && Environment.Is64BitProcess ? DescriptorTable.Limit : assumed.OpenFiles;
        return new(Environment.ProcessorCount, memory > 0 ? memory : assumed.MemoryBytes, files);
    }
}
