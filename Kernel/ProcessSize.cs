using System.Globalization;

namespace Kernel;

/// <summary>What a process may use of its machine or container.</summary>
/// <param name="OpenFiles">The limit of open files.</param>
public readonly record struct MachineSize(int Processors, long MemoryBytes, int OpenFiles);

/// <summary>
/// The threads, files and heaps of a process. <see cref="Of"/> computes them from its machine, and settings override them.
/// docs/reference/process-size.md describes both. <see cref="Limits"/> has the bounds on input, which do not depend on the machine.
/// </summary>
public sealed record ProcessSize
{
    private const long MiB = 1024 * 1024;
    private const long GiB = 1024 * MiB;

    private ProcessSize()
    {
    }

    /// <summary>The size of the brokers of `fed up`, on any machine.</summary>
    public static ProcessSize Small { get; } = Of(new(Processors: 2, 3 * GiB, OpenFiles: 8192));

    /// <summary>What the sizes were computed from.</summary>
    public MachineSize Machine { get; private init; }

    /// <summary>The threads that serve connections.</summary>
    public int EventLoops { get; init; }

    /// <summary>The syncs that may run at once. A thread starts only when logs wait for it.</summary>
    public int FlushThreads { get; init; }

    /// <summary>The threads for reads that have to wait for the disk.</summary>
    public int ReadThreads { get; init; }

    /// <summary>The connections of a follower to each leader.</summary>
    public int ReplicaFetchers { get; init; }

    /// <summary>The logs that are compacted at once.</summary>
    public int CleanerThreads { get; init; }

    /// <summary>The large uploads and repairs of tiered storage that run at once. Each has a whole remote segment in memory.</summary>
    public int Uploads { get; init; }

    /// <summary>The segment files that a broker keeps open.</summary>
    public int OpenSegments { get; init; }

    /// <summary>The fetch sessions of consumers. Those of followers and links do not count.</summary>
    public int FetchSessions { get; init; }

    /// <summary>Into how many parts, each with its own lock, a broker divides its timers and its fetch sessions.</summary>
    public int Shards { get; private init; }

    /// <summary>The heaps of the garbage collector, which are collected in parallel.</summary>
    public int Heaps { get; init; }

    /// <summary>The sizes for a machine.</summary>
    public static ProcessSize Of(MachineSize machine)
    {
        // A container without a limit of processors sees all those of its node. Its memory then says more about its share.
        var processors = Math.Min(machine.Processors, machine.MemoryBytes / (256 * MiB));
        return new()
        {
            Machine = machine,
            EventLoops = Within(machine.Processors, 1, 1024),
            FlushThreads = Within(2 * processors, 4, 64),
            ReadThreads = Within(2 * processors, 8, 64),
            ReplicaFetchers = Within(processors / 4, 1, 8),
            CleanerThreads = Within(processors / 8, 1, 8),
            Uploads = Within(machine.MemoryBytes / 16 / Limits.MaxRemoteSegmentBytes, 1, 32),
            OpenSegments = Within(machine.OpenFiles / 4, 16, 262_144),
            FetchSessions = Limits.MaxFetchSessions * Within(machine.MemoryBytes / (4 * GiB), 1, 32),
            Shards = Within(processors / 2, 1, 16),
            Heaps = Within(processors / 4, 1, 32),
        };
    }

    /// <summary>Applies Kafka's broker properties. A value outside of a setting's range counts as the nearest one inside.</summary>
    /// <param name="find">Returns the value of a property; null if it is not set.</param>
    public ProcessSize WithProperties(Func<string, string?> find) => SizeSetting.OfKafka.Aggregate(this, (size, setting) =>
        long.TryParse(find(setting.Name), CultureInfo.InvariantCulture, out var value)
            ? setting.Set(size, Within(value, setting.Min, setting.Max(Machine)))
            : size);

    /// <summary>The machine and all sizes, with the names of their settings.</summary>
    public override string ToString() =>
        $"{Machine.Processors} processors, {Machine.MemoryBytes / MiB} MiB and {Machine.OpenFiles} open files: "
        + string.Join(", ", SizeSetting.All.Select(setting => $"{setting.Name}={setting.Get(this)}"));

    private static int Within(long value, int min, int max) => (int)Math.Clamp(value, min, max);
}
