using Kernel;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Partition = Protocol.Wire.Messages.ProduceRequest.TopicProduceData.PartitionProduceData;
using TopicAnswer = Protocol.Wire.Messages.ProduceResponse.TopicProduceResponse;

namespace Federation.Core.Routing;

/// <summary>A broker to which a gateway sends record batches. Node ids are unique only within a region's cluster.</summary>
public readonly record struct ProduceTarget(RegionId Region, int NodeId);

/// <summary>
/// Keeps the order of the record batches that one client connection writes to each partition. In Kafka, a broker that has lost a partition refuses all further
/// batches, and the client begins with the first of them at the new leader. Behind a gateway, the client cannot see that the leader or the home has changed, or that
/// a quota has room again. So the gateway refuses a batch, with an error that clients retry,
/// <list type="bullet">
/// <item>while an earlier batch is in flight to another broker, which may still refuse it;</item>
/// <item>until the client has sent all refused batches with lower sequence numbers again;</item>
/// <item>without sequence numbers: if the batch arrived before the client could know of a refusal.</item>
/// </list>
/// The plain name of an active-active topic can come to mean another log. So the order is kept for that name, and a producer that returns to a log continues under a
/// <see cref="ProducerAlias"/>. All names and ids are the cluster's. Not thread-safe.
/// </summary>
public sealed class ProduceOrder
{
    /// <summary>Producers have at most five batches of a partition in flight. A client that lets many more be refused does not retry, and is no longer held up.</summary>
    private const int MaxRefusedBatches = 32;

    private const string Reason = "an earlier batch for this partition may not have been written: send the batches again in their order";

    // The batches of each partition that are in flight, or refused and not sent again, in the order in which they were decided.
    private readonly Dictionary<PartitionKey, List<Batch>> _partitions = [];
    private readonly Dictionary<(string Log, Guid TopicId, int Partition), ProducerAlias> _aliases = [];
    private long _received;

    /// <summary>The number of partitions with a batch that is in flight or refused.</summary>
    public int Count => _partitions.Count;

    /// <summary>See <see cref="Tenancy.TenantNames.PlainNameOf"/>.</summary>
    public Func<string, string?> PlainNameOf { get; init; } = static _ => null;

    /// <summary>Whether a topic, by its name or id, may have some of a producer's batches without their sequences, because they were copied to Apache Kafka.</summary>
    public Func<string, Guid, bool> IsRebuilt { get; init; } = static (_, _) => false;

    /// <summary>Whether the client may have earlier batches of a partition in flight through another gateway.</summary>
    internal Func<bool> HasOtherGateways { get; init; } = static () => false;

    internal PlantedBug Bug { get; init; }

    /// <summary>Notes that a request has arrived. Call this in the order of the connection.</summary>
    public Request Receive() => new(++_received);

    /// <summary>
    /// Removes the batches that would overtake others from a part of a request; <see cref="Answer"/> adds their errors. The other batches are in flight from now on.
    /// Returns false if it has removed all batches. Call this in the order in which the parts are sent.
    /// </summary>
    /// <param name="target">Null if no broker can be reached.</param>
    public bool Forward(Request request, ProduceRequest part, ProduceTarget? target)
    {
        var topics = part.TopicData;
        var hadTopics = topics.Count > 0;
        var keptTopics = 0;
        for (var t = 0; t < topics.Count; t++)
        {
            var topic = topics[t];
            var partitions = topic.PartitionData;
            TopicAnswer? held = null;
            var kept = 0;
            for (var p = 0; p < partitions.Count; p++)
            {
                var partition = partitions[p];
                if (Add(request, topic.Name, topic.TopicId, partition, target, isRefused: false))
                {
                    partitions[kept++] = partition;
                    continue;
                }

                held ??= new() { Name = topic.Name, TopicId = topic.TopicId };
                held.PartitionResponses.Add(new() { Index = partition.Index, ErrorCode = (short)ErrorCode.NotLeaderOrFollower, ErrorMessage = Reason, BaseOffset = -1 });
            }

            partitions.RemoveRange(kept, partitions.Count - kept);
            if (held is not null)
            {
                (request.Held ??= []).Add(held);
            }

            if (held is null || kept > 0)
            {
                topics[keptTopics++] = topic;
            }
        }

        topics.RemoveRange(keptTopics, topics.Count - keptTopics);
        return keptTopics > 0 || !hadTopics;
    }

    /// <summary>Notes that the gateway itself answers a batch with an error, for example because of a quota.</summary>
    public void Refuse(Request request, string topic, Guid topicId, Partition partition, ErrorCode error)
    {
        if (IsRetried(error))
        {
            Add(request, topic, topicId, partition, target: null, isRefused: true);
        }
    }

