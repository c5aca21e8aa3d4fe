using System.Collections.Concurrent;
using Federation.Bridge.Sessions;
using Federation.Core.Routing;
using Kernel.Machines;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;

namespace Federation.Bridge.Writing;

/// <summary>
/// An idempotent producer with acks=all for one topic, which the requests of a session share. It sends what <see cref="WriteQueue"/> decides. Each topic has its own producer
/// id, because the two names of an active-active topic must not share one. Thread-safe.
/// </summary>
internal sealed class TopicWriter(Session session, string topic, int partitions)
{
    // These versions have error messages, and name the topic.
    private const short MinProduceVersion = 8;
    private const short MaxProduceVersion = 9;
    private const short MaxInitVersion = 4;

    /// <summary>Records without a key go to one partition until it has this many bytes, so that they form batches.</summary>
    private const int StickyBytes = 16 * 1024;

    private const int MaxFreeBuilders = 32;

    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(5);

    /// <summary>Apache Kafka forgets a producer 24 hours after its records' timestamp. The rest allows for clocks that differ.</summary>
    private static readonly TimeSpan MaxKeyedAgeOnKafka = TimeSpan.FromHours(23);

    // Large arrays are expensive to collect, so their memory is used again.
    private static readonly ConcurrentQueue<RecordBatchBuilder> FreeBuilders = new();

    private readonly Lock _gate = new();
    private readonly WriteQueue _queue = new(topic);
    private Task<ProducerId>? _producer;
    private Instant _refreshed = session.Clock.Monotonic;
    private uint _sticky = (uint)Random.Shared.Next();
    private long _stickyBytes;

    /// <summary>How many partitions the topic had at the last refresh.</summary>
    public int Partitions { get; set; } = partitions;

    /// <summary>Returns true to one caller when the number of partitions is old.</summary>
    public bool TakeRefresh()
    {
        var now = session.Clock.Monotonic;
        lock (_gate)
        {
            var isDue = now - _refreshed > RefreshInterval;
            _refreshed = isDue ? now : _refreshed;
            return isDue;
        }
    }

    /// <summary>
    /// Puts records in line, behind those of earlier calls without a key. Throws <see cref="ProblemException"/>, and writes nothing, if one of them names an unknown partition.
    /// </summary>
    /// <param name="records">Records that <see cref="Write.Check"/> has accepted.</param>
    public async ValueTask<Write> BeginAsync(IReadOnlyList<OutgoingRecord> records, string? idempotencyKey, CancellationToken cancel)
    {
        var write = new Write(records, session.Clock.WallMs, session.Clock.Monotonic + session.Services.Options.RetryTime);
        var (queue, count) = idempotencyKey is null ? (_queue, Partitions)
            : await QueueOfAsync(write, new(session.Principal, idempotencyKey, write.Fingerprint()), cancel).ConfigureAwait(false);
        var chosen = Choose(records, count, queue.Keyed);
        lock (_gate)
        {
            queue.Add(write, chosen);
        }

        Pump(queue);
        return write;
    }

