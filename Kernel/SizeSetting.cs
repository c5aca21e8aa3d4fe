namespace Kernel;

/// <summary>A setting that overrides one number of a <see cref="ProcessSize"/>.</summary>
/// <param name="Max">Returns the largest value on a machine.</param>
public sealed record SizeSetting(
    string Name, int Min, Func<MachineSize, int> Max, Func<ProcessSize, int> Get, Func<ProcessSize, int, ProcessSize> Set)
{
    /// <summary>The broker property for <see cref="ProcessSize.Uploads"/>.</summary>
    public const string Uploads = "remote.log.manager.copier.thread.pool.size";

    /// <summary>The settings in the section `size`. Kafka has none with the same meaning.</summary>
    public static IReadOnlyList<SizeSetting> Own { get; } =
    [
        new("event-loops", 1, _ => 1024, size => size.EventLoops, (size, count) => size with { EventLoops = count }),
        new("flush-threads", 1, _ => 1024, size => size.FlushThreads, (size, count) => size with { FlushThreads = count }),
        new("read-threads", 2, _ => 1024, size => size.ReadThreads, (size, count) => size with { ReadThreads = count }),
        new("open-segments", 16, MaxOpenSegments, size => size.OpenSegments, (size, count) => size with { OpenSegments = count }),
        new("heaps", 1, machine => machine.Processors, size => size.Heaps, (size, count) => size with { Heaps = count }),
    ];

    /// <summary>The broker properties.</summary>
    public static IReadOnlyList<SizeSetting> OfKafka { get; } =
    [
        new("num.replica.fetchers", 1, _ => 64, size => size.ReplicaFetchers, (size, count) => size with { ReplicaFetchers = count }),
        new("log.cleaner.threads", 1, _ => 64, size => size.CleanerThreads, (size, count) => size with { CleanerThreads = count }),
        new(Uploads, 1, MaxUploads, size => size.Uploads, (size, count) => size with { Uploads = count }),
        new("max.incremental.fetch.session.cache.slots", 0, _ => int.MaxValue,
            size => size.FetchSessions, (size, count) => size with { FetchSessions = count }),
    ];

    /// <summary>Both kinds.</summary>
    public static IReadOnlyList<SizeSetting> All { get; } = [.. Own, .. OfKafka];

    /// <summary>The other half of the files is for connections.</summary>
    private static int MaxOpenSegments(MachineSize machine) => Math.Max(16, machine.OpenFiles / 2);

    private static int MaxUploads(MachineSize machine) => (int)Math.Clamp(machine.MemoryBytes / 4 / Limits.MaxRemoteSegmentBytes, 1, 1024);
}
