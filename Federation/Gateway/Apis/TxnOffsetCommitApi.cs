using Federation.Core.Bundles;
using Federation.Core.Tenancy.Accounts;
using Federation.Core.TenantMoves;
using Federation.Gateway.Connections;
using Federation.Gateway.Upstream;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using TopicAnswer = Protocol.Wire.Messages.TxnOffsetCommitResponse.TxnOffsetCommitResponseTopic;

namespace Federation.Gateway.Apis;

/// <summary>
/// TxnOffsetCommit: goes to the group's coordinator. It writes to a partition of offsets that tenants share, and Apache Kafka does not always check that the producer id
/// belongs to the transactional id. With another tenant's id, a client could fence that producer in the partition. So the gateway checks the id, once for each connection.
/// </summary>
internal sealed class TxnOffsetCommitApi : CoordinatorApi<TxnOffsetCommitRequest, TxnOffsetCommitResponse>
{
    private const short DescribeVersion = 0;

    protected override bool FollowsCoordinator => true;

    protected override string CoordinatorKey(TxnOffsetCommitRequest request) => request.GroupId;

    protected override short ErrorOf(TxnOffsetCommitResponse response) => response.Topics.SelectMany(static topic => topic.Partitions).FirstOrDefault()?.ErrorCode ?? 0;

    protected override TxnOffsetCommitResponse Refused(GatewayRequest r, TxnOffsetCommitRequest request, ErrorCode error) => new()
    {
        Topics = request.Topics.ConvertAll(topic => new TopicAnswer
        {
            Name = topic.Name,
            Partitions = topic.Partitions.ConvertAll(p => new TopicAnswer.TxnOffsetCommitResponsePartition { PartitionIndex = p.PartitionIndex, ErrorCode = (short)error }),
        }),
    };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, TxnOffsetCommitRequest request)
    {
        var topics = request.Topics.Select(static topic => topic.Name);
        r.Refusal = TransactionHomes.WhyGroupRefused(r, request.TransactionalId, request.GroupId)
            ?? r.Connection.Image?.WhyNoTransaction(r.Tenant.Names.Tenant.Name, request.GroupId, topics);
        if (r.Refusal is not null)
        {
            return r.Write(Refused(r, request, ErrorCode.PolicyViolation));
        }

        if (r.Connection.CheckedProducer != (request.TransactionalId, request.ProducerId))
        {
            if (await CheckProducerAsync(r, request).ConfigureAwait(false) is var error and not ErrorCode.None)
            {
                return r.Write(Refused(r, request, error));
            }

            r.Connection.CheckedProducer = (request.TransactionalId, request.ProducerId);
        }

        request.MirrorRegion = BundleRoutes.ReadsMirrorOfBrokers(r, request.GroupId) ? r.Tenant.View.Region.Name : "";

        // The home of a bundle checks a job's input by its epochs, but gets only those that it knows.
        if (BundleRoutes.OfId(r, request.GroupId) is not null && r.EpochTranslation.HasLostInput(request, r.Names.TopicToCluster))
        {
            return r.Write(Refused(r, request, ErrorCode.IllegalGeneration));
        }

        r.Connection.NoteUse(UseKind.Commit, request.GroupId);
        return await base.ServeAsync(r, request).ConfigureAwait(false);
    }

    private static async ValueTask<ErrorCode> CheckProducerAsync(GatewayRequest r, TxnOffsetCommitRequest request)
    {
        var key = r.Tenant.Names.TransactionalIdToCluster(request.TransactionalId);
        var question = new DescribeTransactionsRequest { TransactionalIds = [key] };
        using var reply = await CoordinatorCalls.AskAsync(
            r, isTransaction: true, key, broker => r.AskFirstAsync<DescribeTransactionsResponse>(broker, question, DescribeVersion),
            static answer => answer.TransactionStates.FirstOrDefault()?.ErrorCode ?? 0).ConfigureAwait(false);

        // After COORDINATOR_LOAD_IN_PROGRESS, clients repeat the request at the same gateway.
        return reply?.Message.TransactionStates.FirstOrDefault() switch
        {
            null or { ErrorCode: (short)ErrorCode.CoordinatorLoadInProgress } => ErrorCode.CoordinatorLoadInProgress,
            { ErrorCode: var error } when CoordinatorTable.IsElsewhere(error) => ErrorCode.CoordinatorLoadInProgress,
            { ErrorCode: 0, ProducerId: var id } when id == request.ProducerId => ErrorCode.None,

            // If its epochs are used up, a producer gets its next id from EndTxn. The coordinator shows that id only when the markers are written.
            { ErrorCode: 0, TransactionState: "PrepareCommit" or "PrepareAbort" } => ErrorCode.CoordinatorLoadInProgress,
            _ => ErrorCode.InvalidProducerIdMapping,
        };
    }
}
