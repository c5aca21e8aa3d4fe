using Federation.Core.Tenancy;
using Federation.Gateway.Connections;
using Protocol.Transport;
using Protocol.Wire;
using Protocol.Wire.Messages;
using Topic = Protocol.Wire.Messages.AddPartitionsToTxnRequest.AddPartitionsToTxnTopic;

namespace Federation.Gateway.Apis;

/// <summary>AddPartitionsToTxn, in the versions of clients. As in Kafka, it adds all partitions or none.</summary>
internal sealed class AddPartitionsToTxnApi : CoordinatorApi<AddPartitionsToTxnRequest, AddPartitionsToTxnResponse>
{
    protected override bool IsTransaction => true;

    protected override string CoordinatorKey(AddPartitionsToTxnRequest request) => request.V3AndBelowTransactionalId;

    protected override short ErrorOf(AddPartitionsToTxnResponse response) =>
        response.ResultsByTopicV3AndBelow.SelectMany(static topic => topic.ResultsByPartition).FirstOrDefault()?.PartitionErrorCode ?? 0;

    protected override AddPartitionsToTxnResponse Refused(GatewayRequest r, AddPartitionsToTxnRequest request, ErrorCode error) =>
        new() { ResultsByTopicV3AndBelow = request.V3AndBelowTopics.ConvertAll(topic => Refused(topic, error)) };

    protected override ValueTask<Answer> ServeAsync(GatewayRequest r, AddPartitionsToTxnRequest request)
    {
        var errors = request.V3AndBelowTopics.ConvertAll(topic => Refusal(r, request.V3AndBelowTransactionalId, topic.Name));
        if (errors.TrueForAll(static error => error == ErrorCode.None))
        {
            return base.ServeAsync(r, request);
        }

        EndTxnApi.NoteRefusal(r, request.V3AndBelowTransactionalId);
        var results = request.V3AndBelowTopics.Zip(errors, static (topic, error) => Refused(topic, error == ErrorCode.None ? ErrorCode.OperationNotAttempted : error));
        return new(r.Write(new AddPartitionsToTxnResponse { ResultsByTopicV3AndBelow = [.. results] }));
    }

    /// <summary>The answer has no field for the reason, so only the access log has it.</summary>
    private static ErrorCode Refusal(GatewayRequest r, string transactionalId, string topic)
    {
        if (TransactionHomes.WhyRefused(r, transactionalId, topic) is var (error, why))
        {
            r.Refusal ??= why;
            return error;
        }

        return TenantNames.IsInternalTopic(topic) ? ErrorCode.InvalidTopicException
            : KafkaHomeWrites.IsFenced(r, topic, Guid.Empty) ? ErrorCode.ConcurrentTransactions
            : ErrorCode.None;
    }

    private static AddPartitionsToTxnResponse.AddPartitionsToTxnTopicResult Refused(Topic topic, ErrorCode error) => new()
    {
        Name = topic.Name,
        ResultsByPartition = topic.Partitions.ConvertAll(
            index => new AddPartitionsToTxnResponse.AddPartitionsToTxnPartitionResult { PartitionIndex = index, PartitionErrorCode = (short)error }),
    };
}

/// <summary>AddOffsetsToTxn.</summary>
internal sealed class AddOffsetsToTxnApi : CoordinatorApi<AddOffsetsToTxnRequest, AddOffsetsToTxnResponse>
{
    protected override bool IsTransaction => true;

    protected override string CoordinatorKey(AddOffsetsToTxnRequest request) => request.TransactionalId;

    protected override short ErrorOf(AddOffsetsToTxnResponse response) => response.ErrorCode;

    protected override AddOffsetsToTxnResponse Refused(GatewayRequest r, AddOffsetsToTxnRequest request, ErrorCode error) => new() { ErrorCode = (short)error };

    protected override ValueTask<Answer> ServeAsync(GatewayRequest r, AddOffsetsToTxnRequest request)
    {
        if ((r.Refusal = TransactionHomes.WhyGroupRefused(r, request.TransactionalId, request.GroupId)) is null)
        {
            return base.ServeAsync(r, request);
        }

        EndTxnApi.NoteRefusal(r, request.TransactionalId);
        return new(r.Write(Refused(r, request, ErrorCode.PolicyViolation)));
    }
}

/// <summary>EndTxn.</summary>
internal sealed class EndTxnApi : CoordinatorApi<EndTxnRequest, EndTxnResponse>
{
    private const short FirstWithProducerFenced = 2;

    protected override bool IsTransaction => true;

    /// <summary>
    /// The gateway has refused to add something to a transaction, so its coordinator may not know the transaction. librdkafka aborts it nevertheless, and the coordinator's
    /// INVALID_TXN_STATE would be fatal for the producer.
    /// </summary>
    public static void NoteRefusal(GatewayRequest r, string transactionalId) => r.Connection.RefusedTransaction = r.Tenant.Names.TransactionalIdToCluster(transactionalId);

    protected override string CoordinatorKey(EndTxnRequest request) => request.TransactionalId;

    protected override short ErrorOf(EndTxnResponse response) => response.ErrorCode;

    protected override EndTxnResponse Refused(GatewayRequest r, EndTxnRequest request, ErrorCode error) => new() { ErrorCode = (short)error };

    protected override async ValueTask<Answer> ServeAsync(GatewayRequest r, EndTxnRequest request)
    {
        var isPlainCommit = request is { Committed: true, TransactionalId.Length: > 0 }
            && BundleRoutes.OfId(r, request.TransactionalId) is null;
        if (!isPlainCommit || GuardedWrites.GuardOf(r) is not { } guard)
        {
            return await base.ServeAsync(r, request).ConfigureAwait(false);
        }

        var commit = new GuardedCommit(r, guard, r.Tenant.Names.TransactionalIdToCluster(request.TransactionalId));
        return await commit.PrepareAsync().ConfigureAwait(false) switch
        {
            ErrorCode.None => await ForwardAsync(r, request, commit.ConfirmAsync).ConfigureAwait(false),
            ErrorCode.ProducerFenced when r.Version < FirstWithProducerFenced =>
                r.Write(Refused(r, request, ErrorCode.InvalidProducerEpoch)),
            var error => r.Write(Refused(r, request, error)),
        };
    }

    /// <summary>
    /// The new home of a bundle does not know the producers of the old one, which may have committed this transaction. After INVALID_PRODUCER_ID_MAPPING, some clients
    /// would report it as aborted.
    /// </summary>
    protected override void Change(GatewayRequest r, EndTxnRequest request, EndTxnResponse response)
    {
        if (response.ErrorCode == (short)ErrorCode.InvalidTxnState && !request.Committed && r.Connection.RefusedTransaction == request.TransactionalId)
        {
            response.ErrorCode = 0;
        }

        r.Connection.RefusedTransaction = null;
        r.HasEndedTransaction = response.ErrorCode == 0;
        if (response.ErrorCode == (short)ErrorCode.InvalidProducerIdMapping && r.Tenant.Names.Owns(request.TransactionalId)
            && BundleRoutes.OfId(r, r.Tenant.Names.ToTenant(request.TransactionalId)) is not null)
        {
            response.ErrorCode = (short)(r.Version >= FirstWithProducerFenced ? ErrorCode.ProducerFenced : ErrorCode.InvalidProducerEpoch);
        }
    }
}
