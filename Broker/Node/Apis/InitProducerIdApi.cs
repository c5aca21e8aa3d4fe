using Broker.Core.Transactions;
using Broker.Node.Metadata;
using Broker.Node.Transactions;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>
/// Assigns ids to idempotent producers (KIP-98). A producer with a transactional id gets the next epoch of that id from its coordinator, which fences earlier
/// instances.
/// </summary>
internal sealed class InitProducerIdApi(MetadataStore metadata, ProducerIds producerIds, TransactionCoordinator transactions)
    : Api<InitProducerIdRequest, InitProducerIdResponse>
{
    private const long None = -1;
    private const short FirstFencedVersion = 4;

    protected override ValueTask<InitProducerIdResponse?> HandleAsync(RequestContext context, InitProducerIdRequest request)
    {
        if (request.TransactionalId is { Length: 0 } || request.ProducerId == None != (request.ProducerEpoch == None))
        {
            return Refused(ErrorCode.InvalidRequest);
        }

        if (request.TransactionalId is not null)
        {
            return request.TransactionTimeoutMs <= 0 || request.TransactionTimeoutMs > metadata.Settings.Int("transaction.max.timeout.ms")
                ? Refused(ErrorCode.InvalidTransactionTimeout)
                : InitTransactionsAsync(context.Version, request.TransactionalId, request);
        }

        var pending = producerIds.NextAsync();
        return pending.IsCompletedSuccessfully ? new(Given(pending.Result)) : AwaitAsync(pending);
    }

    private async ValueTask<InitProducerIdResponse?> InitTransactionsAsync(short version, string transactionalId, InitProducerIdRequest request)
    {
        var init = new TransactionCommand.Init(transactionalId, request.TransactionTimeoutMs, new ProducerSession(request.ProducerId, request.ProducerEpoch));
        var reply = await transactions.ExecuteAsync(init).ConfigureAwait(false);
        var producer = (reply as TransactionReply.Granted)?.Producer ?? ProducerSession.None;
        return new() { ErrorCode = TransactionApis.CodeOf(reply.Error, version >= FirstFencedVersion), ProducerId = producer.Id, ProducerEpoch = producer.Epoch };
    }

    private static async ValueTask<InitProducerIdResponse?> AwaitAsync(ValueTask<long> pending)
    {
        try
        {
            return Given(await pending.ConfigureAwait(false));
        }
        catch (IOException)
        {
            // The client tries again after this error. Another broker may have ids, or this one when its disk works again.
            return new InitProducerIdResponse { ErrorCode = (short)ErrorCode.CoordinatorNotAvailable, ProducerEpoch = -1 };
        }
    }

    private static InitProducerIdResponse Given(long id) => new() { ProducerId = id, ProducerEpoch = 0 };

    private static ValueTask<InitProducerIdResponse?> Refused(ErrorCode error)
        => new(new InitProducerIdResponse { ErrorCode = (short)error, ProducerEpoch = -1 });
}
