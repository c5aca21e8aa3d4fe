namespace SchemaRegistry.Service.Log;

/// <summary>
/// The log of one tenant's registry: where it is durable and in which order things happened. Several instances may share it; each reads what
/// all wrote. Used by one <see cref="State.TenantRegistry"/>, which reads and appends at the same time.
/// </summary>
public interface ISchemaLog : IAsyncDisposable
{
    /// <summary>Finds the log, or makes it. Throws <see cref="IOException"/> when it cannot be reached; the caller tries again.</summary>
    Task<SchemaLogBounds> OpenAsync(CancellationToken cancel);

    /// <summary>
    /// Appends records as one batch, all or none, and gives the offset of the first once they are durable. Each record carries the offset that
    /// it was meant for, beginning with the expected one: when another instance was faster, it lies elsewhere and every reader ignores it.
    /// Throws <see cref="SchemaTooLargeException"/> when the batch exceeds what the log takes; <see cref="IOException"/> when nobody knows whether
    /// it was written.
    /// </summary>
    Task<long> AppendAsync(IReadOnlyList<SchemaLogEntry> entries, long expectedOffset, CancellationToken cancel);

    /// <summary>
    /// Reads from an offset, and waits briefly if there are no new records. Throws <see cref="IOException"/> if the log cannot be read now, or if the offset is before
    /// the log's start, and <see cref="SchemaLogLostException"/> if the offset is beyond the log's end.
    /// </summary>
    Task<SchemaLogPage> ReadAsync(long offset, CancellationToken cancel);

    /// <summary>
    /// Reads as <see cref="ReadAsync"/> does, but also throws <see cref="SchemaLogLostException"/> if the log no longer has the record before the position. After a
    /// truncation, the log may have grown to the same length again. Only a log with leader epochs can tell.
    /// </summary>
    Task<SchemaLogPage> ContinueAsync(SchemaLogPosition position, CancellationToken cancel) => ReadAsync(position.Next, cancel);

    /// <summary>Throws what <see cref="ContinueAsync"/> would, without waiting for new records.</summary>
    Task VerifyAsync(SchemaLogPosition position, CancellationToken cancel) => Task.CompletedTask;
}

/// <summary>How far a reader has come.</summary>
/// <param name="Next">The next offset to read.</param>
/// <param name="LastEpoch">The leader epoch of the record before it; -1 if it is unknown.</param>
public readonly record struct SchemaLogPosition(long Next, int LastEpoch);

/// <summary>What a log is.</summary>
/// <param name="Identity">Another one after the log was deleted and made again.</param>
/// <param name="Start">Offset of the first record. It rises when records are deleted from the log.</param>
/// <param name="End">Offset of the next record.</param>
public readonly record struct SchemaLogBounds(Guid Identity, long Start, long End)
{
    /// <summary>
    /// The log does not exist yet: the first append creates it. Until then, a read waits. When the read returns, this or another instance has created the log, which must
    /// then be opened again.
    /// </summary>
    public static SchemaLogBounds NoLog => default;
}

/// <summary>What is appended.</summary>
/// <param name="Value">Null deletes the key.</param>
/// <param name="TimestampMs">The record's timestamp: the current time, because clusters may refuse old timestamps (message.timestamp.before.max.ms).</param>
/// <param name="OriginalMs">When the content was first written. Readers get it as the record's time. Null for new content.</param>
public readonly record struct SchemaLogEntry(byte[] Key, byte[]? Value, long TimestampMs, long? OriginalMs = null);

/// <summary>What is read.</summary>
/// <param name="TimestampMs">When the content was first written.</param>
/// <param name="MeantFor">The offset that its writer expected; null when it expected none (records of other registries).</param>
public readonly record struct SchemaLogRecord(long Offset, byte[] Key, byte[]? Value, long TimestampMs, long? MeantFor)
{
    /// <summary>Its writer had seen all that came before, so what it decided holds.</summary>
    public bool IsValid => MeantFor is null || MeantFor == Offset;
}

/// <summary>A part of the log.</summary>
/// <param name="Next">Where to read on. Offsets have gaps after compaction.</param>
/// <param name="End">Offset of the next record to be written, as far as known.</param>
public readonly record struct SchemaLogPage(IReadOnlyList<SchemaLogRecord> Records, long Next, long End)
{
    /// <summary>The leader epoch of the record before <see cref="Next"/>; -1 if this page does not show it.</summary>
    public int LastEpoch { get; init; } = -1;
}

/// <summary>The records do not fit the log's largest batch.</summary>
internal sealed class SchemaTooLargeException(string message) : Exception(message);

/// <summary>The log was cut, or deleted and made again: what was read of it is worth nothing.</summary>
internal sealed class SchemaLogLostException(string message) : Exception(message);
