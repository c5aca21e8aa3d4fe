namespace Protocol.Contracts.Control;

/// <summary>Body of `POST /v1/topics/NAME/delete-records`. It has one of `all`, `beforeOffset` and `beforeMs`.</summary>
public sealed record DeleteRecordsBody
{
    /// <summary>Absent: all partitions.</summary>
    public int? Partition { get; init; }

    /// <summary>Delete all records that the partitions have now.</summary>
    public bool All { get; init; }

    /// <summary>The first offset that stays. It needs <see cref="Partition"/> if there are several.</summary>
    public long? BeforeOffset { get; init; }

    /// <summary>The first record with this time or a later one stays, with all after it. In milliseconds since the Unix epoch.</summary>
    public long? BeforeMs { get; init; }

    /// <summary>Only show what would be deleted.</summary>
    public bool DryRun { get; init; }
}

/// <summary>Answer of `POST /v1/topics/NAME/delete-records`.</summary>
/// <param name="Unfinished">What is not deleted, or not yet in all regions. The status is then 202.</param>
public sealed record RecordDeletion(DeletedRange[] Partitions, string[] Unfinished);

/// <summary>The deleted offsets [From, To) of a partition in its home. Its log starts at To.</summary>
public sealed record DeletedRange(string Topic, int Partition, long From, long To);

/// <summary>Answer of `GET /v1/topics/NAME/settings` and `GET /v1/brokers/ID/settings`.</summary>
public sealed record SettingList(string Region, SettingResource[] Settings);

/// <summary>A setting with the value that applies.</summary>
/// <param name="Value">Absent if it has none, or is secret.</param>
/// <param name="Source">Where it is set: topic, broker, cluster, file (the broker's configuration), default, or unknown.</param>
public sealed record SettingResource(string Name, string? Value, string Source, bool IsSecret);
