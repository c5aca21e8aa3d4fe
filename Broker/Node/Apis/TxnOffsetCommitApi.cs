using Broker.Core.Coordinators;
using Broker.Core.Groups;
using Broker.Node.Bundles;
using Broker.Node.Groups;
using Broker.Node.Producing;
using Protocol.Wire;
using Protocol.Wire.Messages;
using ResponsePartition = Protocol.Wire.Messages.TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic.TxnOffsetCommitResponsePartition;

namespace Broker.Node.Apis;

/// <summary>
/// TxnOffsetCommit: stores offsets that count once the producer's transaction commits (KIP-98, KIP-447). First the transaction coordinator confirms that the
/// group's partition of __consumer_offsets is in the transaction. From version 5 on, it adds the partition (KIP-890).
/// </summary>
internal sealed class TxnOffsetCommitApi(GroupCoordinator coordinator, TransactionCheck check, InputCheck? reads = null)
    : Api<TxnOffsetCommitRequest, TxnOffsetCommitResponse>
{
    private const short FirstWithLoadInProgress = 2;
    private const short FirstWithAbortable = 4;
    private const short FirstThatAdds = 5;

    protected override async ValueTask<TxnOffsetCommitResponse?> HandleAsync(RequestContext context, TxnOffsetCommitRequest request)
    {
        var image = coordinator.Metadata;
        var response = new TxnOffsetCommitResponse();
        var offsets = new List<OffsetToCommit>();
        var accepted = new List<ResponsePartition>();
        foreach (var asked in request.Topics.Where(static topic => topic.Partitions.Count > 0))
        {
            var topic = image.Find(asked.Name);
            var answer = new TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic { Name = asked.Name };
            response.Topics.Add(answer);
            foreach (var partition in asked.Partitions)
            {
                var result = new ResponsePartition { PartitionIndex = partition.PartitionIndex, ErrorCode = (short)ErrorCode.UnknownTopicOrPartition };
                answer.Partitions.Add(result);
                if (topic?.Find(partition.PartitionIndex) is not null)
                {
                    accepted.Add(result);
                    offsets.Add(new OffsetToCommit(
                        topic.Name, topic.Id, partition.PartitionIndex, partition.CommittedOffset, partition.CommittedLeaderEpoch, partition.CommittedMetadata));
                }
            }
        }

        if (offsets.Count > 0)
        {
            var reply = await CommitAsync(context.Version, request, offsets).ConfigureAwait(false);
            for (var i = 0; i < accepted.Count; i++)
            {
                var error = reply is GroupReply.Offsets { Error: ErrorCode.None } committed ? committed.Partitions[i] : reply.Error;
                accepted[i].ErrorCode = (short)InVersion(context.Version, error);
            }
        }

        return response;
    }

    /// <summary>The transaction coordinator's error for a client that asked the group coordinator. It must not look for another group coordinator.</summary>
    private static ErrorCode OfVerification(ErrorCode error) => error switch
    {
        ErrorCode.NotCoordinator or ErrorCode.CoordinatorNotAvailable or ErrorCode.ConcurrentTransactions or ErrorCode.NetworkException or ErrorCode.RequestTimedOut
            or ErrorCode.OperationNotAttempted or ErrorCode.UnknownTopicOrPartition or ErrorCode.NotEnoughReplicas => ErrorCode.CoordinatorLoadInProgress,
        ErrorCode.NotLeaderOrFollower or ErrorCode.KafkaStorageError => ErrorCode.NotCoordinator,
        _ => error,
    };

    private static ErrorCode InVersion(short version, ErrorCode error) => error switch
    {
        ErrorCode.GroupIdNotFound => ErrorCode.IllegalGeneration,
        ErrorCode.CoordinatorLoadInProgress when version < FirstWithLoadInProgress => ErrorCode.CoordinatorNotAvailable,
        ErrorCode.TransactionAbortable when version < FirstWithAbortable => ErrorCode.InvalidTxnState,
        _ => error,
    };

    private async ValueTask<GroupReply> CommitAsync(short version, TxnOffsetCommitRequest request, List<OffsetToCommit> offsets)
    {
        var (partition, error) = request.GroupId.Length == 0 || !GroupStrings.Fits(request.GroupId) ? (null, ErrorCode.InvalidGroupId)
            : await coordinator.FindPartitionAsync(request.GroupId).ConfigureAwait(false);
        if (partition is null)
        {
            return new GroupReply.Plain(error);
        }

        var verified = await check.VerifyAsync(request.TransactionalId, request.ProducerId, request.ProducerEpoch, partition, adds: version >= FirstThatAdds).ConfigureAwait(false);
        if (verified.Error != ErrorCode.None)
        {
            return new GroupReply.Plain(OfVerification(verified.Error));
        }

        error = reads is null ? ErrorCode.None
            : await reads.CheckAsync(request.TransactionalId, offsets, request.MirrorRegion).ConfigureAwait(false);
        if (error != ErrorCode.None)
        {
            return new GroupReply.Plain(error);
        }

        var number = coordinator.NextRequest();
        var input = new GroupInput.CommitOffsets(number, request.GroupId, request.MemberId, request.GroupInstanceId, request.GenerationId, RetentionMs: -1, offsets)
        {
            Producer = new TransactionalProducer(request.ProducerId, request.ProducerEpoch),
            Guard = verified.Guard,
        };
        return await coordinator.SubmitAsync(request.GroupId, input, number).ConfigureAwait(false);
    }
}
