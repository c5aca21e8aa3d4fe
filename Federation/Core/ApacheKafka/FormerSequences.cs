using System.Collections.Immutable;
using Federation.Core.Homes;
using Federation.Core.Routing;
using Kernel.Ids;
using Protocol.Wire.Records;

namespace Federation.Core.ApacheKafka;

/// <summary>The last record that an idempotent producer has written to a partition.</summary>
public sealed record LastSequence(int Partition, long ProducerId, short Epoch, int Sequence);

/// <summary>What a topic's producers had written when it moved to Apache Kafka. Immutable.</summary>
/// <param name="Topic">The topic's name on the clusters.</param>
/// <param name="KafkaId">Its id on the cluster to which it has moved.</param>
/// <param name="LastFailover">The topic's <see cref="FederatedTopic.LastFailover"/> then. A later failover may lose these records.</param>
/// <param name="Producers">Ordered by partition, and then by producer id.</param>
public sealed record TopicSequences(string Topic, Guid KafkaId, long LastFailover, IReadOnlyList<LastSequence> Producers)
{
    /// <summary>More than the records of the five batches that a producer can repeat.</summary>
    private const int MaxRepeatedRecords = 1 << 24;

    /// <summary>When gateways stop using it, in milliseconds since the Unix epoch.</summary>
    public long UntilMs { get; init; }

    /// <summary>Whether the home of a federated topic is that cluster, and has these records.</summary>
    public bool HoldsFor(FederatedTopic topic) =>
        topic.KafkaReplicaIn(topic.Home)?.TopicId == KafkaId && topic.LastFailover == LastFailover;

    /// <summary>Whether a producer's batch was stored before the move, under its own id or under an alias.</summary>
    public bool Has(int partition, ReadOnlySpan<byte> batch)
    {
        if (batch.Length < RecordBatchHeader.SizeBytes || new RecordBatchHeader(batch) is not
            { Magic: RecordBatchHeader.CurrentMagic, HasProducerId: true, IsTransactional: false, BaseSequence: >= 0 } header)
        {
            return false;
        }

        var (id, epoch, last) = (header.ProducerId, header.ProducerEpoch, Sequences.Add(header.BaseSequence, header.LastOffsetDelta));

        // Under an idempotency key, another sequence number means other records.
        var window = KeyedProducerIds.Has(id) ? 1 : MaxRepeatedRecords;
        bool IsStored(long asId) => From(partition, asId) is { } stored && (stored.ProducerId, stored.Epoch) == (asId, epoch)
            && Sequences.Subtract(stored.Sequence, last) < window;

        var hasAliases = From(partition, AliasProducerIds.Of(0)) is { } first && AliasProducerIds.Has(first.ProducerId);
        return IsStored(id) || (hasAliases
            && Enumerable.Range(1, ProducerAlias.MaxNumber).Any(number => IsStored(new ProducerAlias((id, epoch), number, 0).Id)));
    }

    /// <summary>The partition's first producer with this id or a higher one.</summary>
    private LastSequence? From(int partition, long producerId)
    {
        var (low, high) = (0, Producers.Count);
        while (low < high)
        {
            var middle = (low + high) / 2;
            var isBefore = (Producers[middle].Partition, Producers[middle].ProducerId).CompareTo((partition, producerId)) < 0;
            (low, high) = isBefore ? (middle + 1, high) : (low, middle);
        }

        return low < Producers.Count && Producers[low].Partition == partition ? Producers[low] : null;
    }
}

/// <summary>
/// The sequences of the topics that have lately moved to Apache Kafka. Kafka has got their records under the link's producer id, so it
/// would store a repeated batch again. Gateways acknowledge such a batch themselves. Immutable; part of the control ledger.
/// </summary>
/// <param name="Topics">By their names on the clusters.</param>
/// <param name="UntilMs">When the last of them ends, in milliseconds since the Unix epoch.</param>
/// <param name="Count">The producers of all of them.</param>
public sealed record FormerSequences(ImmutableSortedDictionary<string, TopicSequences> Topics, long UntilMs, int Count)
{
    /// <summary>
    /// Three times the longest default of a client for retries. Sequences start again at 0 after 2^31 records, which no producer writes
    /// to one partition in this time.
    /// </summary>
    internal static readonly TimeSpan Duration = TimeSpan.FromMinutes(15);

    public static FormerSequences None { get; } =
        new(ImmutableSortedDictionary.Create<string, TopicSequences>(StringComparer.Ordinal), 0, 0);

    /// <summary>Null if the topic has not moved lately.</summary>
    public TopicSequences? Of(string topic, long nowMs) =>
        Topics.GetValueOrDefault(topic) is { } known && nowMs < known.UntilMs ? known : null;
}
