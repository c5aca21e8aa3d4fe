namespace Federation.Cli.Records;

/// <summary>A header of a record. A name can occur several times.</summary>
internal sealed record RecordHeader(string Name, byte[]? Value);

/// <summary>A record that was read, or is to be written. A null key or value differs from an empty one.</summary>
internal sealed record TopicRecord(byte[]? Key, byte[]? Value)
{
    /// <summary>Null: the key chooses it.</summary>
    public int? Partition { get; init; }

    /// <summary>Null if the record is not stored yet.</summary>
    public long? Offset { get; init; }

    /// <summary>Milliseconds since 1970. Null: the time at which it is written.</summary>
    public long? Timestamp { get; init; }

    public IReadOnlyList<RecordHeader> Headers { get; init; } = [];

    /// <summary>The size of the key, the value and the headers.</summary>
    public long Bytes => (Key?.LongLength ?? 0) + (Value?.LongLength ?? 0)
        + Headers.Sum(static one => one.Name.Length + (one.Value?.LongLength ?? 0));
}
