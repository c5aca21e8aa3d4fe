using Federation.Core.Connections;
using Federation.Core.Importing;
using Federation.Core.Measurements;
using Protocol.Wire.Codec;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Federation.Gateway;

/// <summary>A record batch that was sent to a broker. The client's frame is released before the answer comes, so this has what is counted then.</summary>
internal readonly record struct SentBatch(string Topic, Guid TopicId, int Partition, int Bytes, int Records, bool IsIdempotent);

/// <summary>The client that has sent a request, and its acks.</summary>
internal readonly record struct Producer(string Tenant, string Principal, ClientSoftware Software, string ClientId, short Acks);

/// <summary>Counts what clients write and read through a gateway, by partition. It reads only the headers of batches. The gateway owns it. Thread-safe.</summary>
internal sealed class TrafficMeter
{
    // Clients choose their ids, and the control node keeps them.
    private const int MaxClientChars = 500;

    // Event loops mostly count in different ones, so they do not wait for each other.
    private readonly TrafficCounts[] _counts = [.. Enumerable.Range(0, 2 * Environment.ProcessorCount).Select(static _ => new TrafficCounts())];

    private TrafficCounts Counts => _counts[Environment.CurrentManagedThreadId % _counts.Length];

    /// <summary>Adds the batches of a part of a request, which has the cluster's names, to those that were sent.</summary>
    public static void NoteSent(List<SentBatch> sent, ProduceRequest part)
    {
        foreach (var topic in part.TopicData)
        {
            foreach (var partition in topic.PartitionData)
            {
                var batch = partition.Records.Memory.Span;
                if (batch.Length >= RecordBatchHeader.SizeBytes && new RecordBatchHeader(batch) is { Magic: RecordBatchHeader.CurrentMagic, RecordCount: >= 0 } header)
                {
                    sent.Add(new(topic.Name, topic.TopicId, partition.Index, batch.Length, header.RecordCount, header.HasProducerId));
                }
            }
        }
    }

    /// <summary>Counts the batches that brokers have accepted. The client sends the others again.</summary>
    /// <param name="response">With the cluster's names; null for acks=0.</param>
    public void CountWritten(in Producer producer, List<SentBatch> sent, ProduceResponse? response)
    {
        var (refused, counts) = (response is null ? null : RefusedIn(response), Counts);
        lock (counts)
        {
            foreach (var batch in sent)
            {
                if (refused?.Contains((batch.Topic, batch.TopicId, batch.Partition)) == true)
                {
                    continue;
                }

                var topic = new RequestedTopic(producer.Tenant, batch.Topic, batch.TopicId);
                counts.Add(topic, batch.Partition, new(batch.Bytes, batch.Records, 0));
                if (!batch.IsIdempotent)
                {
                    counts.AddProducer(topic, producer.Principal, producer.Software, producer.ClientId, producer.Acks, batch.Records);
                }
            }
        }
    }

    /// <summary>Counts the records in an answer.</summary>
    /// <param name="topic">The cluster's name; empty if the answer has the id.</param>
    public void CountRead(string tenant, string topic, Guid topicId, int partition, int bytes)
    {
        if (bytes > 0)
        {
            var counts = Counts;
            lock (counts)
            {
                counts.Add(new(tenant, topic, topicId), partition, new(0, 0, bytes));
            }
        }
    }

    /// <summary>Counts bytes that have passed from one zone to another.</summary>
    public void CountBetweenZones(string tenant, long bytes)
    {
        var counts = Counts;
        lock (counts)
        {
            counts.AddBetweenZones(tenant, bytes);
        }
    }

    /// <summary>Records the member or the transactional id of a request that a coordinator has accepted.</summary>
    public void CountClient(string tenant, IWireMessage request, IWireMessage response)
    {
        var key = (request, response) switch
        {
            (_, JoinGroupResponse joined) => GatewayClients.OfMember(joined.MemberId),
            (HeartbeatRequest beat, _) => GatewayClients.OfMember(beat.MemberId),
            (ConsumerGroupHeartbeatRequest beat, _) => GatewayClients.OfMember(beat.MemberId),
            (ShareGroupHeartbeatRequest beat, _) => GatewayClients.OfMember(beat.MemberId),
            (InitProducerIdRequest { TransactionalId: { } id }, _) => GatewayClients.OfTransaction(id),
            (EndTxnRequest end, _) => GatewayClients.OfTransaction(end.TransactionalId),
            _ => null,
        };
        if (key is { Length: <= MaxClientChars })
        {
            var counts = Counts;
            lock (counts)
            {
                counts.Add(new(tenant, key));
            }
        }
    }

    /// <summary>Returns what was counted since the last call.</summary>
    public TrafficReport Take() => TrafficReport.Join(Array.ConvertAll(_counts, static counts =>
    {
        lock (counts)
        {
            return counts.Take();
        }
    }));

    /// <summary>The partitions with an error; null if there are none.</summary>
    public static HashSet<(string Topic, Guid TopicId, int Partition)>? RefusedIn(ProduceResponse response)
    {
        HashSet<(string, Guid, int)>? refused = null;
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.PartitionResponses)
            {
                if (partition.ErrorCode != 0)
                {
                    (refused ??= []).Add((topic.Name, topic.TopicId, partition.Index));
                }
            }
        }

        return refused;
    }
}
