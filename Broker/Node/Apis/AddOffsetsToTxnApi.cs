using Broker.Core.Coordinators;
using Broker.Core.Metadata;
using Broker.Core.Transactions;
using Broker.Node.Groups;
using Broker.Node.Transactions;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>AddOffsetsToTxn: adds a group's partition of __consumer_offsets to a transaction. It creates that topic if no group has done so yet.</summary>
internal sealed class AddOffsetsToTxnApi(TransactionCoordinator coordinator, GroupCoordinator groups) : Api<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse>
{
    private const short FirstFencedVersion = 2;

    protected override async ValueTask<AddOffsetsToTxnResponse?> HandleAsync(RequestContext context, AddOffsetsToTxnRequest request)
    {
        await groups.EnsureTopicAsync().ConfigureAwait(false);
        if (coordinator.Metadata.Find(TopicNames.ConsumerOffsets) is not { } offsets)
        {
            return new() { ErrorCode = (short)ErrorCode.CoordinatorNotAvailable };
        }

        var add = new TransactionCommand.Add(
            request.TransactionalId,
            new ProducerSession(request.ProducerId, request.ProducerEpoch),
            [new(offsets.Name, CoordinatorPartition.Of(request.GroupId, offsets.PartitionCount))]);
        var reply = await coordinator.ExecuteAsync(add).ConfigureAwait(false);
        return new() { ErrorCode = TransactionApis.CodeOf(reply.Error, context.Version >= FirstFencedVersion) };
    }
}
