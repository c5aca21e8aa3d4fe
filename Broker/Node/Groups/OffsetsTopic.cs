using System.Globalization;
using Broker.Core.Groups;
using Broker.Core.Metadata;
using Broker.Node.Metadata;

namespace Broker.Node.Groups;

/// <summary>The settings of __consumer_offsets.</summary>
internal static class OffsetsTopic
{
    /// <summary>
    /// The topic to create: compacted, in its own number of partitions, never compressed by clients. It has offsets.topic.replication.factor replicas, but at most as
    /// many as the expected number of brokers. It cannot be created until they have all registered.
    /// </summary>
    public static NewTopic Wanted(MetadataStore store, GroupSettings groups) => new(
        TopicNames.ConsumerOffsets,
        groups.OffsetsTopicPartitions,
        (short)Math.Min(store.Settings.Int("offsets.topic.replication.factor"), Math.Max(store.ExpectedBrokers, store.Image.Brokers.Count)),
        [],
        [
            new("cleanup.policy", "compact"),
            new("compression.type", "producer"),
            new("segment.bytes", groups.OffsetsTopicSegmentBytes.ToString(CultureInfo.InvariantCulture)),
        ]);
}
