using Broker.Node.Journaling;
using Broker.Node.Storage;

namespace Broker.Node.Partitions;

/// <summary>The objects that all partitions of a table share.</summary>
internal sealed record PartitionServices(
    PartitionTableOptions Options, IStorage Storage, OpenFiles OpenFiles, LogDirectory Directory, FlushQueue Flushes, StorageMetrics Metrics)
{
    /// <summary>A restart reads this much in about 0.1 s. Even at a disk's full speed, the limit is reached only a few times per second.</summary>
    private const long MaxRestartDebtBytes = 256 * 1024 * 1024;

    /// <summary>The bytes that a restart after a crash would have to check.</summary>
    public RestartDebt Debt { get; } = new(MaxRestartDebtBytes);

    /// <summary>Makes small appends to many logs durable with one sync.</summary>
    public Journal Journal { get; } = new(Storage, Options, OpenFiles.Capacity);

    /// <summary>Whether the disk takes appends.</summary>
    public AppendRefusals Refusals { get; } = new(Options.LogDirectory, Options.Logger);

    /// <summary>The part of the disk that clients' records do not get.</summary>
    public DiskReserve Reserve { get; } = new(Storage, Options.LogDirectory);

    /// <summary>Until when the broker accepts writes for topics that need a lease.</summary>
    public BrokerLease Lease { get; } = new(Options.Clock);

    /// <summary>The clock by which records and producers expire.</summary>
    public ExpiryClock ExpiryClock { get; } = new(Options.Clock, Options.Logger, new(Storage, Directory.Path));

    /// <summary>The removed records that may have been acknowledged.</summary>
    public KeptRecords Kept { get; } = new(Storage, Directory.Path);

    /// <summary>Opens the folders of logs.</summary>
    public LogOpening Opening { get; } = new(Storage, OpenFiles, Options.Logger);

    /// <summary>Whether a record is committed only when it is on disk. Otherwise it is committed as soon as the operating system has it.</summary>
    public bool CommitsWhenDurable => Options.Flush == FlushMode.Batch;

    /// <summary>Milliseconds since the Unix epoch.</summary>
    public long WallMs => Options.Clock.WallMs;
}
