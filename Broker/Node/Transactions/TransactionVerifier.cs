using Broker.Core.Metadata;
using Broker.Core.Transactions;
using Broker.Node.Metadata;
using Broker.Node.Producing;
using Kernel;
using Kernel.Ids;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Transactions;

/// <summary>Asks the coordinator of a transaction, on this broker or on another one, to verify or add partitions (KIP-890). One for each broker. Thread-safe.</summary>
internal sealed class TransactionVerifier(BrokerOptions options, MetadataStore metadata, TransactionCoordinator coordinator) : ITransactionVerifier, IAsyncDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    private readonly Calls _calls = new(options, metadata);

    public async ValueTask<ErrorCode[]> VerifyAsync(string transactionalId, long producerId, short producerEpoch, IReadOnlyList<TopicPartition> partitions, bool adds)
    {
        var producer = new ProducerSession(producerId, producerEpoch);
        if (transactionalId.Length is 0 or > Limits.MaxTransactionalIdChars)
        {
            // No producer has this id, and it must not make the request of other transactions too large.
            return All(ErrorCode.InvalidProducerIdMapping);
        }

        var nodeId = await coordinator.EnsureTopicAsync().ConfigureAwait(false) == ErrorCode.None ? coordinator.CoordinatorOf(transactionalId) : PartitionImage.NoLeader;
        if (nodeId == PartitionImage.NoLeader)
        {
            return All(ErrorCode.CoordinatorNotAvailable);
        }

        try
        {
            var errors = nodeId == options.NodeId
                ? coordinator.AddAsync(new(transactionalId, producer, partitions, IsImplicit: true), isVerifyOnly: !adds).AsTask()
                : _calls.CallAsync(nodeId, new Call(transactionalId, producer, partitions, adds));
            return await errors.WaitAsync(Timeout, options.Clock.Provider).ConfigureAwait(false);
        }
        catch (TimeoutException)
        {
            return All(ErrorCode.CoordinatorNotAvailable);
        }

        ErrorCode[] All(ErrorCode error) => [.. partitions.Select(_ => error)];
    }

    public ValueTask DisposeAsync() => _calls.DisposeAsync();

    private sealed record Call(string TransactionalId, ProducerSession Producer, IReadOnlyList<TopicPartition> Partitions, bool Adds) : IPartitionCall
    {
        public bool IsAbandoned => false;
    }

    private sealed class Calls(BrokerOptions options, MetadataStore metadata)
        : BatchedCalls<Call, AddPartitionsToTxnRequest, AddPartitionsToTxnResponse>(options, metadata, version: 5)
    {
        protected override AddPartitionsToTxnRequest Compose(IEnumerable<Call> calls) => new()
        {
            Transactions = [.. calls.Select(static call => new AddPartitionsToTxnRequest.AddPartitionsToTxnTransaction
            {
                TransactionalId = call.TransactionalId,
                ProducerId = call.Producer.Id,
                ProducerEpoch = call.Producer.Epoch,
                VerifyOnly = !call.Adds,
                Topics = [.. call.Partitions.GroupBy(static p => p.Topic, static p => p.Partition).Select(
                    static topic => new AddPartitionsToTxnRequest.AddPartitionsToTxnTopic { Name = topic.Key, Partitions = [.. topic] })],
            })],
        };

        protected override IEnumerable<(TopicPartition Partition, short Error)> Read(AddPartitionsToTxnResponse response, int position, Call call)
            => response.ResultsByTransaction.ElementAtOrDefault(position) is { } result && result.TransactionalId == call.TransactionalId
                ? result.TopicResults.SelectMany(
                    static topic => topic.ResultsByPartition.Select(p => (new TopicPartition(topic.Name, p.PartitionIndex), p.PartitionErrorCode)))
                : [];
    }
}