    /// <summary>
    /// Takes the brokers' answers to all parts of a request, with the errors that the client will see, and adds the errors of the batches that <see cref="Forward"/>
    /// has removed. If a broker does not answer, the client's connection must be closed instead.
    /// </summary>
    public void Answer(Request request, ProduceResponse response)
    {
        foreach (var topic in response.Responses)
        {
            foreach (var partition in topic.PartitionResponses)
            {
                if (partition.ErrorCode != 0 && _partitions.TryGetValue(KeyOf(topic.Name, topic.TopicId, partition.Index), out var batches))
                {
                    NoteError(request, batches, partition);
                }
            }
        }

        foreach (var batch in request.InFlight)
        {
            if (!batch.IsRefused || IsOfNoEffect(batch))
            {
                Remove(batch);
            }
        }

        if (request.Held is { } held)
        {
            response.Responses.AddRange(held);
        }
    }

    /// <summary>Whether clients send a batch again after this error, although it may not have been written.</summary>
    private static bool IsRetried(ErrorCode error) => error
        is ErrorCode.NotLeaderOrFollower or ErrorCode.LeaderNotAvailable or ErrorCode.FencedLeaderEpoch or ErrorCode.UnknownTopicOrPartition or ErrorCode.UnknownTopicId
        or ErrorCode.NotEnoughReplicas or ErrorCode.NotEnoughReplicasAfterAppend or ErrorCode.RequestTimedOut or ErrorCode.KafkaStorageError
        or ErrorCode.ThrottlingQuotaExceeded

        // The leader could not add the partition to the batch's transaction yet.
        or ErrorCode.ConcurrentTransactions or ErrorCode.CoordinatorLoadInProgress or ErrorCode.CoordinatorNotAvailable or ErrorCode.NotCoordinator or ErrorCode.NetworkException;

    private PartitionKey KeyOf(string log, Guid topicId, int partition) =>
        PlainNameOf(log) is { } plain ? new(plain, topicId, partition, IsPlainName: true) : new(log, topicId, partition, IsPlainName: false);

    private void NoteError(Request request, List<Batch> batches, TopicAnswer.PartitionProduceResponse answer)
    {
        if (batches.Find(known => known.Number == request.Number) is not { } batch)
        {
            return;
        }

        // One broker has refused a batch, has become the leader, and has found a gap before the next one. After that error, librdkafka raises its epoch and writes
        // the earlier batches again, although an earlier leader may have stored them.
        if (answer.ErrorCode == (short)ErrorCode.OutOfOrderSequenceNumber && Bug != PlantedBug.GapErrorPassedOn && batches.Exists(batch.Follows))
        {
            (answer.ErrorCode, answer.ErrorMessage) = ((short)ErrorCode.NotLeaderOrFollower, Reason);
        }

        // The batches before this one are in another region's topic. The error would end a producer of librdkafka, and so would UNKNOWN_PRODUCER_ID after any retry.
        if (answer.ErrorCode == (short)ErrorCode.OutOfOrderSequenceNumber && batch is { MayHaveAlias: true, Alias: null or { Number: < ProducerAlias.MaxNumber } }
            && (batch.Key.IsPlainName || IsRebuilt(batch.Log, batch.Key.TopicId)))
        {
            (answer.ErrorCode, answer.ErrorMessage) = ((short)ErrorCode.NotLeaderOrFollower, "the producer has written to another region's topic in between: send the batch again");

            // Only a repeated batch proves that the client has no earlier one, for example on another connection.
            if (batch.IsRepeated)
            {
                UseNextAlias(batch);
            }
        }

        // The Java client changes gateways without waiting for its answers. It repeats a batch only after all earlier ones have theirs.
        if (answer.ErrorCode == (short)ErrorCode.OutOfOrderSequenceNumber && !batch.IsRepeated && HasOtherGateways())
        {
            (answer.ErrorCode, answer.ErrorMessage) = ((short)ErrorCode.NotLeaderOrFollower, Reason);
        }

        if (IsRetried((ErrorCode)answer.ErrorCode))
        {
            batch.RefusedAfter = _received;
        }
    }

    private void UseNextAlias(Batch batch)
    {
        if (_aliases.Count >= Limits.MaxOrderedPartitions)
        {
            _aliases.Clear();
        }

        _aliases[(batch.Log, batch.Key.TopicId, batch.Key.Index)] = new(batch.Producer, (batch.Alias?.Number ?? 0) + 1, batch.Sequence);
    }

    /// <summary>Returns whether the batch may be sent.</summary>
    private bool Add(Request request, string log, Guid topicId, Partition partition, ProduceTarget? target, bool isRefused)
    {
        // No such topic exists, and its name must not stay in memory.
        if (log.Length > Limits.MaxTopicNameChars)
        {
            return !isRefused;
        }

        var key = KeyOf(log, topicId, partition.Index);
        if (!_partitions.TryGetValue(key, out var batches))
        {
            if (_partitions.Count >= Limits.MaxOrderedPartitions)
            {
                _partitions.Clear();
            }

            _partitions[key] = batches = [];
        }
        else if (batches[^1] is var last && last.Number == request.Number)
        {
            // The request names the partition twice.
            return !isRefused && !last.IsRefused;
        }

        var batch = new Batch(key, log, request.Number, partition.Records.Memory.Span, target);
        ForgetSettled(batches, batch);
        foreach (var other in batches)
        {
            isRefused |= other.IsRefused ? batch.Follows(other) : other.Target != target || other.Log != log || other.BeginsAlias;
        }

        batches.Add(batch);
        if (!isRefused)
        {
            if (_aliases.Count > 0 && batch.MayHaveAlias && _aliases.GetValueOrDefault((log, topicId, key.Index)) is { } alias && alias.Producer == batch.Producer)
            {
                (batch.Alias, partition.Records) = (alias, alias.Apply(partition.Records));
            }

            request.InFlight.Add(batch);
            return true;
        }

        batch.RefusedAfter = _received;
        if (IsOfNoEffect(batch))
        {
            Remove(batch);
        }

        return false;
    }