    /// <summary>The queue for a request with a key, and the number of partitions over which it divides its records.</summary>
    private async Task<(WriteQueue Queue, int Partitions)> QueueOfAsync(Write write, KeyedProducer keyed, CancellationToken cancel)
    {
        var (options, oldestMs) = (session.Services.Options, write.TimestampMs - (long)MaxKeyedAgeOnKafka.TotalMilliseconds);
        var isOnKafka = options.IsHomeOnKafka(session.Tenant, topic);
        if (isOnKafka && write.Records.Any(record => record.TimestampMs < oldestMs))
        {
            throw ProblemKind.Refused.Error(
                $"{TopicCalls.Describe(topic)} is on Apache Kafka, which cannot remember the idempotency key of a record with a timestamp "
                + $"older than {MaxKeyedAgeOnKafka.TotalHours} hours. Leave out the timestamp or the key");
        }

        if (write.Records.All(static record => record.Partition is not null))
        {
            return (new(topic, keyed), Partitions);
        }

        void NoteKey() => options.NoteKey(session.Tenant, topic);
        if (isOnKafka && options.FindsKeys())
        {
            NoteKey();
        }

        // On the connection of the writes, the question would hold up all others until the home has answered.
        var first = isOnKafka || !options.FindsKeys() ? null : await session.AskAsync(
            connection => FirstAttempt.PartitionsAsync(connection, topic, Partitions, keyed, NoteKey, cancel), cancel, isPatient: true)
            .ConfigureAwait(false);
        var count = first ?? Partitions;
        var (plain, named) = (keyed.Sequence, keyed.SequenceWith(Math.Min(count, KeyedProducer.MaxPartitions)));
        return (new(topic, keyed) { KeyedSequences = first is null ? [plain, named] : [named, plain] }, count);
    }

    private int[] Choose(IReadOnlyList<OutgoingRecord> records, int count, KeyedProducer? keyed)
    {
        var (chosen, keylessBytes) = (new int[records.Count], 0L);
        var keyless = keyed?.PartitionOf(count) ?? (int)(Volatile.Read(ref _sticky) % (uint)count);
        for (var i = 0; i < chosen.Length; i++)
        {
            var record = records[i];
            if (record.Partition is { } named && (named < 0 || named >= count))
            {
                throw records.Count > 1 ? TopicCalls.NoPartition(topic, named, count).At($"records[{i}]") : TopicCalls.NoPartition(topic, named, count);
            }

            chosen[i] = record.Partition ?? (record.Key is { } key ? KeyPartitioner.PartitionOf(key.Span, count) : keyless);
            keylessBytes += record is { Partition: null, Key: null } ? record.SizeBytes : 0;
        }

        if (keylessBytes > 0 && Interlocked.Add(ref _stickyBytes, keylessBytes) >= StickyBytes)
        {
            Interlocked.Exchange(ref _stickyBytes, 0);
            Interlocked.Increment(ref _sticky);
        }

        return chosen;
    }

    private void Pump(WriteQueue queue)
    {
        while (true)
        {
            List<Batch>? batches;
            lock (_gate)
            {
                batches = queue.Take(session.Clock.Monotonic);
            }

            if (batches is null)
            {
                return;
            }

            _ = SendAsync(queue, batches);
        }
    }

    /// <summary>Sends batches until all are settled. It throws nothing.</summary>
    private async Task SendAsync(WriteQueue queue, List<Batch> batches)
    {
        var builders = new List<RecordBatchBuilder>(batches.Count);
        var (isTopicDoubtful, areAllAnswered) = (false, true);
        for (Attempts? attempts = null; batches.Count > 0;)
        {
            ProduceResponse? response = null;
            Problem? failure = null;
            var isSent = false;
            try
            {
                using var lease = await session.Connections.ShareAsync().ConfigureAwait(false);
                if (isTopicDoubtful)
                {
                    await lease.Connection.FindAsync(topic, CancellationToken.None).ConfigureAwait(false);
                }

                var request = await RequestOfAsync(lease.Connection, queue, batches, builders).ConfigureAwait(false);
                isSent = true;
                response = await lease.Connection.AskAsync<ProduceRequest, ProduceResponse>(request, MinProduceVersion, MaxProduceVersion, CancellationToken.None).ConfigureAwait(false);
            }
            catch (Exception e)
            {
                failure = session.Services.ProblemOf(e) with { MayBeWritten = isSent };
                areAllAnswered &= !isSent;
                if (failure.Kind == ProblemKind.UnknownTopic)
                {
                    session.Writers.Forget(topic);
                }

                // After a failure at once, the next batches would make the stack grow.
                await Task.Yield();
            }

            isTopicDoubtful = Settle(queue, batches, response, failure);
            Pump(queue);
            if (batches.Count > 0)
            {
                await (attempts ??= session.NewAttempts()).PauseAsync(CancellationToken.None).ConfigureAwait(false);
            }
        }

        // A request without an answer may still wait to be sent, with the builders' memory.
        foreach (var builder in builders.Where(builder => areAllAnswered && builder.UncompressedSizeBytes <= WriteQueue.MaxBatchBytes && FreeBuilders.Count < MaxFreeBuilders))
        {
            builder.Reset();
            FreeBuilders.Enqueue(builder);
        }
    }

