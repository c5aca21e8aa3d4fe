using Hosting;
using Protocol.Transport.Clusters;

namespace SchemaRegistry.Service.Log;

/// <summary>Where a tenant's log is.</summary>
public sealed record KafkaSchemaLogOptions
{
    private const string BatchLimit = "max.message.bytes";

    /// <summary>
    /// Kafka's settings of a topic that is made, by whoever makes it. A record has the longest schema with its escapes and what is said about it. A
    /// record without effect would replace the one before it if the log were compacted, and Confluent's registry requires that policy. So
    /// compaction waits for a hundred years.
    /// </summary>
    public static IReadOnlyDictionary<string, string> TopicSettings { get; } = new Dictionary<string, string>
    {
        ["cleanup.policy"] = "compact", [BatchLimit] = "16777216",
        ["min.compaction.lag.ms"] = "3153600000000", ["max.compaction.lag.ms"] = "9223372036854775807",
    };

    /// <summary>
    /// The settings to try, in this order, if a cluster refuses <see cref="TopicSettings"/>. Hosted clusters limit max.message.bytes, and the protocol cannot tell
    /// to what. The last entry leaves it to the cluster. A schema that does not fit is refused as too large.
    /// </summary>
    public static IReadOnlyList<IReadOnlyDictionary<string, string>> FallbackSettings { get; } =
        [WithBatchLimit("8388608"), WithBatchLimit("4194304"), WithBatchLimit("2097152"), WithBatchLimit(null)];

    /// <summary>Brokers to ask first, as host:port. Not used with <see cref="Cluster"/>.</summary>
    public IReadOnlyList<string> Bootstrap { get; init; } = [];

    /// <summary>The cluster that has the topic; null: that of <see cref="Bootstrap"/>.</summary>
    public ClusterAddress? Cluster { get; init; }

    /// <summary>The topic: one partition, compacted.</summary>
    public required string Topic { get; init; }

    /// <summary>A missing topic is made. Not where somebody else makes it: a topic made in one region could not become another region's copy.</summary>
    public bool MakesTopic { get; init; } = true;

    /// <summary>Gets the cluster's id for the topic, and returns the one by which records name it. They differ if the log was copied to Apache Kafka.</summary>
    public Func<Guid, Guid> Identity { get; init; } = static id => id;

    /// <summary>Replicas of a topic that is made; -1 leaves it to the cluster (default.replication.factor).</summary>
    public short ReplicationFactor { get; init; } = -1;

    public string ClientId { get; init; } = "schema-registry";

    /// <summary>How long a broker may take for an answer, in milliseconds.</summary>
    public int TimeoutMs { get; init; } = 10_000;

    /// <summary>How long a read waits for new records, in milliseconds. The time doubles after each read without new records.</summary>
    public int PollMs { get; init; } = 500;

    /// <summary>
    /// The longest time that a read waits for new records, in milliseconds. A new record ends the wait at once, so a high value does not delay records. It
    /// reduces requests for idle logs, but a dead connection is detected later.
    /// </summary>
    public int MaxPollMs { get; init; } = 30_000;

    /// <summary>The clock for time limits, and for the pauses between reads.</summary>
    public Clock Clock { get; init; } = Clock.System;

    private static Dictionary<string, string> WithBatchLimit(string? bytes)
    {
        var settings = TopicSettings.Where(static setting => setting.Key != BatchLimit).ToDictionary();
        if (bytes is not null)
        {
            settings[BatchLimit] = bytes;
        }

        return settings;
    }
}