    /// <summary>Removes the refused batches for which a new batch shows that the client will not send them again, or is doing so now.</summary>
    private static void ForgetSettled(List<Batch> batches, Batch next)
    {
        var (refused, isAnswered) = (0, false);
        for (var i = batches.Count - 1; i >= 0; i--)
        {
            var batch = batches[i];
            if (!batch.IsRefused)
            {
                continue;
            }

            // Answers arrive in order. If the client repeats a batch, it knows of all refusals before, and begins with the first batch that it still has. It has given
            // up the lower ones, or has written them through another gateway.
            var isRepeated = next.Repeats(batch);
            isAnswered |= isRepeated;
            next.IsRepeated |= isRepeated;
            var isSettled = batch.Producer != next.Producer
                || (batch.HasSequence ? isRepeated || (isAnswered && next.Follows(batch)) : next.Number > batch.RefusedAfter);
            if (isSettled)
            {
                batches.RemoveAt(i);
            }
            else if (batch.HasSequence)
            {
                refused++;
            }
        }

        if (refused >= MaxRefusedBatches)
        {
            batches.RemoveAll(static batch => batch.IsRefused);
        }
    }

    /// <summary>Whether a refused batch cannot hold up another one: it has no sequence number, and no later request has arrived.</summary>
    private bool IsOfNoEffect(Batch batch) => (!batch.HasSequence && batch.RefusedAfter == batch.Number) || Bug == PlantedBug.RefusalForgotten;

    private void Remove(Batch batch)
    {
        if (_partitions.TryGetValue(batch.Key, out var batches) && batches.Remove(batch) && batches.Count == 0)
        {
            _partitions.Remove(batch.Key);
        }
    }

    /// <summary>One produce request of the connection.</summary>
    public sealed class Request
    {
        internal Request(long number) => Number = number;

        internal long Number { get; }

        internal List<Batch> InFlight { get; } = [];

        /// <summary>The answers for the batches that would have overtaken others.</summary>
        internal List<TopicAnswer>? Held { get; set; }
    }

    internal readonly record struct PartitionKey(string Topic, Guid TopicId, int Index, bool IsPlainName);

    internal sealed class Batch
    {
        public Batch(PartitionKey key, string log, long number, ReadOnlySpan<byte> records, ProduceTarget? target)
        {
            (Key, Log, Number, Target) = (key, log, number, target);
            if (records.Length >= RecordBatchHeader.SizeBytes && new RecordBatchHeader(records) is { Magic: RecordBatchHeader.CurrentMagic, HasProducerId: true } header)
            {
                (Producer, Sequence) = ((header.ProducerId, header.ProducerEpoch), header.BaseSequence);

                // A transaction's coordinator knows only the producer's own id. A keyed producer has only one batch, so it cannot have left out any.
                MayHaveAlias = !header.IsTransactional && !KeyedProducer.Has(header.ProducerId);
            }
        }

        public PartitionKey Key { get; }

        /// <summary>The cluster's name of its topic.</summary>
        public string Log { get; }

        /// <summary>The number of its request.</summary>
        public long Number { get; }

        public ProduceTarget? Target { get; }

        public (long Id, short Epoch) Producer { get; } = (-1, -1);

        public int Sequence { get; }

        public bool HasSequence => Producer.Id >= 0;

        /// <summary>The client sends it again after a refusal on this connection.</summary>
        public bool IsRepeated { get; set; }

        public bool MayHaveAlias { get; }

        /// <summary>The id with which it was forwarded; null for the producer's own.</summary>
        public ProducerAlias? Alias { get; set; }

        /// <summary>If the broker refuses such a batch, it still does not know the alias, and would accept the next one in its place.</summary>
        public bool BeginsAlias => Alias?.FirstSequence == Sequence;

        /// <summary>The number of the last request that had arrived when the batch was refused; 0 while it is in flight.</summary>
        public long RefusedAfter { get; set; }

        public bool IsRefused => RefusedAfter > 0;

        public bool Repeats(Batch other) => HasSequence && Producer == other.Producer && Sequence == other.Sequence;

        /// <summary>Whether the client wants this batch behind the other one. Sequences start again at 0 after int.MaxValue, so the smaller distance decides.</summary>
        public bool Follows(Batch other) =>
            Producer == other.Producer && (HasSequence ? Sequences.Subtract(Sequence, other.Sequence) is > 0 and < 1 << 30 : Number > other.Number);
    }
}