    private async ValueTask<ProduceRequest> RequestOfAsync(GatewayConnection connection, WriteQueue queue, List<Batch> batches, List<RecordBatchBuilder> builders)
    {
        var (data, keyed) = (new ProduceRequest.TopicProduceData { Name = topic }, queue.Keyed);
        foreach (var batch in batches)
        {
            var lane = batch.Lane;
            if (batch.Bytes.IsEmpty)
            {
                var producer = keyed is not null ? new(keyed.IdOf(batch.Parts[0].Indexes.Offset), 0) : lane.Producer ??= await ProducerAsync(connection, lane.Abandoned).ConfigureAwait(false);
                builders.Add(FreeBuilders.TryDequeue(out var free) ? free : new());
                batch.Encode(builders[^1], producer, keyed is null ? lane.Sequence : queue.KeyedSequences[batch.RefusedSequences]);
            }

            data.PartitionData.Add(new() { Index = lane.Partition, Records = new(batch.Bytes) });
        }

        return new() { Acks = -1, TimeoutMs = (int)session.Services.Options.RetryTime.TotalMilliseconds, TopicData = [data] };
    }

    /// <summary>Removes the batches that are settled. Returns whether a broker does not know the topic.</summary>
    private bool Settle(WriteQueue queue, List<Batch> batches, ProduceResponse? response, Problem? failure)
    {
        var answers = response?.Responses.SelectMany(static answered => answered.PartitionResponses).DistinctBy(static answer => answer.Index).ToDictionary(static answer => answer.Index) ?? [];
        var (now, throttle) = (session.Clock.Monotonic, TimeSpan.FromMilliseconds(response?.ThrottleTimeMs ?? 0));
        session.Services.Metrics.Written(batches.Sum(batch => answers.GetValueOrDefault(batch.Lane.Partition)?.ErrorCode == 0 ? batch.Count : 0));
        lock (_gate)
        {
            batches.RemoveAll(batch => answers.TryGetValue(batch.Lane.Partition, out var answer)
                ? queue.Settle(batch, answer, throttle, now)
                : queue.Settle(batch, failure ?? ProblemKind.Unavailable.Because("the answer of the brokers lacks the partition") with { MayBeWritten = true }, now));
        }

        return answers.Values.Any(static answer => answer.ErrorCode == (short)ErrorCode.UnknownTopicOrPartition);
    }

    /// <summary>The topic's producer, or a new one if a lane cannot continue with that.</summary>
    private Task<ProducerId> ProducerAsync(GatewayConnection connection, ProducerId? abandoned)
    {
        lock (_gate)
        {
            return _producer is { } known && (!known.IsCompleted || (known.IsCompletedSuccessfully && known.Result != abandoned)) ? known : _producer = InitAsync(connection);
        }
    }

    private async Task<ProducerId> InitAsync(GatewayConnection connection)
    {
        var answer = await connection.AskAsync<InitProducerIdRequest, InitProducerIdResponse>(new() { TransactionalId = null }, 0, MaxInitVersion, CancellationToken.None).ConfigureAwait(false);
        return answer.ErrorCode == 0 ? new(answer.ProducerId, answer.ProducerEpoch) : throw new ProblemException(KafkaErrors.ProblemOf(answer.ErrorCode, $"writing to {TopicCalls.Describe(topic)}"));
    }
}
