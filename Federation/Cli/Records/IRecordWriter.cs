using Federation.Cli.Records.Input;

namespace Federation.Cli.Records;

/// <summary>Writes records, and counts which of them are stored. After the first failure it accepts no more. Thread-safe.</summary>
internal interface IRecordWriter : IDisposable
{
    /// <summary>Completes when a record has failed.</summary>
    Task Failed { get; }

    long Written { get; }

    /// <summary>Sends a record. Waits while many are not acknowledged. False if this writer accepts no more.</summary>
    bool Write(TopicRecord record, InputPlace place);

    /// <summary>Accepts no more records, and waits for the answers. After Ctrl+C, it waits only a moment.</summary>
    /// <returns>What is written, and the error of the first record that is not.</returns>
    (WriteReport Report, CliException? Failure) Finish(CancellationToken cancel);
}

/// <summary>The counts of a writer. Only <see cref="Written"/> is thread-safe.</summary>
internal sealed class WriteTally
{
    private readonly SortedDictionary<int, WrittenPartition> _partitions = [];
    private long _written;
    private long _lastWritten;

    public long Sent { get; set; }

    public long Refused { get; set; }

    public long Written => Interlocked.Read(ref _written);

    public void Add(InputPlace place, int partition, long offset)
    {
        _partitions[partition] = _partitions.TryGetValue(partition, out var known)
            ? known with { Records = known.Records + 1, LastOffset = offset }
            : new(partition, 1, offset, offset);
        _lastWritten = Math.Max(_lastWritten, place.Number);
        Interlocked.Increment(ref _written);
    }

    public WriteReport Report(string topic, InputPlace? firstFailure) =>
        new(topic, Written, Refused, Sent - Written - Refused, [.. _partitions.Values]) { FirstFailure = firstFailure,
            LastWritten = _lastWritten };
}
