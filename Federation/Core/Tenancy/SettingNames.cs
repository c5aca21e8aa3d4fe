using System.Collections.Frozen;

namespace Federation.Core.Tenancy;

/// <summary>
/// Names of Kafka settings that stand in texts for people. They look like names of topics ("retention.ms" could be topic "ms" of a tenant
/// "retention"), so the ones that are worth reading are listed. Immutable.
/// </summary>
public static class SettingNames
{
    /// <summary>The settings of topics in Federation's brokers and in Apache Kafka 3 and 4.</summary>
    public static IReadOnlySet<string> OfTopics { get; } = new[]
    {
        "cleanup.policy", "compression.gzip.level", "compression.lz4.level", "compression.type", "compression.zstd.level", "delete.retention.ms",
        "errors.deadletterqueue.group.enable",
        "file.delete.delay.ms", "flush.messages", "flush.ms", "follower.replication.throttled.replicas", "index.interval.bytes",
        "leader.replication.throttled.replicas", "local.retention.bytes", "local.retention.ms", "max.compaction.lag.ms", "max.message.bytes",
        "message.timestamp.after.max.ms", "message.timestamp.before.max.ms", "message.timestamp.type", "min.cleanable.dirty.ratio",
        "min.compaction.lag.ms", "min.insync.replicas", "remote.log.copy.disable", "remote.log.delete.on.disable", "remote.storage.enable",
        "retention.bytes", "retention.ms", "rpo.max", "rpo.regions", "segment.bytes", "segment.index.bytes", "segment.jitter.ms", "segment.ms",
        "unclean.leader.election.enable", "preallocate", "message.downconversion.enable", "message.format.version", "message.timestamp.difference.max.ms",
    }.ToFrozenSet(StringComparer.Ordinal);

    private static readonly FrozenSet<string> Others = new[]
    {
        // Groups.
        "consumer.heartbeat.interval.ms", "consumer.session.timeout.ms", "share.auto.offset.reset", "share.heartbeat.interval.ms",
        "share.isolation.level", "share.record.lock.duration.ms", "share.session.timeout.ms", "streams.heartbeat.interval.ms",
        "streams.num.standby.replicas", "streams.session.timeout.ms", "consumer.assignment.interval.ms", "share.assignment.interval.ms", "share.delivery.count.limit",
        "share.partition.max.record.locks", "share.renew.acknowledge.enable", "errors.deadletterqueue.topic.name", "errors.deadletterqueue.copy.record.enable",
        "group.instance.id", "group.remote.assignor", "group.consumer.migration.policy", "group.version", "share.version",

        // Brokers, where their refusals name them.
        "auto.create.topics.enable", "delete.topic.enable", "group.initial.rebalance.delay.ms", "group.max.session.timeout.ms", "group.max.size",
        "group.min.session.timeout.ms", "message.max.bytes", "offset.metadata.max.bytes", "remote.log.storage.system.enable",
        "transaction.max.timeout.ms",
    }.ToFrozenSet(StringComparer.Ordinal);

    /// <summary>Whether the word is a setting's name.</summary>
    public static bool IsKnown(string word) => OfTopics.Contains(word) || Others.Contains(word);
}
