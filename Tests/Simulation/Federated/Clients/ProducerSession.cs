using System.Text;
using Protocol.Wire.Messages;
using Protocol.Wire.Records;
using Tests.Simulation.Federated.Checks;
using Tests.Simulation.Federated.Scenarios;

namespace Tests.Simulation.Federated.Clients;

/// <summary>One producer id and epoch, with its sequences. After a failed request, the application begins another session.</summary>
internal sealed class ProducerSession(World world, KafkaClient client, string? transactionalId, long id, short epoch)
{
    private const int Keys = 5;
    private const int TransactionTimeoutMs = 40_000;

    private readonly Dictionary<(TopicPlan, int), int> _sequences = [];

    public KafkaClient Client => client;

    public long Id => id;

    public static async Task<ProducerSession> BeginAsync(World world, KafkaClient client, string? transactionalId)
    {
        var request = new InitProducerIdRequest { TransactionalId = transactionalId, TransactionTimeoutMs = TransactionTimeoutMs };
        var answer = await client.CallAsync(request, 4, static (InitProducerIdResponse answer) => answer.ErrorCode);
        return new(world, client, transactionalId, answer.ProducerId, answer.ProducerEpoch);
    }

    /// <summary>Adds a record to the history.</summary>
    public static Write NewWrite(World world, TopicPlan topic, int partition, Transaction? transaction)
    {
        // A home that keeps records for ever has some that are too old for the standard retention.
        var isKeptForEver = world.Plan.Has(Feature.OtherDefaults) && !topic.IsLocal && topic.FirstHome == world.Plan.Home;
        var age = TimeSpan.FromDays(isKeptForEver ? 30 : 0);
        var key = world.RandomOf($"keys of {topic}-{partition}").Next(Keys);
        var write = new Write(world.History.Writes.Count, topic, partition, key, transaction)
        {
            TimestampMs = (DateTimeOffset.UtcNow - age).ToUnixTimeMilliseconds(),
        };
        world.History.Writes.Add(write);
        transaction?.Writes.Add(write);
        return write;
    }

    public static ProduceRequest RequestFor(Write write, string topic, RecordBatchBuilder batch)
    {
        batch.Append(write.TimestampMs, new[] { (byte)write.Key }, Encoding.ASCII.GetBytes(write.Value));
        return new()
        {
            Acks = -1,
            TimeoutMs = 8_000,
            TopicData = [new() { Name = topic, PartitionData = [new() { Index = write.Partition, Records = new(batch.Build()) }] }],
        };
    }

    public async Task WriteAsync(TopicPlan topic, int partition, Transaction? transaction = null)
    {
        var write = NewWrite(world, topic, partition, transaction);
        var sequence = _sequences[(topic, partition)] = _sequences.GetValueOrDefault((topic, partition), -1) + 1;
        var batch = new RecordBatchBuilder
        {
            ProducerId = id, ProducerEpoch = epoch, BaseSequence = sequence, IsTransactional = transaction is not null,
        };
        var request = RequestFor(write, topic.PlainName ?? topic.Name, batch);
        request.TransactionalId = transactionalId;
        var answer = await client.CallAsync(
            request,
            9,
            static (ProduceResponse answer) => answer.Responses[0].PartitionResponses[0].ErrorCode,
            retries: () => write.WasRetried = true);

        // After a move to Apache Kafka, gateways acknowledge a repeated batch without its offset.
        var offset = answer.Responses[0].PartitionResponses[0].BaseOffset;
        (write.Offset, write.AcknowledgedMs) = (offset < 0 ? null : offset, World.NowMs);
        Story.Detail($"{client.Region} acknowledges {write}");
    }

    public Task AddPartitionAsync(TopicPlan topic, int partition) => client.CallAsync(
        new AddPartitionsToTxnRequest
        {
            V3AndBelowTransactionalId = transactionalId!,
            V3AndBelowProducerId = id,
            V3AndBelowProducerEpoch = epoch,
            V3AndBelowTopics = [new() { Name = topic.Name, Partitions = [partition] }],
        },
        3,
        static (AddPartitionsToTxnResponse answer) => answer.ResultsByTopicV3AndBelow[0].ResultsByPartition[0].PartitionErrorCode);

    public async Task SendOffsetAsync(string group, TopicPlan topic, Fetched read)
    {
        var add = new AddOffsetsToTxnRequest
        {
            TransactionalId = transactionalId!, ProducerId = id, ProducerEpoch = epoch, GroupId = group,
        };
        await client.CallAsync(add, 3, static (AddOffsetsToTxnResponse answer) => answer.ErrorCode);
        var commit = new TxnOffsetCommitRequest
        {
            TransactionalId = transactionalId!, ProducerId = id, ProducerEpoch = epoch, GroupId = group,
        };
        commit.Topics.Add(new() { Name = topic.Name });
        commit.Topics[0].Partitions.Add(new() { CommittedOffset = read.Next, CommittedLeaderEpoch = read.Epoch ?? -1 });
        await client.CallAsync(commit, 3, static (TxnOffsetCommitResponse answer) => answer.Topics[0].Partitions[0].ErrorCode);
    }

    public Task EndAsync(bool commits) => client.CallAsync(
        new EndTxnRequest { TransactionalId = transactionalId!, ProducerId = id, ProducerEpoch = epoch, Committed = commits },
        3,
        static (EndTxnResponse answer) => answer.ErrorCode);
}
