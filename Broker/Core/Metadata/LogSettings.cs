using Broker.Core.Configs;
using Protocol.Wire.Records;

namespace Broker.Core.Metadata;

/// <summary>
/// The effective settings of one topic's logs: the topic's own where it has them, else the broker's defaults. Immutable; swapped whole when
/// a setting changes. Defaults are Apache Kafka 4.3's.
/// What Kafka writes as -1 (no limit) is null here.
/// </summary>
public sealed partial record LogSettings
{
    /// <summary>segment.bytes: a segment is closed before it would exceed this.</summary>
    public int SegmentBytes { get; init; } = 1 << 30;

    /// <summary>segment.ms: a segment is closed this long after its first record's timestamp.</summary>
    public TimeSpan SegmentAge { get; init; } = TimeSpan.FromDays(7);

    /// <summary>segment.index.bytes: an index file's largest size; a segment whose index is full is closed.</summary>
    public int SegmentIndexBytes { get; init; } = 10 * 1024 * 1024;

    /// <summary>index.interval.bytes: log bytes between two index entries.</summary>
    public int IndexIntervalBytes { get; init; } = 4096;

    /// <summary>retention.ms, by the records' timestamps; null: no limit.</summary>
    public TimeSpan? RetentionAge { get; init; } = TimeSpan.FromDays(7);

    /// <summary>retention.bytes per partition; null: no limit.</summary>
    public long? RetentionBytes { get; init; }

    /// <summary>file.delete.delay.ms: how long files of a deleted segment or log stay for those who still read them.</summary>
    public TimeSpan FileDeleteDelay { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>max.message.bytes: the largest batch, header included.</summary>
    public int MaxBatchBytes { get; init; } = Kernel.Limits.DefaultMaxBatchBytes;

    /// <summary>cleanup.policy has delete: retention applies.</summary>
    public bool IsDeleted { get; init; } = true;

    /// <summary>cleanup.policy has compact: every record needs a key, and replaces the older ones with this key.</summary>
    public bool IsCompacted { get; init; }

    /// <summary>delete.retention.ms: how long a tombstone or a marker stays after compaction has removed the records before it.</summary>
    public TimeSpan DeleteRetention { get; init; } = TimeSpan.FromDays(1);

    /// <summary>min.compaction.lag.ms: segments with newer records are not compacted.</summary>
    public TimeSpan MinCompactionLag { get; init; }

    /// <summary>max.compaction.lag.ms: a log with older dirty records is compacted whatever its dirty ratio is; null: no limit.</summary>
    public TimeSpan? MaxCompactionLag { get; init; }

    /// <summary>min.cleanable.dirty.ratio: a log is compacted when this share of it is dirty.</summary>
    public double MinCleanableDirtyRatio { get; init; } = 0.5;

    /// <summary>compression.type: null for producer.</summary>
    public CompressionType? StoredCompression { get; init; }

    /// <summary>message.timestamp.type.</summary>
    public TimestampType TimestampType { get; init; } = TimestampType.CreateTime;

    /// <summary>message.timestamp.before.max.ms; TimeSpan.MaxValue: any age.</summary>
    public TimeSpan TimestampBeforeMax { get; init; } = TimeSpan.MaxValue;

    /// <summary>message.timestamp.after.max.ms (KIP-937).</summary>
    public TimeSpan TimestampAfterMax { get; init; } = TimeSpan.FromHours(1);

    /// <summary>min.insync.replicas: with a smaller ISR, appends with acks=all are refused and the high watermark does not move (KIP-966).</summary>
    public int MinInSyncReplicas { get; init; } = 1;

    /// <summary>
    /// unclean.leader.election.enable: a leader may lack committed records. A replica that was down during the election does not learn of it, and deletes these records
    /// only if this is set.
    /// </summary>
    public bool AllowsUncleanLeader { get; init; }

    /// <summary>leader.replication.throttled.replicas.</summary>
    public ThrottledReplicas ThrottledLeaders { get; init; } = ThrottledReplicas.None;

    /// <summary>follower.replication.throttled.replicas.</summary>
    public ThrottledReplicas ThrottledFollowers { get; init; } = ThrottledReplicas.None;

    /// <summary>producer.id.expiration.ms of the broker.</summary>
    public TimeSpan ProducerExpiration { get; init; } = TimeSpan.FromDays(1);

    /// <summary>Writes are accepted and acknowledged only while the broker has a lease for the topic.</summary>
    public bool NeedsLease { get; init; }

    /// <summary>rpo.max and rpo.regions; null: producers do not wait for other regions.</summary>
    public Rpo? Rpo { get; init; }

    /// <summary>
    /// The first leader epoch after the last failover of the topic's home, which may have lost records; 0 if there was none. Producers can continue after it although
    /// the log lacks some of their records.
    /// </summary>
    public int FailoverEpoch { get; init; }

    /// <summary>Null unless the topic has remote.storage.enable.</summary>
    public RemoteSettings? Remote { get; init; }

    /// <summary>The rules for a produced batch at a moment.</summary>
    public BatchRules RulesFor(long nowMs, short produceVersion) => new()
    {
        NowMs = nowMs,
        MaxBatchBytes = MaxBatchBytes,
        TimestampType = TimestampType,
        TimestampBeforeMax = TimestampBeforeMax,
        TimestampAfterMax = TimestampAfterMax,
        IsCompacted = IsCompacted,
        StoredCompression = StoredCompression,
        ProduceVersion = produceVersion,
    };
}

/// <summary>The settings of a tiered topic.</summary>
/// <param name="Generation">See <see cref="Tiering.RemoteGenerations"/>.</param>
/// <param name="Uploads">False with remote.log.copy.disable.</param>
/// <param name="LocalAge">local.retention.ms; null: no limit.</param>
/// <param name="LocalBytes">local.retention.bytes; null: no limit.</param>
public sealed record RemoteSettings(int Generation, bool Uploads, TimeSpan? LocalAge, long? LocalBytes);
