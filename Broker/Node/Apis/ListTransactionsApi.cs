using Broker.Core.Transactions;
using Broker.Node.Transactions;
using Protocol.Wire;
using Protocol.Wire.Messages;

namespace Broker.Node.Apis;

/// <summary>ListTransactions: the transactional ids of this broker that pass the request's filters (KIP-664).</summary>
internal sealed class ListTransactionsApi(TransactionCoordinator coordinator) : Api<ListTransactionsRequest, ListTransactionsResponse>
{
    // Even a short pattern takes milliseconds to compile.
    protected override int LargeRequestBytes => 0;

    protected override async ValueTask<ListTransactionsResponse?> HandleAsync(RequestContext context, ListTransactionsRequest request)
    {
        if (TransactionFilter.Of(request) is not { } filter)
        {
            return new() { ErrorCode = (short)ErrorCode.InvalidRegularExpression };
        }

        var reply = await coordinator.ListAsync(filter).ConfigureAwait(false);
        var response = new ListTransactionsResponse { ErrorCode = (short)reply.Error, UnknownStateFilters = [.. filter.UnknownStates] };
        foreach (var (id, found) in (reply as TransactionReply.Found)?.Transactions ?? [])
        {
            response.TransactionStates.Add(new() { TransactionalId = id, ProducerId = found.Producer.Id, TransactionState = found.State.ToString() });
        }

        return response;
    }
}
