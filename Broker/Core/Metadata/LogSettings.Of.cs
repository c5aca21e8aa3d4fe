using System.Globalization;
using Broker.Core.Configs;
using Broker.Core.Tiering;
using Kernel;
using Protocol.Wire;
using Protocol.Wire.Records;

namespace Broker.Core.Metadata;

public sealed partial record LogSettings
{
    /// <summary>The settings of a topic's logs: its own, else the broker's.</summary>
    public static LogSettings Of(TopicImage topic, BrokerConfigView broker)
    {
        string Text(string name) => HomeDefaults.ValueOf(topic.Configs, name) ?? broker.DefaultOf(TopicConfigs.Find(name)!) ?? "";
        long Number(string name) => long.Parse(Text(name), CultureInfo.InvariantCulture);
        TimeSpan Span(string name) => BrokerConfigView.Milliseconds(Number(name));

        var policies = ConfigDefinition.Members(Text("cleanup.policy"));
        var retentionMs = Number("retention.ms");
        var retentionBytes = Number("retention.bytes");
        long Local(string name, long total) => Number(name) is var local and not RemoteConfigs.SameAsTotal ? local : policies.Contains("delete") ? total : -1;

        var remote = RemoteGenerations.Of(topic.Configs) is not { } generation ? null : new RemoteSettings(
            generation,
            Uploads: Text(RemoteConfigs.CopyDisable) != "true",
            Local("local.retention.ms", retentionMs) is >= 0 and var localMs ? BrokerConfigView.Milliseconds(localMs) : null,
            Local("local.retention.bytes", retentionBytes) is >= 0 and var localBytes ? localBytes : null);
        return new LogSettings
        {
            SegmentBytes = Math.Min((int)Number("segment.bytes"), TopicNames.IsInternal(topic.Name) ? Limits.MaxCoordinatorSegmentBytes : int.MaxValue),
            SegmentAge = Span("segment.ms"),
            SegmentIndexBytes = (int)Number("segment.index.bytes"),
            IndexIntervalBytes = (int)Number("index.interval.bytes"),
            RetentionAge = retentionMs < 0 ? null : BrokerConfigView.Milliseconds(retentionMs),
            RetentionBytes = retentionBytes < 0 ? null : retentionBytes,
            FileDeleteDelay = Span("file.delete.delay.ms"),
            MaxBatchBytes = (int)Number("max.message.bytes"),
            IsDeleted = policies.Contains("delete"),
            Remote = remote,

            // A tiered topic can get this policy only from a later default of the brokers, or from a home without a store.
            IsCompacted = policies.Contains("compact") && remote is null,
            DeleteRetention = Span("delete.retention.ms"),
            MinCompactionLag = Span("min.compaction.lag.ms"),
            MaxCompactionLag = Number("max.compaction.lag.ms") == long.MaxValue ? null : Span("max.compaction.lag.ms"),
            MinCleanableDirtyRatio = double.Parse(Text("min.cleanable.dirty.ratio"), CultureInfo.InvariantCulture),
            StoredCompression = Text("compression.type") switch
            {
                "uncompressed" => CompressionType.None,
                "gzip" => CompressionType.Gzip,
                "snappy" => CompressionType.Snappy,
                "lz4" => CompressionType.Lz4,
                "zstd" => CompressionType.Zstd,
                _ => null,
            },
            TimestampType = Text("message.timestamp.type") == "LogAppendTime" ? TimestampType.LogAppendTime : TimestampType.CreateTime,
            TimestampBeforeMax = Span("message.timestamp.before.max.ms"),
            TimestampAfterMax = Span("message.timestamp.after.max.ms"),
            MinInSyncReplicas = (int)Number("min.insync.replicas"),
            AllowsUncleanLeader = Text("unclean.leader.election.enable") == "true",
            ThrottledLeaders = ThrottledReplicas.Parse(Text("leader.replication.throttled.replicas")),
            ThrottledFollowers = ThrottledReplicas.Parse(Text("follower.replication.throttled.replicas")),
            ProducerExpiration = broker.Milliseconds("producer.id.expiration.ms"),
            NeedsLease = topic.NeedsLease,
            Rpo = Configs.Rpo.Of(topic.Configs),
            FailoverEpoch = topic.LastFailover > 0 ? ClusterLedger.FirstLeaderEpochOf(topic.LastFailover) : 0,
        };
    }
}
